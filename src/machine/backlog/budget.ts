import type { Acquire } from '../commands/command.js'
import { LIMITS } from '../commands/limits.js'

/** The work of adding or removing a claim on this name, or an attribute of it. */
export function workOfName(name: string): number {
  return 1 + Math.floor(name.length / LIMITS.charactersPerWork)
}

/** The work of removing or granting a claim. It is twice as much if its names may get a cooldown. A long owner counts as a long name does. */
export function workOf({ names, mode, options }: Pick<Acquire, 'names' | 'mode' | 'options'>): number {
  let work = workOfNames(names) + workOfName(options.owner) - 1
  if (options.minHoldMs + options.lockDelayMs > 0) work *= LIMITS.cooldownWorkFactor
  return work + (mode.kind === 'permits' ? mode.permits / LIMITS.permitsPerWork : 0)
}

/** The work of finding that a claim can't be granted yet. */
export function examinationOf({ names }: { readonly names: readonly string[] }): number {
  return workOfNames(names) / LIMITS.examinedPerWork
}

/** The work of checking the permission for a claim: each role is looked up, and asked for each name. */
export function permissionWorkOf(
  { names }: { readonly names: readonly string[] },
  roleCount: number,
): number {
  return roleCount * (LIMITS.roleLookupWork + names.length * LIMITS.roleCheckWork)
}

export function workOfNames(names: readonly string[]): number {
  let work = 0
  for (const name of names) work += workOfName(name)
  return work
}

/**
 * The work that one log entry may do beyond that of its commands. The unit is one name of a claim that is removed or
 * granted: about 3 µs without its replies and notices. Work beyond the budget is left to later entries, the same ones on every node. Parts of a unit
 * are sixteenths, which are exact.
 */
export class Budget {
  #left = Number.POSITIVE_INFINITY
  #overdraft = 0

  get left(): number {
    return this.#left
  }

  get isSpent(): boolean {
    return this.#left <= 0
  }

  /** Whether this much more work would bring the total to twice the budget. Even work that should not be delayed is delayed then. */
  isOverdrawnAfter(work: number): boolean {
    return this.#left - work <= -this.#overdraft
  }

  refill(left: number): void {
    this.#left = left
    this.#overdraft = left
  }

  /** The budget may get negative: work that has begun is finished. */
  spend(count: number): void {
    this.#left -= count
  }

  /** Takes half of what is left out of the budget, and returns it, to be allowed again after the next piece of work. */
  reserveHalf(): number {
    const half = Math.max(0, Math.floor(this.#left / 2))
    this.#left -= half
    return half
  }

  allow(count: number): void {
    this.#left += count
  }
}
