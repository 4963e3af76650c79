import type { PolicyRule, SetAccessPolicy, UserQuota } from '../../machine/commands/command.js'
import { checkCount } from '../../machine/commands/fields.js'
import { DEFAULT_USER_QUOTA, isDefaultUserQuota } from '../../machine/commands/generated.js'
import { LIMITS } from '../../machine/commands/limits.js'
import { ACCESS_VERBS, nameOfVerb } from '../../protocol/access-verbs.js'
import {
  AccessEffect,
  type AccessPolicy,
  type AccessQuota,
  type AccessRule,
} from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { RefusalError } from '../../protocol/refusal.js'

/** No more rules than this fit into a policy, because each takes over 40 bytes as JSON. */
const RULES_MAX = Math.floor(LIMITS.policyBytesMax / 40)

/** The access policy with the limits of stored results, which the state machine keeps separately. */
export type WholePolicy = Pick<SetAccessPolicy, 'policy' | 'resultLimits'>

/** @throws RefusalError if a list is too long, or a value is unknown to this version */
export function toPolicy(message: AccessPolicy | undefined): WholePolicy {
  if (message === undefined) throw new RefusalError('INVALID', 'policy is missing')
  const { enabled, roles, users, tokens } = message
  // Check the counts first, because copying 50,000 empty elements would take longer than decoding them.
  const tooMany =
    checkCount('roles', roles.length, 0, LIMITS.rolesMax) ??
    checkCount('users', users.length, 0, LIMITS.usersMax) ??
    checkCount('tokens', tokens.length, 0, LIMITS.accessTokensMax) ??
    checkCount(
      'rules of all roles',
      roles.reduce((sum, { rules }) => sum + rules.length, 0),
      0,
      RULES_MAX,
    )
  if (tooMany !== undefined) throw RefusalError.of(tooMany)
  const policy = {
    isEnabled: enabled,
    roles: roles.map(({ name, rules, quota }) => ({ name, rules: rules.map(toRule), quota: toQuota(quota) })),
    users: users.map((user) => ({ name: user.name, roles: user.roles })),
    tokens: tokens.map(({ hash, user }) => ({ hash, user })),
  }
  const limits = roles.flatMap(({ name, quota }) =>
    quota?.resultBytes ? { role: name, bytes: quota.resultBytes } : [],
  )
  return { policy, resultLimits: limits.length === 0 ? undefined : limits }
}

/** Returns a shared constant for a role without limits, because codecs recognize it. */
function toQuota(quota: AccessQuota | undefined): UserQuota {
  if (quota === undefined || isDefaultUserQuota(quota)) return DEFAULT_USER_QUOTA
  const { sessions, names, waiters, watches, requestsPerSecond } = quota
  return { sessions, names, waiters, watches, requestsPerSecond }
}

function toRule({ effect, verb: number, prefix }: AccessRule): PolicyRule {
  const verb = nameOfVerb(number)
  if (verb === undefined || (effect !== AccessEffect.ALLOW && effect !== AccessEffect.DENY))
    throw new RefusalError('INVALID', 'each rule needs an effect and a verb')
  return { effect: effect === AccessEffect.ALLOW ? 'allow' : 'deny', verb, prefix }
}

export function policyMessage({ policy, resultLimits }: WholePolicy): AccessPolicy {
  const { isEnabled, roles, users, tokens } = policy
  const resultBytes = new Map(resultLimits?.map(({ role, bytes }) => [role, bytes]))
  return {
    enabled: isEnabled,
    roles: roles.map(({ name, rules, quota }) => ({
      name,
      rules: rules.map(ruleMessage),
      quota:
        isDefaultUserQuota(quota) && !resultBytes.has(name)
          ? undefined
          : { ...quota, resultBytes: resultBytes.get(name) ?? 0 },
    })),
    users: users.map((user) => ({ name: user.name, roles: [...user.roles] })),
    tokens: [...tokens],
  }
}

export function ruleMessage({ effect, verb, prefix }: PolicyRule): AccessRule {
  return {
    effect: effect === 'allow' ? AccessEffect.ALLOW : AccessEffect.DENY,
    verb: ACCESS_VERBS[verb],
    prefix,
  }
}
