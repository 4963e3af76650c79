import { ClaimMode } from '../../protocol/lockkeeper/v1/lockkeeper.js'

/** What a claim is for. Permits count as a `lock`. `once` takes a `strictKey`, or a `key` for work that may repeat. A schedule takes a `run`. */
export type ClaimPurpose = 'lock' | 'leadership' | 'membership' | 'key' | 'strictKey' | 'run'

/**
 * One run of a function under a lock, as the claims that it asks for see it. It has no reference to that lock, which would keep all earlier locks
 * in memory.
 */
interface Taker {
  /** The token of the lock under which this work runs. */
  readonly token: number
  readonly isRunning: boolean
}

/** The work from which a call stems. It may have ended since. */
export type LockOrigin = readonly Taker[] | undefined

/** A claim that is not granted yet. */
export interface WantedClaim {
  readonly purpose: ClaimPurpose
  readonly origin: LockOrigin
}

/** True if the grant records that the work has begun, so a request that is given up must be withdrawn. */
export function beginsAtGrant(purpose: ClaimPurpose | undefined): boolean {
  return purpose === 'strictKey' || purpose === 'run'
}

export function purposeOf({
  purpose,
  mode,
}: {
  readonly purpose?: ClaimPurpose
  readonly mode: ClaimMode
}): ClaimPurpose {
  return purpose ?? (mode === ClaimMode.MEMBER ? 'membership' : 'lock')
}
