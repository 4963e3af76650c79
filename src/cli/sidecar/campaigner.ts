import { setTimeout } from 'node:timers/promises'
import { type Keeper, type Leadership, LockkeeperError } from '../../client/index.js'
import type { HeldLeadership } from '../../client/primitives/elections/leadership.js'
import { isOutage } from '../../client/primitives/repeat.js'
import { Cadence } from '../../client/time/cadence.js'
import { systemClock } from '../../platform/clock.js'
import { messageOf } from '../../platform/error-message.js'
import { unconfirmedText } from '../jobs/wrapper/held-command.js'
import { printInBackground } from '../printing/background.js'
import { acquire } from '../sessions/acquire.js'
import { type CliSession, openKeeper, quietnessOf, type SessionRequest } from '../sessions/session.js'
import type { ElectFlags } from './options.js'

/** The pause before retrying after an outage. It is short, because the failed attempt already took time. */
const OUTAGE_PAUSE_MS = 250
const REFUSAL_PAUSE_MS = 5_000
/**
 * The longest pause before retrying a denied watch. Retries back off, because each denial is written to the
 * audit log.
 */
const DENIED_PAUSE_MS_MAX = 30_000
const REPORT_BASE_MS = 5_000
/** If the cluster's first reply is one of these errors, the command line is wrong. */
const MISTAKES: readonly string[] = ['INVALID', 'CONFLICT', 'UNAUTHENTICATED', 'PERMISSION_DENIED']

export interface ElectRequest extends ElectFlags, SessionRequest {
  readonly name: string
  readonly value: string
  readonly label: string
}

/** Campaigns and observes the election for the sidecar. It connects on first use. */
export class Campaigner {
  readonly #request: ElectRequest
  readonly #closed = new AbortController()
  readonly #waitsUntilMs: number
  #keeper: Promise<Keeper> | undefined
  #hasStood = false
  #isReleased = Promise.resolve(true)
  #observed: { readonly token: number; readonly value: string } | undefined
  #ownToken = 0

  constructor(request: ElectRequest) {
    this.#request = request
    this.#waitsUntilMs = systemClock.nowMs() + (request.wait ?? Infinity)
  }

  /** The value of the leader, if that is another candidate and `observe` has seen it. */
  get otherLeader(): string | undefined {
    return (this.#observed?.token ?? 0) > this.#ownToken ? this.#observed?.value : undefined
  }

  /** The time that is left of `--wait`. */
  get waitMs(): number {
    return Math.max(0, Math.round(this.#waitsUntilMs - systemClock.nowMs()))
  }

  /** Rejects when `signal` is aborted, or the campaign has failed permanently. */
  async campaign(signal: AbortSignal): Promise<Leadership> {
    const reports = new Cadence(REPORT_BASE_MS)
    for (;;) {
      try {
        const leadership = await this.#campaignOnce(signal)
        this.#ownToken = leadership.token
        // Check that we still lead, because this process may have been frozen since the grant.
        leadership.assertHeld()
        return leadership
      } catch (error) {
        if (signal.aborted || !this.#survives(error)) throw error
        if (reports.isDue(systemClock.nowMs()))
          printInBackground(`the campaign for "${this.#request.name}" keeps failing: ${messageOf(error)}`)
        await setTimeout(isOutage(error) ? OUTAGE_PAUSE_MS : REFUSAL_PAUSE_MS, undefined, { signal })
      }
    }
  }

  /** Starts the release in the background. Only `close` waits for it, at most until the session is lost. */
  release(leadership: Leadership, cooldownMs: number): void {
    this.#isReleased = (leadership as HeldLeadership).releaseLeaving(cooldownMs)
  }

  /** Follows the leader until `close`. */
  async observe(): Promise<void> {
    let denials = 0
    while (!this.#closed.signal.aborted) {
      const outage = new AbortController()
      try {
        const election = (await this.#connected()).election(this.#request.name)
        for await (const { leader } of election.observe({
          signal: outage.signal,
          onOutage: () => outage.abort(),
        })) {
          this.#observed = leader
          denials = 0
        }
      } catch (error) {
        this.#observed = undefined
        if (error instanceof LockkeeperError && error.code === 'PERMISSION_DENIED') {
          if (denials++ === 0) printInBackground(`/leader cannot name other leaders: ${error.message}`)
          await setTimeout(Math.min(denials * REFUSAL_PAUSE_MS, DENIED_PAUSE_MS_MAX))
        } else await setTimeout(outage.signal.aborted || isOutage(error) ? OUTAGE_PAUSE_MS : REFUSAL_PAUSE_MS)
      }
    }
  }

  async close(): Promise<void> {
    this.#closed.abort()
    await this.#keeper?.then(
      (keeper) => keeper.close(),
      () => undefined,
    )
    const { name, ttl, lockDelay } = this.#request
    if (!(await this.#isReleased)) printInBackground(unconfirmedText([name], ttl + lockDelay))
  }

  async #campaignOnce(signal: AbortSignal): Promise<Leadership> {
    const { name, value, label, priority, lockDelay: lockDelayMs, wait } = this.#request
    const keeper = await this.#connected()
    const waiting = wait === undefined ? { signal } : { signal, waitMs: this.waitMs }
    const election = keeper.election(name)
    const options = { ...waiting, label, priority, lockDelayMs }
    if (this.#request.forever && !this.#hasStood) {
      // First try without waiting, to learn whether the cluster accepts the claim. A queued claim gets no
      // reply.
      const leadership = await election.campaign(value, { ...options, ifAvailable: true })
      this.#hasStood = true
      if (leadership !== null) return leadership
    }
    const campaign = (rest: CliSession['waiting']): Promise<Leadership> =>
      election.campaign(value, { ...options, ...rest, ifAvailable: false })
    if (this.#request.forever) return await campaign(waiting)
    return await acquire({ keeper, waiting, ...quietnessOf(this.#request) }, [name], campaign)
  }

  #survives(error: unknown): boolean {
    if (!this.#request.forever) return false
    if (!(error instanceof LockkeeperError)) return this.#hasStood
    if (error.code === 'SESSION_LOST') this.#hasStood = true
    return this.#hasStood || !MISTAKES.includes(error.code)
  }

  #connected(): Promise<Keeper> {
    this.#keeper ??= openKeeper(this.#request, this.#closed.signal).catch((error: unknown) => {
      this.#keeper = undefined
      throw error
    })
    return this.#keeper
  }
}
