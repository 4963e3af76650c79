import type { KeyStep } from '../commands/command.js'

/** The values of `KeyStep.seen` that are not mod revisions. */
export const SEEN = { absent: 0, taken: 1 } as const

export function isPut({ action }: KeyStep): boolean {
  return action === 'put' || action === 'succeed'
}

export function createsKey(step: KeyStep): boolean {
  return isPut(step) && step.seen === SEEN.absent
}
