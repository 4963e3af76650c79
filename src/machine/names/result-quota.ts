/**
 * The room for stored results, from feature level 2 on. Work that has been done must be recorded, or it is done again. So every claim for
 * such work reserves room for a marker before the work starts, and a result that does not fit is replaced by the marker.
 *
 * At level 1 the numbers are only counted. Results share the limits of claims and cooldowns there, and their release can be refused.
 */

import type { Claims } from '../claims/claims.js'
import { LIMITS } from '../commands/limits.js'
import { limitReached, type Refused } from '../commands/refusals.js'
import { heapBytesOf, quotaBytesOf } from '../held-bytes.js'
import type { NameAttributes } from './name-attributes.js'

/** Stored in place of a result for which there is no room. It is part of the contract: see `StoredResult` in lockkeeper.proto. */
const DONE_MARKER = '(done)'

export class ResultQuota {
  /** What an operator has set, in bytes; 0: nothing. */
  setting = 0
  readonly #claims: Claims
  readonly #nameAttributes: NameAttributes

  constructor(claims: Claims, nameAttributes: NameAttributes) {
    this.#claims = claims
    this.#nameAttributes = nameAttributes
  }

  get quotaBytes(): number {
    return this.setting || LIMITS.resultQuotaBytesDefault
  }

  get count(): number {
    return this.#nameAttributes.resultCount
  }

  /** Includes the reservations. It exceeds the quota only if that was lowered, or did not apply yet. */
  get usedBytes(): number {
    return this.#nameAttributes.resultQuotaBytes + this.#claims.onceCount * LIMITS.resultBytesMin
  }

  /** `LIMIT` if there is no room for the reservation of another claim. */
  checkRoom(): Refused | undefined {
    if (this.usedBytes + LIMITS.resultBytesMin <= this.quotaBytes) return undefined
    return limitReached(
      'bytes of stored results, so the work was not started',
      this.quotaBytes,
      'wait until results expire, or raise the quota with "lockkeeper results --set-quota"',
    )
  }

  /** What to store for a claim that still has its reservation. */
  fit(result: string): string {
    const moreBytes = quotaBytesOf(heapBytesOf(result)) - LIMITS.resultBytesMin
    return moreBytes === 0 || this.usedBytes + moreBytes <= this.quotaBytes ? result : DONE_MARKER
  }
}
