import type { PolicyRole, SetAccessPolicy } from '../../machine/commands/command.js'
import { DEFAULT_USER_QUOTA } from '../../machine/commands/generated.js'
import { ADMIN_ROLE, type PolicyVerb } from '../../machine/commands/policy.js'

/**
 * Turns access control on in a new cluster. The role `metrics` needs no rule, because any role may read
 * metrics.
 */
export const FIRST_POLICY: SetAccessPolicy = {
  op: 'setAccessPolicy',
  ifRevision: 0,
  policy: {
    isEnabled: true,
    roles: [role('backup', ['backup']), role('client', ['acquire', 'read', 'watch']), role('metrics', [])],
    users: [],
    tokens: [],
  },
  resultLimits: undefined,
  by: { name: 'lockkeeper init', roles: [ADMIN_ROLE] },
}

function role(name: string, verbs: readonly PolicyVerb[]): PolicyRole {
  return {
    name,
    rules: verbs.map((verb) => ({ effect: 'allow', verb, prefix: '' })),
    quota: DEFAULT_USER_QUOTA,
  }
}
