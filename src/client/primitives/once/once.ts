import { ClaimMode } from '../../../protocol/lockkeeper/v1/lockkeeper.js'
import { LockLostError } from '../../errors.js'
import { assertKnown } from '../../known-options.js'
import { assertFunction, toKeptMs } from '../../options.js'
import type { ClientContext } from '../../session/context.js'
import type { Duration } from '../../time/durations.js'
import { runInLockContext } from '../../work/lock-context.js'
import { mayHaveTakenEffect, thrownByWork, withOutcome } from '../../work/outcome.js'
import { type HoldOptions, toAcquireRequest } from '../claim-options.js'
import type { Held } from '../held.js'
import { isClosed } from '../repeat.js'
import type { WaitOptions } from '../wait-options.js'
import { DESCRIPTION, type Described } from './description.js'
import type { Jsonified } from './jsonified.js'
import { acceptDeclaration } from './not-done.js'
import { decodeResult, encodeResult, MARKERS } from './stored-result.js'
import { OnceTurn } from './turn.js'

export interface OnceOptions extends Pick<WaitOptions, 'waitMs' | 'signal'>, HoldOptions {
  /** How long the result is stored for later callers; up to 31 days. */
  readonly ttl: Duration
  /**
   * Identifies the work, in at most 256 bytes: a digest of the request, for example. While the key is in use for other work, the call
   * is refused with `CONFLICT`.
   */
  readonly fingerprint?: string
  /** Shown to operators: what the key is needed for. */
  readonly label?: string
  /**
   * If the caller that runs the work is lost, nobody takes over for this long, in ms: time for a host that has finished to reconnect and
   * say so. By default the TTL of the session.
   */
  readonly lockDelayMs?: number
  /**
   * Work that has begun runs again only if it has thrown a `NotDoneError`. If it fails otherwise, or its caller is lost or closed, others get a
   * `NoResultError` whose outcome is `unknown`, until the key has a result, is settled or expires. This takes two more round trips.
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

/**
 * A caller waits a minute for its result to be stored, and the keeper keeps trying afterwards. The wait has steps, so that a freeze of the
 * process uses up only one of them.
 */
const STORE_WAIT = { steps: 60, stepMs: 1_000 } as const

/**
 * Idempotent execution: runs `work` unless it has been done. The first caller runs it; callers that come meanwhile wait for the result,
 * and later ones get it until `ttl` has passed. The result is stored as JSON, at most 16 KiB. Every caller gets it as it was stored, the
 * first one too: a `Date` is a string for all of them.
 *
 * Work that returns is done. If its result cannot be stored, a marker is, and later callers get a `NoResultError`. Work that throws is
 * run again by the next caller, unless the error says that a step may have taken effect. If the caller that runs it is lost, the next takes
 * over with a greater token: see `lockDelayMs` and `strict`.
 *
 * Rejects with an error whose `outcome` is
 * - `notDone`: as `keeper.lock()` does, and with a `RefusedError` `LIMIT` if the cluster has no room to record the work;
 * - `done`: if the result is not JSON or too large, or with a `LockLostError` if the claim was lost during the work or nothing was stored
 *   in time. These carry the `result`;
 * - `unknown`: with what `work` throws, unless that is a `NotDoneError`.
 */
export async function once<T>(
  context: ClientContext,
  key: string,
  work: (claim: Held) => T | Promise<T>,
  options: OnceOptions,
  usualHoldMs?: number,
): Promise<Jsonified<T>> {
  assertKnown(options, { ...ONCE_OPTIONS, fingerprint: true })
  assertFunction('work', work, 'async (claim) => …')
  // The cluster would refuse it only when the work has been done.
  const ttlMs = toKeptMs('ttl', options.ttl)
  const { fingerprint = '', lockDelayMs = context.ttlMs, signal, strict = false } = options
  const request = toAcquireRequest(key, options, { mode: ClaimMode.ONCE, fingerprint, lockDelayMs })
  if (usualHoldMs !== undefined) request.usualHoldMs = usualHoldMs
  if (strict) request.purpose = 'strictKey'
  const turn = new OnceTurn(context, request, ttlMs, (options as Described)[DESCRIPTION])
  const held = await turn.take(strict, options)
  if (typeof held === 'string') return decodeResult<T>(key, held)
  const store = (data: string): Promise<boolean> =>
    waitForStore(context, turn.store(held, data), held, signal)

  let result: T
  try {
    result = await runInLockContext(held, work)
  } catch (error) {
    if (strict) context.shutdown.onStrictWorkFailed()
    const hasEffect = mayHaveTakenEffect(error)
    const isDeclared = acceptDeclaration(error) && !hasEffect
    if (hasEffect || (strict && !isDeclared)) {
      const storing = store(MARKERS.unknown)
      // After a loss, this can take as long as the outage or the lock delay. The running mark keeps others out meanwhile.
      if (!strict || held.state !== 'lost') await storing
    } else await turn.giveUp(held)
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

/** Resolves as `storing` does, or with false when the caller has waited long enough. `signal` ends the wait only once the claim is lost. */
function waitForStore(
  { clock }: ClientContext,
  storing: Promise<boolean>,
  held: Held,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  return new Promise((resolve) => {
    const signals = signal === undefined ? [] : [signal, held.signal]
    const finish = (isStored: boolean): void => {
      timer.cancel()
      for (const each of signals) each.removeEventListener('abort', onAbort)
      resolve(isStored)
    }
    const onAbort = (): void => {
      // A closing keeper ends `storing` itself, and may still store the result.
      if (signal?.aborted && held.signal.aborted && !isClosed(held.signal)) finish(false)
    }
    let stepsLeft: number = STORE_WAIT.steps
    const step = (): void => {
      if (--stepsLeft === 0) finish(false)
      else timer = clock.after(STORE_WAIT.stepMs, step)
    }
    let timer = clock.after(STORE_WAIT.stepMs, step)
    for (const each of signals) each.addEventListener('abort', onAbort)
    onAbort()
    void storing.then(finish)
  })
}
