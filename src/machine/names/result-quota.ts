/**
 * The quota for stored results. Finished work must be recorded, or it would be done again. So each claim for
 * `once` work reserves room for a short marker before the work starts, and a result that does not fit is
 * replaced by that marker.
 */

import { MARKERS } from '../../protocol/schema/work-keys.js'
import type { AccessControl } from '../access/access-control.js'
import type { UserUsages } from '../access/user-usage.js'
import type { Claims } from '../claims/claims.js'
import type { Principal } from '../commands/command.js'
import { LIMITS } from '../commands/limits.js'
import { limitReached, type Refused } from '../commands/refusals.js'
import { BYTES, heapBytesOf, quotaBytesOf } from '../held-bytes.js'
import type { NameAttributes } from './name-attributes.js'

/** The cluster-wide limits that results share with claims and cooldowns at feature level 1. */
interface SharedLimits {
  checkData(data: string): Refused | undefined
  checkAttributes(): Refused | undefined
}

/** How room for stored results is accounted, which depends on the feature level. */
export interface ResultRoom {
  /** Refuses a claim if there is no room to record the result of its work. */
  checkClaim(quota: ResultQuota, user: Principal): Refused | undefined
  /** Refuses a release if there is no room for its result. */
  checkResult(limits: SharedLimits, result: string): Refused | undefined
  fit(quota: ResultQuota, result: string, user: Principal): string
  /** The bytes of results that count toward `LIMITS.dataHeapBytesMax`. */
  bytesInLimit(attributes: NameAttributes): number
  /** The number of attributes that count toward `LIMITS.nameAttributesMax`. */
  attributesInLimit(attributes: NameAttributes): number
}

export const RESERVED_ROOM: ResultRoom = {
  checkClaim: (quota, user) => quota.checkClaim(user),
  checkResult: () => undefined,
  fit: (quota, result, user) => quota.fit(result, user),
  bytesInLimit: () => 0,
  attributesInLimit: ({ size, resultCount }) => size - resultCount,
}

interface QuotaState {
  readonly claims: Claims
  readonly nameAttributes: NameAttributes
  readonly sessions: { readonly usages: UserUsages }
  readonly access: AccessControl
  readonly rules: { readonly sharesResultRoom: boolean }
}

/**
 * All users share this quota. A role can limit each user's part, and a user with more than half of the quota
 * must leave the last tenth to the others.
 */
export class ResultQuota {
  /** The quota in bytes that an operator has set, or 0 for the default. */
  setting = 0
  readonly #state: QuotaState

  constructor(state: QuotaState) {
    this.#state = state
  }

  get quotaBytes(): number {
    return this.setting || LIMITS.resultQuotaBytesDefault
  }

  get count(): number {
    return this.#state.nameAttributes.resultCount
  }

  /** The estimated memory of the results and their names. No reply depends on it. */
  get heldBytes(): number {
    return this.#state.nameAttributes.resultHeldBytes + this.count * BYTES.queue
  }

  /**
   * The bytes of results and reservations. They exceed the quota only if it was lowered, or if they date from
   * feature level 1.
   */
  get usedBytes(): number {
    return this.#state.nameAttributes.resultQuotaBytes + this.#state.claims.reservedResultBytes
  }

  hasRoomFor(bytes: number, user: Principal): boolean {
    return this.#fitsQuota(bytes) && this.#checkUser(bytes, user) === undefined
  }

  checkClaim(user: Principal): Refused | undefined {
    if (this.#fitsQuota(LIMITS.resultBytesMin))
      return this.#checkUser(LIMITS.resultBytesMin, user, ', so the work was not started')
    return limitReached(
      'bytes of stored results, so the work was not started',
      this.quotaBytes,
      'wait until results expire, or raise the quota with "lockkeeper results --set-quota"',
    )
  }

  checkGrowth(bytes: number, user: Principal): Refused | undefined {
    if (bytes === 0) return undefined
    if (this.#fitsQuota(bytes)) return this.#checkUser(bytes, user)
    return limitReached(
      'bytes of stored results',
      this.quotaBytes,
      'raise the quota with "lockkeeper results --set-quota"',
    )
  }

  /**
   * Returns the result if it fits, and otherwise the marker `(done)`. Room for the marker must already be
   * counted.
   */
  fit(result: string, user: Principal): string {
    const moreBytes = bytesBeyondMarker(result)
    return moreBytes === 0 || this.hasRoomFor(moreBytes, user) ? result : MARKERS.done
  }

  #fitsQuota(bytes: number): boolean {
    return this.usedBytes + bytes <= this.quotaBytes
  }

  #checkUser(bytes: number, user: Principal, effect = ''): Refused | undefined {
    const { rules, sessions, access } = this.#state
    if (!rules.sharesResultRoom) return undefined
    const ownBytes = sessions.usages.get(user.name)?.resultBytes ?? 0
    const roleBytes = access.rules.resultBytesMaxOf(user)
    if (roleBytes > 0 && ownBytes + bytes > roleBytes)
      return limitReached(
        `bytes of stored results of this user${effect}`,
        roleBytes,
        'wait until some expire, or raise the limit of its role',
      )
    const { quotaBytes, usedBytes } = this
    const shareBytes = Math.floor(quotaBytes * LIMITS.largeUserShare)
    const isNearlyFull = quotaBytes - usedBytes < quotaBytes * LIMITS.sparedShare
    if (!isNearlyFull || ownBytes <= shareBytes || ownBytes === usedBytes) return undefined
    return limitReached(
      `bytes of stored results of one user while their quota is nearly full${effect}`,
      shareBytes,
      'wait until some expire, or see "lockkeeper results"',
    )
  }
}

/** The bytes that a result needs in the quota beyond the room reserved for a marker. */
export function bytesBeyondMarker(result: string): number {
  return quotaBytesOf(heapBytesOf(result)) - LIMITS.resultBytesMin
}
