import { ClaimMode } from '../../../protocol/lockkeeper/v1/lockkeeper.js'
import { LockLostError } from '../../errors.js'
import { assertKnown } from '../../known-options.js'
import { assertFunction, toKeptMs } from '../../options.js'
import type { ClientContext } from '../../session/context.js'
import type { Duration } from '../../time/durations.js'
import { runInLockContext } from '../../work/lock-context.js'
import { isInterruption, mayHaveTakenEffect, thrownByWork, withOutcome } from '../../work/outcome.js'
import { heldOf } from '../acquire.js'
import { toAcquireRequest } from '../claim-options.js'
import { type Held, HeldClaim, releaseQuietly } from '../held.js'
import type { WaitOptions } from '../wait-options.js'
import type { Jsonified } from './jsonified.js'
import { acceptDeclaration } from './not-done.js'
import { storeResult, takeTurn } from './once-claim.js'
import { decodeResult, encodeResult, MARKERS, NoResultError } from './stored-result.js'

export interface OnceOptions extends Pick<WaitOptions, 'waitMs' | 'signal'> {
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
   * If the caller that runs the work is lost or closed, or the work is aborted or times out, nobody takes over at all. Until it reports
   * its result or `ttl` has passed, others get a `NoResultError` whose outcome is `unknown`. This takes one more round trip.
   */
  readonly atMostOnce?: boolean
  /** Implies `atMostOnce`, and no failed work runs again unless it has thrown a `NotDoneError`. */
  readonly strict?: boolean
}

export const ONCE_OPTIONS = {
  ttl: true,
  label: true,
  waitMs: true,
  signal: true,
  lockDelayMs: true,
  atMostOnce: true,
  strict: true,
} as const

/** How long a caller waits for its result to be stored, in ms. The keeper keeps trying afterwards. */
const STORE_WAIT_MS = 60_000

/**
 * Idempotent execution: runs `work` unless it has been done. The first caller runs it; callers that come meanwhile wait for the result,
 * and later ones get it until `ttl` has passed. The result is stored as JSON, at most 16 KiB. Every caller gets it as it was stored, the
 * first one too: a `Date` is a string for all of them.
 *
 * Work that returns is done. If its result cannot be stored, a marker is, and later callers get a `NoResultError`. Work that throws is
 * run again by the next caller, unless the error says that a step may have taken effect. If the caller that runs it is lost, the next takes
 * over with a greater token: see `lockDelayMs` and `atMostOnce`.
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
): Promise<Jsonified<T>> {
  assertKnown(options, { ...ONCE_OPTIONS, fingerprint: true })
  assertFunction('work', work, 'async (claim) => …')
  // The cluster would refuse it only when the work has been done.
  const ttlMs = toKeptMs('ttl', options.ttl)
  const { fingerprint = '', lockDelayMs = context.ttlMs, signal, strict } = options
  const atMostOnce = options.atMostOnce || strict
  const request = toAcquireRequest(key, options, { mode: ClaimMode.ONCE, fingerprint, lockDelayMs })
  const turn = await takeTurn(context, request, options)
  if (turn.stored !== undefined) return decodeResult<T>(key, turn.stored.data)
  const { held } = turn
  const unmark = atMostOnce ? await markRunning(context, held, ttlMs) : undefined
  const store = (data: string): Promise<boolean> =>
    waitForStore(context, storeResult(context, request, held, data, ttlMs).finally(unmark), held, signal)

  let result: T
  try {
    result = await runInLockContext(held, work)
  } catch (error) {
    const hasEffect = mayHaveTakenEffect(error)
    const isDeclared = acceptDeclaration(error) && !hasEffect
    const isInterrupted =
      held.state === 'lost' || held.signal.aborted || signal?.aborted || isInterruption(error)
    if (hasEffect || (!isDeclared && (strict || (atMostOnce && isInterrupted)))) {
      const storing = store(MARKERS.unknown)
      // After a loss, this can take as long as the outage or the lock delay. The running mark keeps others out meanwhile.
      if (!atMostOnce || held.state !== 'lost') await storing
    } else {
      unmark?.()
      await releaseQuietly(held)
    }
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
 * Holds the lock `KEY#running` during the work. A holder that is lost leaves it in cooldown for `ttlMs`, which tells the next holder of the
 * key that the work was started. The key itself stays free, so the lost holder can still store its result.
 *
 * Resolves with a function that releases the lock. If it rejects, the key is released.
 */
async function markRunning(context: ClientContext, held: HeldClaim, ttlMs: number): Promise<() => void> {
  const options = { ifAvailable: true }
  let running: HeldClaim | null = null
  try {
    const request = toAcquireRequest(`${held.name}#running`, options, { lockDelayMs: ttlMs })
    running = heldOf(await context.acquire(HeldClaim, request, options))
    if (running === null) throw new NoResultError(held.name, 'unknown')
    held.assertHeld()
  } catch (error) {
    await Promise.all([releaseQuietly(running), releaseQuietly(held)])
    throw error
  }
  // A session that is closed leaves no lock delay.
  const onClosing = (): void => void running.releaseWith({ cooldownMs: ttlMs })
  context.closing.addEventListener('abort', onClosing)
  return () => {
    context.closing.removeEventListener('abort', onClosing)
    void releaseQuietly(running)
  }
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
      if (signal?.aborted && held.signal.aborted) finish(false)
    }
    const timer = clock.after(STORE_WAIT_MS, () => finish(false))
    for (const each of signals) each.addEventListener('abort', onAbort)
    onAbort()
    void storing.then(finish)
  })
}
