import { HeldClaim } from '../../handles/held-claim.js'
import { heldOf } from '../acquire.js'
import type { ScheduledJob } from './scheduled-job.js'

const PRIORITY_MAX = 255
const WAIT_MS_MAX = 24 * 60 * 60_000

/**
 * Runs a job once per period, without a wall clock. All hosts wait in the queue of the name, the one that is granted runs, and then the
 * name is in cooldown until the period is over.
 */
export class PeriodTurns {
  readonly #job: ScheduledJob
  readonly #everyMs: number
  /** The end of the period of a run that has ended here, as long as the cluster has not confirmed its cooldown. */
  #owedUntilMs = Number.NEGATIVE_INFINITY

  constructor(job: ScheduledJob, everyMs: number) {
    this.#job = job
    this.#everyMs = everyMs
  }

  async step(): Promise<void> {
    if (this.#owedMs > 0) return await this.#restoreCooldown()
    const { clock } = this.#job.context
    const held = await this.#job.wait(this.#everyMs)
    const sinceMs = clock.nowMs()
    let untilMs = sinceMs
    const { end, isCutShort } = await this.#job.run(held, () => {
      const cooldownMs = this.#cooldownMs(clock.nowMs() - sinceMs)
      untilMs = clock.nowMs() + cooldownMs
      return cooldownMs
    })
    if (isCutShort && end !== 'stillDue') this.#owedUntilMs = untilMs
  }

  get #owedMs(): number {
    return Math.max(0, Math.ceil(this.#owedUntilMs - this.#job.context.clock.nowMs()))
  }

  /**
   * Queues ahead of all hosts, only to leave the cooldown. The cluster clock stands still during an outage, so the lost session keeps
   * the others out for the rest of its TTL.
   */
  async #restoreCooldown(): Promise<void> {
    const { context, settings } = this.#job
    const waitMs = Math.min(Math.max(1, this.#owedMs), WAIT_MS_MAX)
    const request = { ...settings.request, priority: PRIORITY_MAX, minHoldMs: 0, lockDelayMs: 0, waitMs }
    const waiting = { signal: settings.over, ifAvailable: true }
    const held = heldOf(await context.acquire(HeldClaim, request, waiting))
    if (held !== null && (await this.#job.release(held, this.#owedMs)))
      this.#owedUntilMs = Number.NEGATIVE_INFINITY
  }

  /** Until the end of the period that began with the grant; if several have passed, of the last one. */
  #cooldownMs(tookMs: number): number {
    const leftMs = this.#everyMs - (tookMs % this.#everyMs)
    return Math.ceil(tookMs >= this.#everyMs && this.#job.settings.whenLate === 'queue' ? 0 : leftMs)
  }
}
