import type { ClaimValues } from '../claims/claim-values.js'

/** Why a claim has left its names, or '' if it has not left. */
export type EndReason =
  '' | 'released' | 'expired' | 'closed' | 'cancelled' | 'timeout' | 'forced' | 'upgraded' | 'storedResult'

/** A change of one claim on one name, for watches. */
export interface NameChange {
  /**
   * The sequence number of the change across all names, the same on every node. It starts at 1, and may skip
   * numbers.
   */
  readonly revision: number
  readonly kind: 'queued' | 'granted' | 'updated' | 'left'
  readonly name: string
  /** The claim as it was right after the change. */
  readonly claim: ClaimValues
  readonly reason: EndReason
  /**
   * For `granted`, how long the claim had waited. For `left`, how long it had waited or been held.
   * Otherwise 0.
   */
  readonly tookMs: number
  /**
   * For `left`, the label of the claim's session, which may be gone by the end of the entry. Otherwise ''.
   */
  readonly sessionLabel: string
}
