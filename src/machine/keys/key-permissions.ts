/**
 * The permission checks for keys. A holder that has lost its permissions can still find its own key and
 * release it.
 */
import type { AccessRules } from '../access/access-rules.js'
import type { KeyStep, Principal, Refused } from '../commands/command.js'
import type { Rules } from '../rules.js'
import type { KeyViews } from './key-views.js'
import { isPut } from './steps.js'

interface GuardedKeys {
  readonly rules: Pick<Rules, 'ownerMayRemoveKey'>
  readonly access: { readonly rules: AccessRules }
  readonly keys: Pick<KeyViews, 'get'>
}
type NamedKey = Pick<KeyStep, 'name' | 'key'>

/**
 * Refuses to show a key unless the client may read, acquire or release it. The permission to acquire
 * suffices, because an acquire also reveals whether the name is free.
 */
export function denialOfKey(state: GuardedKeys, principal: Principal, id: NamedKey): Refused | undefined {
  const { rules } = state.access
  if (rules.authorize(principal, 'acquire', id.name).isAllowed || mayRelease(state, principal, id))
    return undefined
  return rules.check(principal, 'read', [id.name])
}

/** Checks the permissions for a swap, except `force`, which is checked after the comparison has succeeded. */
export function denialOfSteps(
  state: GuardedKeys,
  principal: Principal,
  steps: readonly KeyStep[],
): Refused | undefined {
  const { rules } = state.access
  if (!rules.policy.isEnabled) return undefined
  for (const step of steps) {
    const denied =
      step.action === 'compare'
        ? denialOfKey(state, principal, step)
        : rules.check(principal, 'acquire', [step.name])
    if (denied !== undefined && (isPut(step) || !mayRelease(state, principal, step))) return denied
  }
  return undefined
}

function mayRelease({ rules, keys }: GuardedKeys, principal: Principal, { name, key }: NamedKey): boolean {
  return rules.ownerMayRemoveKey && keys.get(name, key)?.user === principal.name
}
