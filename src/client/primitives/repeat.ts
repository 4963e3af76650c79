import { backoffMs } from '../../platform/backoff.js'
import { pause } from '../../platform/pause.js'
import { type ErrorCode, KeeperClosedError, LockkeeperError } from '../errors.js'
import { mayHaveTakenEffect, outcomeOf } from '../outcome.js'
import type { ClientContext } from './context.js'

const RETRY_FIRST_MS = 100
const RETRY_MAX_MS = 10_000

const OUTAGES: ReadonlySet<ErrorCode> = new Set([
  'NOT_CONNECTED',
  'SESSION_LOST',
  'NO_LEADER',
  'STOPPING',
  'BUSY',
])

/** True if the error only says that the cluster could not be used for a while. */
export function isOutage(error: unknown): boolean {
  return error instanceof LockkeeperError && OUTAGES.has(error.code)
}

/**
 * True if work threw `error` because `signal` was aborted. Node.js wraps the signal's reason as a `cause`,
 * and a closing keeper aborts each inner lock with a separate `KeeperClosedError`.
 */
export function isAbort(error: unknown, signal: AbortSignal): boolean {
  const isReason = (each: unknown): boolean =>
    each === signal.reason || (isClosed(signal) && each instanceof KeeperClosedError)
  return signal.aborted && [error, (error as Error | undefined)?.cause].some(isReason)
}

export function isClosed(signal: AbortSignal): boolean {
  return signal.reason instanceof KeeperClosedError
}

/**
 * True if work stopped because `signal` was aborted, and `error` reports no step that may have taken effect.
 */
export function hasGivenUp(error: unknown, signal: AbortSignal): boolean {
  const isStopped = isAbort(error, signal) || (signal.aborted && outcomeOf(error) === 'notDone')
  return isStopped && !mayHaveTakenEffect(error)
}

/**
 * True if a step of `repeat` failed only because the loop is ending. Unlike `isAbort`, this accepts any
 * `AbortError`, because only the loop's signal aborts a step.
 */
function isEndOfLoop(error: unknown, signal: AbortSignal): boolean {
  const isAborted = error === signal.reason || Object(error).name === 'AbortError'
  return signal.aborted && (isAborted || error instanceof KeeperClosedError)
}

/**
 * The loop of schedules and leaders: runs `step` until `signal` is aborted, which must happen when the keeper
 * is closed. A step that fails is reported, and tried again after a pause. Rejects only with what `report`
 * throws.
 */
export async function repeat(
  { clock, random }: Pick<ClientContext, 'clock' | 'random'>,
  signal: AbortSignal,
  step: () => Promise<void>,
  report: (error: unknown) => void,
): Promise<void> {
  for (let failures = 0; !signal.aborted;) {
    try {
      await step()
      failures = 0
    } catch (error) {
      if (isEndOfLoop(error, signal)) return
      report(error)
      // Reset the backoff after a failed connection, which has already taken its timeout. This host then
      // resumes promptly after a long outage.
      if (error instanceof LockkeeperError && error.code === 'NOT_CONNECTED') failures = 0
      await pause(clock, backoffMs(failures++, RETRY_FIRST_MS, RETRY_MAX_MS, random), signal)
    }
  }
}
