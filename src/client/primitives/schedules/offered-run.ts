import { randomKey } from '../../../platform/random.js'
import {
  ClaimMode,
  type FinishRequest,
  type ScheduleOffer,
  type ScheduleReport,
  ScheduleReportKind,
} from '../../../protocol/lockkeeper/v1/lockkeeper.js'
import { RefusedError, ScheduleMissedError } from '../../errors.js'
import { type ScopedRequest, toAcquireRequest } from '../../handles/claim-options.js'
import type { ReleaseOutcome } from '../../handles/held.js'
import { releaseQuietly } from '../../handles/held-claim.js'
import { UNNUMBERED } from '../../handles/operations.js'
import { KEPT_MS_MAX } from '../../options.js'
import { abortErrorOf, withOutcome } from '../../outcome.js'
import { heldOf } from '../acquire.js'
import type { ClientContext } from '../context.js'
import { NoResultError } from '../once/stored-result.js'
import { recordOutcome } from '../record-outcome.js'
import { RunClaim } from './run-claim.js'
import type { RunEnd } from './run-end.js'

/**
 * A host's offer to run a scheduled job. Without `cron` and `everyMs`, the host has its own scheduler, and
 * the offer does not wait.
 */
export interface HostOffer extends Partial<ScheduleOffer> {
  readonly name: string
  readonly label?: string
  readonly data?: string
  readonly repeatable?: boolean
  /** Gets the cluster's reports, and errors in recording a run. It must not throw. */
  readonly report?: (error: unknown) => void
}

/**
 * Names the keeper method that creates an `OfferedRun`. The symbol is global, because the keeper may come
 * from another copy of this package.
 */
export const OFFER_RUN: unique symbol = Symbol.for('lockkeeper.offerRun')

/** Calls the keeper's `OFFER_RUN` method, which the type `Keeper` hides. @throws RefusedError `INVALID` */
export function offerRun(keeper: object, offer: HostOffer): OfferedRun {
  const run = (keeper as { [OFFER_RUN]?(offer: HostOffer): OfferedRun })[OFFER_RUN]?.(offer)
  if (run !== undefined) return run
  throw new RefusedError('INVALID', 'a scheduled run needs a keeper from connect(), or of a test cluster')
}

/** @throws RefusedError `INVALID` or `LIMIT` if the offer cannot be sent */
export function toOfferRequest(offer: HostOffer): ScopedRequest {
  const { name, label = '', data = '', repeatable = false } = offer
  const { cron = '', timeZone = '', everyMs = 0, atLeastMs = 0, queueWhenLate = false } = offer
  const ifAvailable = cron === '' && everyMs === 0
  return {
    ...toAcquireRequest(name, { label, data, ifAvailable }, { mode: ClaimMode.SCHEDULE }),
    schedule: { cron, timeZone, everyMs, atLeastMs, queueWhenLate },
    repeatable,
    purpose: 'run',
  }
}

/**
 * One run of a schedule: first `begin` it, and then `finish`. The cluster identifies it by a random number.
 */
export class OfferedRun {
  /** Resolves when `finish` has recorded the outcome or given up. Never rejects. */
  recorded: Promise<unknown> | undefined
  readonly #context: ClientContext
  readonly #request: ScopedRequest
  readonly #report: HostOffer['report']

  constructor(context: ClientContext, offer: HostOffer) {
    this.#context = context
    this.#report = offer.report
    this.#request = {
      ...toOfferRequest(offer),
      run: randomKey(context.secret),
      withdraw: (afterSession, after) =>
        void recordOutcome(context, this.#toFinish('notDone', afterSession), { limitMs: KEPT_MS_MAX, after }),
      // Deferred, because the callback may stop the schedule, which must not happen while the session handles
      // a reply.
      onReport: (report) => queueMicrotask(() => offer.report?.(errorOf(offer.name, report))),
    }
  }

  /**
   * Resolves with the claim under which the work must begin at once. A host with its own scheduler gets null
   * if it is not its turn. Rejects as `keeper.lock()` does, which leaves the run to another host.
   */
  async begin(signal?: AbortSignal): Promise<RunClaim | null> {
    const waiting = { ifAvailable: this.#request.ifAvailable, ...(signal && { signal }) }
    const held = heldOf(await this.#context.acquire(RunClaim, this.#request, waiting))
    if (held === null) return null
    try {
      held.assertHeld()
      if (signal?.aborted) throw abortErrorOf(signal)
    } catch (error) {
      void this.finish(held, 'notDone')
      throw withOutcome(error, 'notDone')
    }
    held.hasBegun = true
    return held
  }

  /**
   * Reports how the run ended, and releases its lock. Resolves when the run's session has released the lock
   * or is lost. Never rejects.
   */
  finish(held: RunClaim, end: RunEnd): Promise<ReleaseOutcome | 'refused'> {
    if (end === 'interrupted') return held.release().catch(() => 'refused')
    const finish = this.#toFinish(end, 0)
    const onFailure = (error: unknown): void => this.#report?.(withOutcome(error, 'notDone'))
    const record = (): Promise<void> =>
      recordOutcome(this.#context, finish, { limitMs: KEPT_MS_MAX, onFailure }).then(() =>
        releaseQuietly(held),
      )
    if (!held.canFinish) {
      this.recorded = record()
      return held.release().catch(() => 'refused')
    }
    const releasing = held.releaseWith({ finish }).catch(() => 'refused' as const)
    this.recorded = releasing.then((outcome) => (outcome === 'released' ? undefined : record()))
    return releasing
  }

  #toFinish(end: Exclude<RunEnd, 'interrupted'>, afterSession: number): FinishRequest {
    const { names, run } = this.#request
    const unused = { ttlMs: 0, repeatable: false, fingerprint: '' }
    const outcome = end === 'notDone' ? { notDone: true } : { notDone: false, ...end }
    return { ...UNNUMBERED, ...unused, key: names[0]!, run: run!, afterSession, ...outcome }
  }
}

function errorOf(name: string, { kind, dueMs, message }: ScheduleReport): Error {
  const due = dueMs === 0 ? undefined : new Date(dueMs)
  if (kind !== ScheduleReportKind.INTERRUPTED)
    return new ScheduleMissedError(name, kind === ScheduleReportKind.SKIPPED ? due : undefined, message)
  const run = due === undefined ? 'The run' : `The run at ${due.toISOString()}`
  return new NoResultError(name, 'unknown', `${run} was interrupted: ${message}`)
}
