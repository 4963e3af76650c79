import { ClaimMode } from '../../protocol/lockkeeper/v1/lockkeeper.js'

/** What a claim is for. Permits count as a `lock`. `once` takes a `strictKey`, or a `key` for work that may repeat. */
export type ClaimPurpose = 'lock' | 'leadership' | 'membership' | 'key' | 'strictKey'

/** The contexts of the locks from whose work a call stems. A timer or a listener keeps them after that work is over. */
export type LockOrigin = readonly { readonly isOver: boolean }[] | undefined

/** A claim that is not granted yet. A handle does not keep its origin, because it would then keep all handles that it stems from. */
export interface WantedClaim {
  readonly purpose: ClaimPurpose
  readonly origin: LockOrigin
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
