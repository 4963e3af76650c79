import { onAbort } from '../../../platform/on-abort.js'
import { ClaimMode } from '../../../protocol/lockkeeper/v1/lockkeeper.js'
import { LockLostError, RefusedError } from '../../errors.js'
import { type HoldOptions, toAcquireRequest } from '../../handles/claim-options.js'
import type { Held } from '../../handles/held.js'
import { releaseQuietly } from '../../handles/held-claim.js'
import { runInLockContext } from '../../handles/lock-context.js'
import type { WaitOptions } from '../../handles/wait-options.js'
import { assertKnown } from '../../known-options.js'
import { assertFunction, toKeptMs } from '../../options.js'
import { mayHaveTakenEffect, thrownByWork, withOutcome } from '../../outcome.js'
import type { Duration } from '../../time/durations.js'
import type { ClientContext } from '../context.js'
import { isClosed } from '../repeat.js'
import { DESCRIPTION, type Described, toDescription } from './description.js'
import type { Jsonified } from './jsonified.js'
import { acceptDeclaration } from './not-done.js'
import { OnceRun } from './once-run.js'
import { decodeResult, encodeResult, MARKERS } from './stored-result.js'
import type { WorkClaim } from './work-claim.js'

export interface OnceOptions extends Pick<WaitOptions, 'waitMs' | 'signal'>, HoldOptions {
  /** How long the result is stored for later callers; up to 31 days. */
  readonly ttl: Duration
  /**
   * Identifies the work in at most 256 bytes, such as a digest of the request. While the key is in use with
   * another fingerprint, the call is refused with `CONFLICT`. A missing fingerprint matches any other.
   */
  readonly fingerprint?: string
  /** Tells operators what the key is for. */
  readonly label?: string
  /**
   * If the caller that runs the work is lost, others wait this long, in ms, so that it can reconnect and
   * report its result. The default is the session's TTL.
   */
  readonly lockDelayMs?: number
  /**
   * True by default: work that has begun runs again only if it has thrown a `NotDoneError`. With false, the
   * next caller also repeats work that has failed or whose caller was lost.
   */
  readonly strict?: boolean
}

export const ONCE_OPTIONS = {
  ttl: true,
  label: true,
  waitMs: true,
  signal: true,
  lockDelayMs: true,
  strict: true,
  maxHoldMs: true,
} as const

/** How long a caller waits for its result to be stored. The keeper keeps trying afterwards. */
const STORE_WAIT_MS = 60_000
/** The wait is counted in steps of this length, so that a pause of the process does not use it all up. */
const WAIT_STEP_MS = 1_000

/**
 * Runs `work` unless it has already been done. The first caller runs it, concurrent callers wait for the
 * result, and later callers get it until `ttl` has passed. The result is stored as JSON, in at most 16 KiB.
 * Every caller gets the stored form, even the first: a `Date` becomes a string.
 *
 * Work that returns is done. If its result cannot be stored, later callers get a `NoResultError`. If the work
 * throws anything but a `NotDoneError`, or its caller is lost, others get a `NoResultError` with the outcome
 * `unknown`, until the key has a result, is settled or expires. See `strict`.
 *
 * Rejects with an error whose `outcome` is
 * - `notDone`: as `keeper.lock()` does, and with a `RefusedError` `LIMIT` if the cluster has no room to
 *   record the work;
 * - `done`: if the result is not JSON or too large, or with a `LockLostError` if the claim was lost during
 *   the work or nothing was stored in time. These errors carry the `result`;
 * - `unknown`: with what `work` throws, unless that is a `NotDoneError`.
 */
export async function once<T>(
  context: ClientContext,
  key: string,
  work: (claim: WorkClaim) => T | Promise<T>,
  options: OnceOptions,
): Promise<Jsonified<T>> {
  assertKnown(options, { ...ONCE_OPTIONS, fingerprint: true })
  assertFunction('work', work, 'async (claim) => …')
  const { fingerprint = '', lockDelayMs = context.ttlMs, signal, strict = true } = options
  if (typeof strict !== 'boolean') throw new RefusedError('INVALID', 'strict must be true or false')
  const request = toAcquireRequest(key, options, { mode: ClaimMode.WORK, fingerprint, lockDelayMs })
  request.ttlMs = toKeptMs('ttl', options.ttl)
  request.repeatable = !strict
  request.description = toDescription((options as Described)[DESCRIPTION])
  const run = new OnceRun(context, request)
  const held = await run.take(options)
  if (typeof held === 'string') return decodeResult<T>(key, held)
  const store = (data: string | undefined, waitMs = STORE_WAIT_MS): Promise<boolean> =>
    waitForStore(context, run.finish(held, data), waitMs, held, signal)

  let result: T
  try {
    result = await runInLockContext(held, work)
  } catch (error) {
    const hasEffect = mayHaveTakenEffect(error)
    const isDeclared = acceptDeclaration(error) && !hasEffect
    const briefMs = Math.min(context.connectTimeoutMs, STORE_WAIT_MS)
    if (held.isStrict) context.shutdown.onStrictWorkFailed()
    if (!held.isStrict) await (hasEffect ? store(MARKERS.unknown) : releaseQuietly(held))
    else if (isDeclared) await store(undefined, briefMs)
    // A lost claim needs no marker, because the cluster itself marks its outcome as unknown.
    else if (held.state !== 'lost') await store(MARKERS.unknown, briefMs)
    throw isDeclared ? Object.assign(error, { outcome: 'notDone' }) : thrownByWork(error)
  }

  let data: string
  try {
    data = encodeResult(result)
  } catch (error) {
    await store(MARKERS.done)
    throw withOutcome(error, 'done', result)
  }
  const wasLost = held.state === 'lost'
  const isStored = await store(data)
  const value = decodeResult<T>(key, data)
  if (isStored && !wasLost) return value
  const reason = isStored
    ? 'before the work had ended'
    : 'before the result was stored, though the work had ended'
  throw LockLostError.afterWork(held, reason, value)
}

/**
 * Resolves as `storing` does, or with false after `waitMs`. `signal` ends the wait only once the claim is
 * lost.
 */
function waitForStore(
  { clock }: ClientContext,
  storing: Promise<boolean>,
  waitMs: number,
  held: Held,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  return new Promise((resolve) => {
    const signals = signal === undefined ? [] : [signal, held.signal]
    const finish = (isStored: boolean): void => {
      timer.cancel()
      for (const stop of stops) stop()
      resolve(isStored)
    }
    const check = (): void => {
      // Keep waiting if the keeper is closing: it settles `storing` itself, and may still store the result.
      if (signal?.aborted && held.signal.aborted && !isClosed(held.signal)) finish(false)
    }
    let stepsLeft = Math.ceil(waitMs / WAIT_STEP_MS)
    const step = (): void => {
      if (--stepsLeft <= 0) finish(false)
      else timer = clock.after(WAIT_STEP_MS, step)
    }
    let timer = clock.after(WAIT_STEP_MS, step)
    const stops = signals.map((each) => onAbort(each, check))
    check()
    void storing.then(finish)
  })
}
