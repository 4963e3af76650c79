import type { Timer } from '../../platform/clock.js'
import { Route } from '../connection/route.js'
import type { Ports, Problem, RenewalConfig, RouteNews } from '../ports.js'
import { Lease } from './lease.js'
import { SharedLosses } from './shared-losses.js'

const CALL_MS_MAX = 5_000

/**
 * Renews a session from a worker thread while the thread that owns the session is blocked. It tries one node
 * after another with unary calls, and sends nothing while the owner's timers fire on time.
 *
 * After `maxStallMs`, or at a maximum hold, it assumes that the owner hangs, and lets the session expire.
 */
export class BackgroundRenewer {
  readonly #ports: Pick<Ports, 'clock' | 'connector'>
  readonly #config: RenewalConfig
  readonly #onOver: (() => void) | undefined
  readonly #lease: Lease
  readonly #route: Route
  #triedMs = Number.NEGATIVE_INFINITY
  #triedAddress: string | undefined
  #timer: Timer

  /** @param onOver called when the lease has run out, but never from within the constructor */
  constructor(ports: Pick<Ports, 'clock' | 'connector'>, config: RenewalConfig, onOver?: () => void) {
    this.#ports = ports
    this.#config = config
    this.#onOver = onOver
    this.#lease = new Lease(0, config.ttlMs, config.lostMarginMs, config.memory)
    this.#route = new Route(config.addresses)
    this.learn(config)
    this.#timer = ports.clock.after(0, () => this.#check())
  }

  learn({ topology, cluster }: RouteNews): void {
    const foundingId = cluster?.foundingId
    this.#route.learn(
      foundingId === undefined ? topology : { ...topology, foundingId },
      '',
      cluster?.clusterId,
    )
  }

  stop(): void {
    this.#timer.cancel()
  }

  #check(): void {
    const { clock } = this.#ports
    const lease = this.#lease
    const nowMs = clock.nowMs()
    if (lease.state(nowMs) === 'lost') return this.#onOver?.()
    const blockedMs = nowMs - lease.ownerDueMs
    const isBusy = blockedMs >= lease.renewalTimeoutMs && blockedMs <= this.#config.maxStallMs
    if (isBusy && nowMs >= this.#dueMs && nowMs < lease.limitMs) void this.#renew(nowMs)
    const pauseMs = this.#dueMs > nowMs ? this.#dueMs - nowMs : lease.renewalTimeoutMs / 2
    this.#timer = clock.after(pauseMs, () => this.#check())
  }

  /**
   * When to send the next renewal: `renewalTimeoutMs` after the main thread's renewal was due, or after this
   * thread's last attempt.
   */
  get #dueMs(): number {
    return Math.max(this.#lease.renewAtMs, this.#triedMs) + this.#lease.renewalTimeoutMs
  }

  async #renew(nowMs: number): Promise<void> {
    this.#triedMs = nowMs
    const address = this.#route.next(this.#triedAddress)
    this.#route.trying(address)
    this.#triedAddress = address
    const timeoutMs = Math.min(CALL_MS_MAX, this.#config.ttlMs)
    try {
      const { notices } = await this.#ports.connector.call(
        address,
        'keepAlive',
        { session: this.#config.session },
        timeoutMs,
        this.#route.expectedAt(address),
      )
      this.#triedAddress = undefined
      this.#route.onReached(address)
      // Extend the lease only if the main thread will learn of every forced release. Otherwise let it run
      // out.
      if (new SharedLosses(this.#config.memory).publish(notices))
        this.#lease.onRenewed(nowMs, this.#ports.clock.nowMs())
    } catch (error) {
      // Even if the cluster has ended the session, the attempts go on until the lease runs out.
      this.#route.onFailed(address, error as Problem)
    }
  }
}
