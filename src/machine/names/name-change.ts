import type { ClaimValues } from '../claims/claim-values.js'

/** Why a claim has left its names; '' while it has not. */
export type EndReason =
  '' | 'released' | 'expired' | 'closed' | 'cancelled' | 'timeout' | 'forced' | 'upgraded' | 'storedResult'

/** A change of one claim on one name, for watches. */
export interface NameChange {
  /** Counts the changes of all names, from 1; the same on every node. It may skip numbers when level 3 begins. */
  readonly revision: number
  readonly kind: 'queued' | 'granted' | 'updated' | 'left'
  readonly name: string
  /** As the change left it. */
  readonly claim: ClaimValues
  readonly reason: EndReason
  /** How long it had waited when it was granted, or had waited or held when it left, in ms; otherwise 0. */
  readonly tookMs: number
  /** If it has left, the label of its session, which may be gone at the end of the entry; otherwise ''. */
  readonly sessionLabel: string
}
