import { choice, flag, inline, integer, list, struct, text } from '../../protocol/schema/kinds.js'
import { LIMITS } from '../commands/limits.js'
import { POLICY_VERBS } from '../commands/policy.js'

const LABEL = text(LIMITS.labelBytesMax)
const ROLES = list(LABEL, 0, LIMITS.rolesPerUserMax)

export const PRINCIPAL = struct('Principal', {
  doc: "A client's identity, taken from its credential.",
  common: { name: [LABEL, "The user's name, or '' without a credential."], roles: [ROLES] },
})

const RULE = struct('PolicyRule', {
  doc: 'Allows or denies something for all names with a prefix.',
  common: {
    effect: [choice('allow', 'deny')],
    verb: [choice(...POLICY_VERBS)],
    prefix: [text(LIMITS.nameBytesMax), 'An empty prefix covers all names, and actions without a name.'],
  },
})

const NO_LIMIT_OR = integer(0, Number.MAX_SAFE_INTEGER)
const QUOTA = struct('UserQuota', {
  doc: "The limits for one user. A field that is 0 leaves only the cluster's limit.",
  common: {
    sessions: [NO_LIMIT_OR],
    names: [
      NO_LIMIT_OR,
      "The names across the user's held and waiting claims, plus the cooldowns and results they left.",
    ],
    waiters: [NO_LIMIT_OR, 'The number of waiting claims.'],
    watches: [NO_LIMIT_OR, 'The number of watches on each node.'],
    requestsPerSecond: [NO_LIMIT_OR, 'The rate on each node. Renewals and releases are not counted.'],
  },
})

const ROLE = struct('PolicyRole', {
  common: { name: [text(LIMITS.labelBytesMax, 1)], rules: [list(RULE, 0, LIMITS.rulesPerRoleMax)] },
  rare: { quota: [inline(QUOTA)] },
})

const USER = struct('PolicyUser', {
  doc: 'The roles of a client, beyond those that its credential gives it.',
  common: { name: [text(LIMITS.labelBytesMax, 1)], roles: [ROLES] },
})

const POLICY_TOKEN = struct('PolicyToken', {
  doc: 'A static token that authenticates its bearer as this user.',
  common: {
    hash: [text(64, 1), "The token's SHA-256, as hex. The token itself is not stored."],
    user: [text(LIMITS.labelBytesMax, 1)],
  },
})

export const POLICY = struct('Policy', {
  doc: 'What each client may do.',
  common: {
    isEnabled: [flag, 'If false, everybody may do everything.'],
    roles: [list(ROLE, 0, LIMITS.rolesMax)],
    users: [list(USER, 0, LIMITS.usersMax)],
    tokens: [list(POLICY_TOKEN, 0, LIMITS.accessTokensMax)],
  },
})

/**
 * Result limits are stored next to the policy, because a struct that is nested in a command, such as
 * `PolicyRole`, must never gain a field.
 */
export const RESULT_LIMIT = struct('ResultLimit', {
  doc: 'How many bytes of the quota of results each user with this role may use.',
  common: { role: [text(LIMITS.labelBytesMax, 1)], bytes: [integer(1, LIMITS.resultQuotaBytesMax)] },
})
