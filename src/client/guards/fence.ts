import { LockkeeperError, RefusedError } from '../errors.js'
import type { Held } from '../primitives/held.js'
import type { Permits } from '../primitives/semaphore.js'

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

/** Stores the greatest token of each name. Every SQL guard and the Redis guard is one. */
export interface FenceStore {
  /** Stores the token, so that smaller ones are refused from now on. Rejects with a `StaleTokenError` if a greater one is stored. */
  raise(claim: FencedClaim): Promise<void>
}

/** The longest name, and a permit number. */
export const FENCE_BYTES_MAX = 512 + 16

/**
 * What has a token of its own: each name, and for a semaphore each permit, because their holders write at the same time. Sorted, so that
 * transactions on several of them can't deadlock.
 *
 * @throws RefusedError `INVALID` if it is not a claim; LockLostError if it is known to be lost
 */
export function fencesOf(claim: FencedClaim): string[] {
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
  return [...new Set(fences)].sort()
}

function isFence(fence: unknown): boolean {
  return (
    typeof fence === 'string' &&
    /^[^\0\p{Surrogate}]+$/u.test(fence) &&
    Buffer.byteLength(fence) <= FENCE_BYTES_MAX
  )
}
