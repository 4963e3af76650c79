/**
 * The room for stored results. Work that has been done must be recorded, or it is done again. So every claim for
 * such work reserves room for a marker before the work starts, and a result that does not fit is replaced by the marker.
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

/** The limits of the cluster that results may have to share with claims and cooldowns. */
interface SharedLimits {
  checkData(data: string): Refused | undefined
  checkAttributes(): Refused | undefined
}

/** Where stored results get their room. */
export interface ResultRoom {
  /** Refuses a claim for work whose result could not be recorded. */
  checkClaim(quota: ResultQuota, user: Principal): Refused | undefined
  /** Refuses the release that brings this result. */
  checkResult(limits: SharedLimits, result: string): Refused | undefined
  /** Returns what is stored for this result. */
  fit(quota: ResultQuota, result: string, user: Principal): string
  /** The bytes of results that count in the limit of data. */
  bytesInLimit(attributes: NameAttributes): number
  /** The number of attributes that count in their limit. */
  attributesInLimit(attributes: NameAttributes): number
}

export const RESERVED_ROOM: ResultRoom = {
  checkClaim: (quota, user) => quota.checkClaim(user),
  checkResult: () => undefined,
  fit: (quota, result, user) => quota.fit(result, user),
  bytesInLimit: () => 0,
  attributesInLimit: ({ size, resultCount }) => size - resultCount,
}

/** What `ResultQuota` needs of `ClaimLifecycle`. */
interface QuotaState {
  readonly claims: Claims
  readonly nameAttributes: NameAttributes
  readonly sessions: { readonly usages: UserUsages }
  readonly access: AccessControl
  readonly rules: { readonly sharesResultRoom: boolean }
}

/** All users share the quota. A role can limit the part of each, and the largest user must leave the last tenth to the others. */
export class ResultQuota {
  /** An operator has set this many bytes. It is 0 if none has. */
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

  /** Estimated memory of the results, each of which keeps a name in use. No result of a command depends on it. */
  get heldBytes(): number {
    return this.#state.nameAttributes.resultHeldBytes + this.count * BYTES.queue
  }

  /** Includes the reservations. It exceeds the quota only if that was lowered, or did not apply yet. */
  get usedBytes(): number {
    return this.#state.nameAttributes.resultQuotaBytes + this.#state.claims.reservedResultBytes
  }

  hasRoomFor(bytes: number, user: Principal): boolean {
    return this.#fitsQuota(bytes) && this.#checkUser(bytes, user) === undefined
  }

  /** `LIMIT` if there is no room for the reservation of another claim. */
  checkClaim(user: Principal): Refused | undefined {
    if (this.#fitsQuota(LIMITS.resultBytesMin))
      return this.#checkUser(LIMITS.resultBytesMin, user, ', so the work was not started')
    return limitReached(
      'bytes of stored results, so the work was not started',
      this.quotaBytes,
      'wait until results expire, or raise the quota with "lockkeeper results --set-quota"',
    )
  }

  /** `LIMIT` if the records of the user cannot grow by this much. */
  checkGrowth(bytes: number, user: Principal): Refused | undefined {
    if (bytes === 0) return undefined
    if (this.#fitsQuota(bytes)) return this.#checkUser(bytes, user)
    return limitReached(
      'bytes of stored results',
      this.quotaBytes,
      'raise the quota with "lockkeeper results --set-quota"',
    )
  }

  /** What to store for a claim that still has its reservation. */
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

/** What a result takes of the quota besides the room that is reserved for a marker. */
export function bytesBeyondMarker(result: string): number {
  return quotaBytesOf(heapBytesOf(result)) - LIMITS.resultBytesMin
}
