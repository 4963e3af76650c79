import { choice, flag, inline, integer, list, struct, text } from '../../protocol/schema/kinds.js'
import { LIMITS } from '../commands/limits.js'
import { POLICY_VERBS } from '../commands/policy.js'

const LABEL = text(LIMITS.labelBytesMax)
const ROLES = list(LABEL, 0, LIMITS.rolesPerUserMax)

export const PRINCIPAL = struct('Principal', {
  doc: 'The identity of a client, as its credential says.',
  common: { name: [LABEL, "'' for a client without a credential."], roles: [ROLES] },
})

const RULE = struct('PolicyRule', {
  doc: 'Allows or denies something for all names with a prefix.',
  common: {
    effect: [choice('allow', 'deny')],
    verb: [choice(...POLICY_VERBS)],
    prefix: [text(LIMITS.nameBytesMax), "'' for all names, and for what concerns no name."],
  },
})

const NO_LIMIT_OR = integer(0, Number.MAX_SAFE_INTEGER)
const QUOTA = struct('UserQuota', {
  doc: 'How much one user may use. 0: as much as the cluster allows.',
  common: {
    sessions: [NO_LIMIT_OR],
    names: [
      NO_LIMIT_OR,
      'Of its claims, held and waiting, each counted once for each claim; and the cooldowns and stored results that they have left.',
    ],
    waiters: [NO_LIMIT_OR, 'Claims that wait.'],
    watches: [NO_LIMIT_OR, 'On one node.'],
    requestsPerSecond: [NO_LIMIT_OR, 'On one node. Renewals and releases are not counted.'],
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
  doc: 'A static token, with which a client is this user.',
  common: {
    hash: [text(64, 1), 'SHA-256, as hex: the cluster does not know the token itself.'],
    user: [text(LIMITS.labelBytesMax, 1)],
  },
})

export const POLICY = struct('Policy', {
  doc: 'What each client may do.',
  common: {
    isEnabled: [flag, 'Otherwise everybody may do everything.'],
    roles: [list(ROLE, 0, LIMITS.rolesMax)],
    users: [list(USER, 0, LIMITS.usersMax)],
    tokens: [list(POLICY_TOKEN, 0, LIMITS.accessTokensMax)],
  },
})

/** Result limits are stored next to the policy, because `PolicyRole` cannot get another field. */
export const RESULT_LIMIT = struct('ResultLimit', {
  doc: 'How many bytes of the quota of results each user with this role may use.',
  common: { role: [text(LIMITS.labelBytesMax, 1)], bytes: [integer(1, LIMITS.resultQuotaBytesMax)] },
})
