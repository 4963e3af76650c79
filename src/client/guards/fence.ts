import { shareClass } from '../copies.js'
import { LockkeeperError, RefusedError } from '../errors.js'
import type { Held } from '../handles/held.js'
import type { Permits } from '../primitives/locks/semaphore.js'

/**
 * A lock, a leadership or permits. For a claim that another process holds, its `names` and `token` are
 * enough.
 */
export type FencedClaim = Pick<Held, 'names' | 'token'> &
  Partial<Pick<Permits, 'assertHeld' | 'permitNumbers'>>

/**
 * A later holder of the lock has used the resource. Nothing was written: stop, and do not try again with this
 * lock.
 */
export class StaleTokenError extends LockkeeperError {
  override readonly name = 'StaleTokenError'
  /** The name for which a greater token is stored. Permit 3 of a semaphore appears as `name#3`. */
  readonly fence: string
  readonly token: number

  constructor(fence: string, token: number) {
    super(
      'LOCK_LOST',
      `token ${token} is refused: a later holder of "${fence}" has used this resource. Stop the work, or acquire the lock again`,
    )
    this.fence = fence
    this.token = token
  }
}
shareClass(StaleTokenError, 'StaleTokenError')

/** Stores the greatest token of each name. The SQL guards and the Redis guard implement it. */
export interface FenceStore {
  /**
   * Stores the token, so that smaller ones are refused from now on. Rejects with a `StaleTokenError` if a
   * greater one is stored.
   */
  raise(claim: FencedClaim): Promise<void>
}

/** Fits the longest name, plus a permit number and the kind of holder. */
export const FENCE_BYTES_MAX = 512 + 16

/**
 * The keys under which a store keeps the tokens of one lock or permit.
 *
 * Permit 0 of `ticket` and the lock `ticket#0` have the same `name`. To tell them apart, each kind also has
 * its own key, and ignores a token that the other kind stored under `name`.
 *
 * The stored procedure in clients/sql knows only `name`, so every holder raises that key too. A token that
 * the procedure stored counts for both kinds, so a holder copies it to `other` before overwriting it.
 */
export interface Fence {
  readonly name: string
  /** Undefined if the name can only belong to a lock. */
  readonly kinds?: { readonly own: string; readonly other: string }
}

/**
 * The key of a hook that the test helper `provesFenced` adds to its locks. Guards await it before they use
 * the resource.
 */
export const BEFORE_GUARD: unique symbol = Symbol.for('lockkeeper.beforeGuard')

export function beforeGuard(claim: FencedClaim): Promise<void> | undefined {
  return (claim as { [BEFORE_GUARD]?(): Promise<void> })[BEFORE_GUARD]?.()
}

/**
 * Returns one fence per name, sorted to avoid deadlocks. A semaphore has one per permit, because its holders
 * write concurrently.
 *
 * @throws RefusedError `INVALID` if `claim` is not a claim; LockLostError if it is known to be lost
 */
export function fencesOf(claim: FencedClaim): Fence[] {
  if (!Number.isSafeInteger(claim?.token) || claim.token < 1 || !Array.isArray(claim.names))
    throw new RefusedError(
      'INVALID',
      'a guard needs a lock; pass the result of await keeper.lock(), or { names, token } with a positive integer token',
    )
  const { names, permitNumbers } = claim
  const fences = names.flatMap((name) => permitNumbers?.map((number) => `${name}#${number}`) ?? [name])
  if (fences.length === 0 || !fences.every(isFence))
    throw new RefusedError(
      'INVALID',
      'a guard needs at least one name; each must be text of 1 to 512 bytes, without NUL',
    )
  claim.assertHeld?.()
  // A tab is a safe separator, because lock names never contain one.
  const [own, other] = permitNumbers ? ['\tpermit', '\tlock'] : ['\tlock', '\tpermit']
  return [...new Set(fences)]
    .sort()
    .map((name) =>
      /#\d+$/.test(name) ? { name, kinds: { own: name + own, other: name + other } } : { name },
    )
}

function isFence(fence: unknown): boolean {
  return (
    typeof fence === 'string' &&
    /^[^\0\p{Surrogate}]+$/u.test(fence) &&
    !/(#\d+\t(lock|permit)|\t)$/.test(fence) &&
    Buffer.byteLength(fence) <= FENCE_BYTES_MAX
  )
}
