/** What can be said of the steps of a swap without looking at any claim. */
import type { KeyStep } from '../commands/command.js'

/** In place of a mod revision: see `KeyStep.seen`. */
export const SEEN = { absent: 0, taken: 1 } as const

export function isPut({ action }: KeyStep): boolean {
  return action === 'put' || action === 'succeed'
}

export function createsKey(step: KeyStep): boolean {
  return isPut(step) && step.seen === SEEN.absent
}
