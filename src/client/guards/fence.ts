import { shareClass } from '../copies.js'
import { LockkeeperError, RefusedError } from '../errors.js'
import type { Held } from '../handles/held.js'
import type { Permits } from '../primitives/locks/semaphore.js'

/** A lock, a leadership or permits; or just the `names` and the `token` of one that another process holds. */
export type FencedClaim = Pick<Held, 'names' | 'token'> &
  Partial<Pick<Permits, 'assertHeld' | 'permitNumbers'>>

/** A later holder of the lock has used the resource. Nothing was written: stop, and do not try again with this lock. */
export class StaleTokenError extends LockkeeperError {
  override readonly name = 'StaleTokenError'
  /** The name for which a greater token is stored; `name#3` for permit 3 of a semaphore. */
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

/** Stores the greatest token of each name. Every SQL guard and the Redis guard is one. */
export interface FenceStore {
  /** Stores the token, so that smaller ones are refused from now on. Rejects with a `StaleTokenError` if a greater one is stored. */
  raise(claim: FencedClaim): Promise<void>
}

/** The longest name, a permit number, and the kind of the holder. */
export const FENCE_BYTES_MAX = 512 + 16

/**
 * The keys under which a store has the tokens of one lock or permit.
 *
 * Permit 0 of `ticket` and the lock `ticket#0` have the same `name`. The procedure knows only that key, so every holder raises it. But
 * each kind of holder also has a key of its own, and ignores a token under `name` that the other kind has stored. A token that neither has
 * stored comes from the procedure. It counts for both kinds, so a holder copies it to `other` before it overwrites it.
 */
export interface Fence {
  readonly name: string
  /** Undefined if a permit can't have this name. */
  readonly kinds?: { readonly own: string; readonly other: string }
}

/** `provesFenced` gives its locks a method of this name. A guard awaits it before it uses the resource. */
export const BEFORE_GUARD: unique symbol = Symbol.for('lockkeeper.beforeGuard')

export function beforeGuard(claim: FencedClaim): Promise<void> | undefined {
  return (claim as { [BEFORE_GUARD]?(): Promise<void> })[BEFORE_GUARD]?.()
}

/**
 * What has a token of its own: each name, and for a semaphore each permit, because their holders write at the same time. Sorted, so that
 * transactions on several of them can't deadlock.
 *
 * @throws RefusedError `INVALID` if it is not a claim; LockLostError if it is known to be lost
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
  // The name of a lock never contains a tab.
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
