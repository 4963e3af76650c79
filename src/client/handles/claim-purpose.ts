import { ClaimMode } from '../../protocol/lockkeeper/v1/lockkeeper.js'

/**
 * What a claim is for. Permits count as a `lock`, and a schedule takes a `run`. `once()` takes a `strictKey`,
 * or a `key` if its work may repeat.
 */
export type ClaimPurpose = 'lock' | 'leadership' | 'membership' | 'key' | 'strictKey' | 'run'

/**
 * A function that runs under a lock and has asked for another claim. It keeps only the token, because a
 * reference would keep a chain of earlier locks in memory.
 */
interface Taker {
  readonly token: number
  readonly isRunning: boolean
}

/** The functions that were running under locks when a claim was requested. They may have returned since. */
export type LockOrigin = readonly Taker[] | undefined

export interface WantedClaim {
  readonly purpose: ClaimPurpose
  readonly origin: LockOrigin
}

/**
 * True if the cluster counts the work as begun when it grants the claim. An abandoned request must then be
 * withdrawn.
 */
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
