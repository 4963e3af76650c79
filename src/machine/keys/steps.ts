/** What can be said of the steps of a swap without looking at any claim. */
import type { AccessRules } from '../access/access-rules.js'
import type { KeyStep, Principal, Refused } from '../commands/command.js'

/** In place of a mod revision: see `KeyStep.seen`. */
export const SEEN = { absent: 0, taken: 1 } as const

export function isPut({ action }: KeyStep): boolean {
  return action === 'put' || action === 'succeed'
}

export function createsKey(step: KeyStep): boolean {
  return isPut(step) && step.seen === SEEN.absent
}

/** A client that may acquire a name finds out anyway whether it is free. */
export function denialOfKey(rules: AccessRules, principal: Principal, name: string): Refused | undefined {
  return rules.authorize(principal, 'acquire', name).isAllowed
    ? undefined
    : rules.check(principal, 'read', [name])
}

/** The permission `force` is checked later, when it is known whose keys these are. */
export function denialOfSteps(
  rules: AccessRules,
  principal: Principal,
  steps: readonly KeyStep[],
): Refused | undefined {
  if (!rules.policy.isEnabled) return undefined
  for (const { action, name } of steps) {
    const denied =
      action === 'compare' ? denialOfKey(rules, principal, name) : rules.check(principal, 'acquire', [name])
    if (denied !== undefined) return denied
  }
  return undefined
}
