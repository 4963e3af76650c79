import type { Acquire } from '../commands/command.js'
import { LIMITS } from '../commands/limits.js'

/** The work of adding or removing a claim or an attribute on this name. */
export function workOfName(name: string): number {
  return 1 + Math.floor(name.length / LIMITS.charactersPerWork)
}

/**
 * The work of removing or granting a claim. A long owner costs as much as a long name, and a claim that may
 * leave a cooldown costs twice as much.
 */
export function workOf({ names, mode, options }: Pick<Acquire, 'names' | 'mode' | 'options'>): number {
  let work = workOfNames(names) + workOfName(options.owner) - 1
  if (options.minHoldMs + options.lockDelayMs > 0) work *= LIMITS.cooldownWorkFactor
  return work + (mode.kind === 'permits' ? mode.permits / LIMITS.permitsPerWork : 0)
}

/** The work of finding out that a claim cannot be granted yet. */
export function examinationOf({ names }: { readonly names: readonly string[] }): number {
  return workOfNames(names) / LIMITS.examinedPerWork
}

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
 * Limits the work that one log entry does beyond its commands. The rest is left to later entries, in the same
 * way on every node. One unit is removing or granting a claim on one name, which takes about 3 µs without
 * replies and notices.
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

  /** True if spending `work` would use up twice the budget, which is the limit even for urgent work. */
  isOverdrawnAfter(work: number): boolean {
    return this.#left - work <= -this.#overdraft
  }

  refill(left: number): void {
    this.#left = left
    this.#overdraft = left
  }

  /** The budget may become negative, because work that has begun is always finished. */
  spend(count: number): void {
    this.#left -= count
  }

  /**
   * Withholds half of the remaining budget, and returns that amount. The caller gives it back with `allow`.
   */
  reserveHalf(): number {
    const half = Math.max(0, Math.floor(this.#left / 2))
    this.#left -= half
    return half
  }

  allow(count: number): void {
    this.#left += count
  }
}
