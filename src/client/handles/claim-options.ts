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
  /** A note for operators that says what the names are needed for. */
  readonly label?: string
  /** A string that other clients can read. */
  readonly data?: string
  /**
   * Identifies the task that makes the claim. If the session's tasks would wait for each other in a cycle,
   * the claim is refused with a `DeadlockError`. Claims without an owner are independent of each other.
   */
  readonly owner?: string
  /** A priority from 0 (the default) to 255. Claims with a greater priority are granted first. */
  readonly priority?: number
}

/** Options of all claims that keep others out while they are held. */
export interface HoldOptions {
  /**
   * The maximum hold, in ms; unlimited by default. The claim is lost this long after its grant, or after the
   * last `reportProgress()`. Its names are then free after `lostMarginMs` and its lock delay.
   */
  readonly maxHoldMs?: number
}

/** Options of locks and permits. */
export interface ScopeOptions extends HoldOptions {
  /**
   * If false, `withLock()` and `await using` do not wait for the cluster to confirm the release, and report
   * only a loss that is already known. The keeper completes the release in the background, or in `close()`.
   * `release()` always waits. True by default.
   */
  readonly waitForRelease?: boolean
}

/** An acquire request, with extra fields that only this client reads. */
export type ScopedRequest = AcquireRequest & {
  waitForRelease?: boolean
  maxHoldMs?: number
  /** True for a candidate in an election, whose long wait for another leader is normal and not reported. */
  isStandby?: boolean
  purpose?: ClaimPurpose
  origin?: LockOrigin
  /**
   * Records that the work never began, if the cluster may have granted a claim that the caller never got.
   * `afterSession` is the requesting session, and `answered` resolves when its request has ended.
   */
  withdraw?: (afterSession: number, answered?: Promise<unknown>) => void
  /** Called with each report from the cluster while an offer to run a scheduled job waits. */
  onReport?: (report: ScheduleReport) => void
}

/** The known options of a claim. `data` is left out, because a campaign uses that field for its value. */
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

/** Any value that is not an iterable object counts as one name, and is validated later. */
function isList(names: string | readonly string[]): names is readonly string[] {
  return typeof names === 'object' && names !== null && Symbol.iterator in names
}

export function toNames(names: string | readonly string[]): string[] {
  return isList(names) ? [...names] : [names]
}

/**
 * Builds an acquire request. The session adds the slot and seq.
 * @throws RefusedError `INVALID` or `LIMIT` if the request could not be sent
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

export function assertText(what: string, text: unknown): void {
  if (typeof text !== 'string') throw new RefusedError('INVALID', `${what} must be a string`)
}

/** Checks only that the count fits into its field. The cluster checks its own limits. */
export function toCount(option: string, count = 0, max = 2 ** 32 - 1): number {
  if (Number.isInteger(count) && count >= 0 && count <= max) return count
  throw new RefusedError('INVALID', `${option} is ${count}; give a whole number, 0 or more`)
}
