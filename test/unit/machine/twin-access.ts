/** The access policy of the naive model: something is allowed if some rule allows it, and none denies it. */
import type { Command, Policy, Principal } from '../../../src/machine/commands/command.js'
import type { PolicyVerb } from '../../../src/machine/commands/policy.js'

export const NO_POLICY: Policy = { isEnabled: false, roles: [], users: [], tokens: [] }

/** Only those that there are. */
export function rolesOf({ roles: defined, users }: Policy, { name, roles }: Principal): string[] {
  const known = ['admin', 'node', ...defined.map((role) => role.name)]
  const all = [...roles, ...users.filter((user) => user.name === name).flatMap((user) => user.roles)]
  return all.filter((role) => known.includes(role))
}

export function isAllowed(policy: Policy, principal: Principal, verb: PolicyVerb, name: string): boolean {
  if (!policy.isEnabled) return true
  const roles = rolesOf(policy, principal)
  const rules = policy.roles.filter((role) => roles.includes(role.name)).flatMap((role) => role.rules)
  const effects = rules
    .filter((rule) => rule.verb === verb && rule.prefix === name.slice(0, rule.prefix.length))
    .map(({ effect }) => effect)
  if (roles.includes('admin') || (roles.includes('node') && verb === 'members')) effects.push('allow')
  return effects.includes('allow') && !effects.includes('deny')
}

/** What a request of a session needs, for all of its names. */
export function verbsFor(command: Command): PolicyVerb[] {
  switch (command.op) {
    case 'acquire':
      return command.options.steal ? ['acquire', 'force'] : ['acquire']
    case 'acquireAny':
    case 'update':
    case 'downgrade':
      return ['acquire']
    case 'release':
      return command.successor > 0 || command.cooldownMs > 0 || command.result !== undefined
        ? ['acquire']
        : []
    case 'finish':
      return command.notDone ? [] : ['acquire']
    case 'settle':
      return ['acquire', 'force']
    case 'requestRelease':
      return ['release-others']
    case 'forceRelease':
    case 'suspend':
    case 'resume':
    case 'resize':
    case 'runSchedule':
    case 'forgetSchedule':
      return ['force']
    default:
      return []
  }
}
