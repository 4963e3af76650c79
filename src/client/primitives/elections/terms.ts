import { pause, untilAborted } from '../../../platform/pause.js'
import { callSafely } from '../../call-safely.js'
import { LockLostError } from '../../errors.js'
import type { ScopedRequest } from '../../handles/claim-options.js'
import { releaseQuietly } from '../../handles/held-claim.js'
import { runInLockContext } from '../../handles/lock-context.js'
import { assertFunction } from '../../options.js'
import { thrownByWork, withOutcome } from '../../outcome.js'
import { RepeatedFailure } from '../../reports/repeated-failure.js'
import { AnySignal } from '../../time/any-signal.js'
import { heldOf } from '../acquire.js'
import type { ClientContext } from '../context.js'
import { isAbort, isOutage, repeat } from '../repeat.js'
import { HeldLeadership, type Leadership } from './leadership.js'

/** The least time between the starts of two terms, in case the work keeps failing or resigning. */
const TERM_MS_MIN = 1_000

/** A leadership whose signal is aborted whenever the term ends, even by a release. */
class LeaderTerm extends HeldLeadership {
  readonly #ending = new AbortController()
  readonly #signal = AbortSignal.any([super.signal, this.#ending.signal])

  override get signal(): AbortSignal {
    return this.#signal
  }

  /** @param how the cause, for the report "the work still runs 10s after <how>" */
  abort(reason: unknown, how: string): void {
    this.watchWork(how)
    this.#ending.abort(reason)
  }
}

/**
 * Acquires the claim again after each loss, and calls `work` for each term. This is the loop of
 * `Election.lead()` and `Group.stay()`.
 */
export async function holdInTerms(
  context: ClientContext,
  request: ScopedRequest,
  topic: 'failingCampaign' | 'failingMembership',
  work: (leadership: Leadership) => unknown,
  options: { readonly signal?: AbortSignal; readonly onError?: (error: unknown) => void },
): Promise<void> {
  const { onError } = options
  if (onError !== undefined) assertFunction('onError', onError, 'console.error')
  using over = new AnySignal(options.signal, context.shutdown.finishing)
  const { signal } = over
  const report = (error: unknown): void => callSafely(() => onError?.(error))
  let nextTermMs = Number.NEGATIVE_INFINITY
  let failures = 0
  const failing = new RepeatedFailure(context, topic, request.names[0]!)
  const reportFailure = (error: Error): never => {
    // Do not report the first failure, which is usually a lost session and has its own event.
    if (!signal.aborted && ++failures > 1) failing.report(error)
    throw error
  }

  const campaign = async (): Promise<void> => {
    const earlyMs = nextTermMs - context.clock.nowMs()
    if (earlyMs > 0) await pause(context.clock, earlyMs, signal)
    const term = heldOf(await context.acquire(LeaderTerm, request, { signal }).catch(reportFailure))!
    failures = 0
    failing.reset()
    nextTermMs = context.clock.nowMs() + TERM_MS_MIN
    await serve(term, work, signal, report)
  }
  await repeat(context, signal, campaign, (error) => {
    if (onError === undefined && !isOutage(error)) throw error
    report(error)
  })
}

/**
 * Resolves when both the term and its work have ended. Rejects if the work fails while this program leads.
 */
async function serve(
  term: LeaderTerm,
  work: (leadership: Leadership) => unknown,
  stopping: AbortSignal,
  report: (error: unknown) => void,
): Promise<void> {
  const stop = (): void => term.abort(stopping.reason, 'its campaign was stopped')
  stopping.addEventListener('abort', stop)
  term.onStateChange((state) => {
    if (state === 'lost') report(withOutcome(term.signal.reason, 'unknown'))
    if (state === 'released') term.abort(LockLostError.released(term), 'this program has given up its term')
  })
  try {
    if (stopping.aborted || term.signal.aborted) return
    await runInLockContext(term, work)
    await untilAborted(term.signal)
  } catch (error) {
    if (isAbort(error, term.signal)) return
    if (term.state === 'lost') return report(thrownByWork(error))
    // Stop whatever the work has started, before another candidate leads.
    term.abort(error, 'it has failed')
    throw thrownByWork(error)
  } finally {
    stopping.removeEventListener('abort', stop)
    await releaseQuietly(term)
  }
}
