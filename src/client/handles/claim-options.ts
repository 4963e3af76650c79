import {
  type AcquireRequest,
  ClaimMode,
  type ScheduleReport,
} from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { assertFits } from '../connection/outbox.js'
import { RefusedError } from '../errors.js'
import { toKeptMs, toWholeMs } from '../options.js'
import type { ClaimPurpose, LockOrigin } from './claim-purpose.js'
import type { WaitOptions } from './wait-options.js'

/** Options of every claim. */
export interface ClaimOptions extends WaitOptions {
  /** Shown to operators: what the names are needed for. */
  readonly label?: string
  /** Shown to other clients. */
  readonly data?: string
  /**
   * The task in this session that the claim is for. If its tasks would wait for each other in a circle, the claim is refused with a
   * `DeadlockError`. Claims without an owner are independent of each other.
   */
  readonly owner?: string
  /** Claims with a greater priority are granted first, 0 to 255. 0 by default. */
  readonly priority?: number
}

/** Options of everything that keeps others out while it is held. */
export interface HoldOptions {
  /**
   * The claim is lost when it has been held for this long, in ms, or for this long since the last `reportProgress()`. Its names are free after
   * `lostMarginMs` and its lock delay. By default there is no limit.
   */
  readonly maxHoldMs?: number
}

/** Options of locks and permits. */
export interface ScopeOptions extends HoldOptions {
  /**
   * With `false`, `withLock()` and `await using` end when the release is queued, and report only a loss that is known by then. The keeper
   * repeats the release until it is answered, and `close()` finishes it. `release()` always waits. `true` by default.
   */
  readonly waitForRelease?: boolean
}

/** A request, with what only this client reads. */
export type ScopedRequest = AcquireRequest & {
  waitForRelease?: boolean
  maxHoldMs?: number
  /** A candidate waits for as long as another one leads, which is not worth a report. */
  isStandby?: boolean
  /** By default it follows from the mode: see `purposeOf`. */
  purpose?: ClaimPurpose
  origin?: LockOrigin
  /**
   * Called if strict work may count as begun although its caller has not got the claim. The request was made in the session `afterSession`,
   * and `answered` resolves when it is no longer in progress there.
   */
  withdraw?: (afterSession: number, answered?: Promise<unknown>) => void
  /** Called with each report that an offer gets. The offer goes on waiting. */
  onReport?: (report: ScheduleReport) => void
}

/** The list lacks `data`, which a campaign takes as its value. */
export const CLAIM_OPTIONS = {
  waitMs: true,
  ifAvailable: true,
  retries: true,
  retryDelayMs: true,
  signal: true,
  label: true,
  owner: true,
  priority: true,
} as const

/** Fields that only some primitives use. */
export type ClaimKind = Partial<
  Pick<
    AcquireRequest,
    | 'mode'
    | 'permits'
    | 'capacity'
    | 'reentrant'
    | 'steal'
    | 'upgradeToken'
    | 'lockDelayMs'
    | 'minHoldMs'
    | 'fingerprint'
  >
>

/** Anything else from plain JavaScript, such as a numeric id, is checked as one name. */
function isList(names: string | readonly string[]): names is readonly string[] {
  return typeof names === 'object' && names !== null && Symbol.iterator in names
}

export function toNames(names: string | readonly string[]): string[] {
  return isList(names) ? [...names] : [names]
}

/**
 * The request lacks its slot and seq, which the session gives it.
 * @throws RefusedError `INVALID` or `LIMIT` for what could not be sent
 */
export function toAcquireRequest(
  names: string | readonly string[],
  options: ClaimOptions & ScopeOptions,
  kind: ClaimKind = {},
): ScopedRequest {
  const { waitMs, ifAvailable = false, label = '', data = '', owner = '', waitForRelease = true } = options
  if (typeof waitForRelease !== 'boolean')
    throw new RefusedError('INVALID', 'waitForRelease must be true or false')
  const limitMs = ifAvailable ? 0 : waitMs === undefined ? undefined : toWholeMs('waitMs', waitMs)
  const request: ScopedRequest = {
    session: undefined,
    slot: 0,
    seq: 0,
    names: toNames(names),
    mode: kind.mode ?? ClaimMode.EXCLUSIVE,
    waitMs: limitMs ?? 0,
    ifAvailable: limitMs === 0,
    label,
    data,
    owner,
    reentrant: kind.reentrant ?? false,
    priority: toCount('priority', options.priority),
    steal: kind.steal ?? false,
    upgradeToken: kind.upgradeToken ?? 0,
    lockDelayMs: toWholeMs('lockDelayMs', kind.lockDelayMs ?? 0),
    minHoldMs: toWholeMs('minHoldMs', kind.minHoldMs ?? 0),
    permits: toCount('permits', kind.permits),
    capacity: toCount('capacity', kind.capacity),
    fingerprint: kind.fingerprint ?? '',
    // The keeper adds it.
    traceParent: '',
  }
  if (!waitForRelease) request.waitForRelease = false
  if (options.maxHoldMs !== undefined) request.maxHoldMs = toKeptMs('maxHoldMs', options.maxHoldMs)
  for (const name of request.names) assertText('a name', name)
  assertText('a label', label)
  assertText('data', data)
  assertText('an owner', owner)
  assertText('a fingerprint', request.fingerprint)
  assertFits({ $case: 'acquire', value: request })
  return request
}

/** @throws RefusedError `INVALID`: only text can be sent */
export function assertText(what: string, text: unknown): void {
  if (typeof text !== 'string') throw new RefusedError('INVALID', `${what} must be a string`)
}

/** Checks only that the count fits into its field. The cluster checks its own limits. */
export function toCount(option: string, count = 0, max = 2 ** 32 - 1): number {
  if (Number.isInteger(count) && count >= 0 && count <= max) return count
  throw new RefusedError('INVALID', `${option} is ${count}; give a whole number, 0 or more`)
}
