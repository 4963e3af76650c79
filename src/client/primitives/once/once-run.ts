import { backoffMs } from '../../../platform/backoff.js'
import { pause } from '../../../platform/pause.js'
import { randomKey } from '../../../platform/random.js'
import type { FinishRequest } from '../../../protocol/lockkeeper/v1/lockkeeper.js'
import { KeeperClosedError, RefusedError } from '../../errors.js'
import type { ScopedRequest } from '../../handles/claim-options.js'
import { releaseQuietly } from '../../handles/held-claim.js'
import { currentOrigin } from '../../handles/lock-context.js'
import { UNNUMBERED } from '../../handles/operations.js'
import type { WaitOptions } from '../../handles/wait-options.js'
import { abortErrorOf } from '../../outcome.js'
import type { ClientContext } from '../context.js'
import { hasCode, RETRY_FIRST_MS, RETRY_MAX_MS, recordOutcome } from '../record-outcome.js'
import { WorkClaim } from './work-claim.js'

/**
 * One call of `once()`: first `take` the key, and then `finish`. The cluster identifies the call by a random
 * number, `request.run`.
 */
export class OnceRun {
  readonly #context: ClientContext
  readonly #request: ScopedRequest

  /** @param request a `WORK` request; the constructor sets its `run` */
  constructor(context: ClientContext, request: ScopedRequest) {
    this.#context = context
    this.#request = request
    request.run = randomKey(context.secret)
    request.purpose = request.repeatable ? 'key' : 'strictKey'
    request.withdraw = (afterSession, answered) => void this.#record(undefined, afterSession, answered)
  }

  /**
   * Resolves with the claim under which the work may begin at once, or with the stored result. Rejects as
   * `keeper.lock()` does.
   */
  async take({ signal }: Pick<WaitOptions, 'signal'>): Promise<WorkClaim | string> {
    const held = await this.#acquire(signal)
    if (typeof held === 'string') return held
    try {
      held.assertHeld()
      if (signal?.aborted) throw abortErrorOf(signal)
      // A closing keeper may have stopped admitting strict work since the grant.
      if (held.isStrict && !this.#context.shutdown.admits({ purpose: 'strictKey', origin: currentOrigin() }))
        throw new KeeperClosedError()
    } catch (error) {
      void this.finish(held, undefined)
      throw error
    }
    held.hasBegun = held.isStrict
    return held
  }

  /**
   * Records `result`, and frees the key. Undefined means that the work did nothing. Retries until the keeper
   * is closed or the record would have expired. Resolves with false if it gives up, or if the key has another
   * holder or record.
   */
  async finish(held: WorkClaim, result: string | undefined): Promise<boolean> {
    const outcome =
      held.canFinish && held.releaseWith({ finish: this.#toFinish(result, 0) }).catch(() => 'refused')
    if ((await outcome) === 'released' || (await this.#record(result, 0))) return true
    await releaseQuietly(held)
    return false
  }

  async #acquire(signal: AbortSignal | undefined): Promise<WorkClaim | string> {
    const context = this.#context
    for (let failures = 0; ; failures++) {
      try {
        const outcome = await context.acquire(WorkClaim, this.#request, signal ? { signal } : {})
        if (outcome.kind === 'held') return outcome.held
        if (outcome.kind === 'storedResult') return outcome.result.data
        throw new RefusedError('INTERNAL', 'refused as unavailable, although it was to wait')
      } catch (error) {
        // Retry after STALE_REQUEST: a reply with a stored result was lost, and the result expired before the
        // request was resent.
        if (!hasCode(error, 'STALE_REQUEST')) throw error
        const pauseMs = backoffMs(failures, RETRY_FIRST_MS, RETRY_MAX_MS, context.random)
        if (failures > 0) await pause(context.clock, pauseMs, signal ?? context.shutdown.closed)
      }
    }
  }

  #record(result: string | undefined, afterSession: number, after?: Promise<unknown>): Promise<boolean> {
    const limitMs = this.#request.ttlMs! + this.#request.lockDelayMs
    return recordOutcome(this.#context, this.#toFinish(result, afterSession), { limitMs, after })
  }

  #toFinish(result: string | undefined, afterSession: number): FinishRequest {
    const { names, run, ttlMs, repeatable = false, fingerprint } = this.#request
    return {
      ...UNNUMBERED,
      key: names[0]!,
      run: run!,
      result,
      notDone: result === undefined,
      ttlMs: ttlMs!,
      afterSession,
      repeatable,
      fingerprint: repeatable ? fingerprint : '',
    }
  }
}
