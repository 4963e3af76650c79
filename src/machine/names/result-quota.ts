/**
 * The room for stored results. Work that has been done must be recorded, or it is done again. So every claim for
 * such work reserves room for a marker before the work starts, and a result that does not fit is replaced by the marker.
 */

import { MARKERS } from '../../protocol/schema/work-keys.js'
import type { Claims } from '../claims/claims.js'
import { LIMITS } from '../commands/limits.js'
import { limitReached, type Refused } from '../commands/refusals.js'
import { BYTES, heapBytesOf, quotaBytesOf } from '../held-bytes.js'
import type { NameAttributes } from './name-attributes.js'

/** The limits of the cluster that results may have to share with claims and cooldowns. */
interface SharedLimits {
  checkData(data: string): Refused | undefined
  checkAttributes(): Refused | undefined
}

/** Where stored results get their room. */
export interface ResultRoom {
  /** Refuses a claim for work whose result could not be recorded. */
  checkClaim(quota: ResultQuota): Refused | undefined
  /** Refuses the release that brings this result. */
  checkResult(limits: SharedLimits, result: string): Refused | undefined
  /** Returns what is stored for this result. */
  fit(quota: ResultQuota, result: string): string
  /** The bytes of results that count in the limit of data. */
  bytesInLimit(attributes: NameAttributes): number
  /** The number of attributes that count in their limit. */
  attributesInLimit(attributes: NameAttributes): number
}

export const RESERVED_ROOM: ResultRoom = {
  checkClaim: (quota) => quota.checkRoom(),
  checkResult: () => undefined,
  fit: (quota, result) => quota.fit(result),
  bytesInLimit: () => 0,
  attributesInLimit: ({ size, resultCount }) => size - resultCount,
}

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

  /** Estimated memory of the results, each of which keeps a name in use. No result of a command depends on it. */
  get heldBytes(): number {
    return this.#nameAttributes.resultHeldBytes + this.count * BYTES.queue
  }

  /** Includes the reservations. It exceeds the quota only if that was lowered, or did not apply yet. */
  get usedBytes(): number {
    return this.#nameAttributes.resultQuotaBytes + this.#claims.reservedResultBytes
  }

  hasRoomFor(bytes: number): boolean {
    return this.usedBytes + bytes <= this.quotaBytes
  }

  /** `LIMIT` if there is no room for the reservation of another claim. */
  checkRoom(): Refused | undefined {
    if (this.hasRoomFor(LIMITS.resultBytesMin)) return undefined
    return limitReached(
      'bytes of stored results, so the work was not started',
      this.quotaBytes,
      'wait until results expire, or raise the quota with "lockkeeper results --set-quota"',
    )
  }

  /** What to store for a claim that still has its reservation. */
  fit(result: string): string {
    const moreBytes = quotaBytesOf(heapBytesOf(result)) - LIMITS.resultBytesMin
    return moreBytes === 0 || this.hasRoomFor(moreBytes) ? result : MARKERS.done
  }
}
