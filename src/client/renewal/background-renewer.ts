import type { Timer } from '../../platform/clock.js'
import { RefusedError, UnreachableError } from '../errors.js'
import type { Ports } from '../ports.js'
import { isSessionOver } from '../session/refusals.js'
import { Route } from '../session/route.js'
import { Lease } from './lease.js'
import type { Heartbeat, RenewalConfig } from './renewal-config.js'

/** A response is not awaited for longer: other nodes have been tried by then. */
const CALL_MS_MAX = 5_000

/**
 * Renews a session from another thread while the owner's event loop is blocked: when the owner is late with a renewal, by unary calls to one
 * node after the other until one answers. If the owner renews in time, it does so only once, at the beginning, and is ready when that
 * was answered.
 *
 * It is for an owner that is busy, not for one that hangs: when the last heartbeat is too old, it lets the session expire.
 */
export class BackgroundRenewer {
  readonly #clock: Ports['clock']
  readonly #connector: Ports['connector']
  readonly #config: RenewalConfig
  readonly #onReady: () => void
  readonly #lease: Lease
  readonly #route: Route
  /** When the owner's event loop last turned. */
  #heartbeatMs: number
  #triedMs = Number.NEGATIVE_INFINITY
  /** The node that was tried last and has not renewed the session. */
  #triedAddress: string | undefined
  #isReady = false
  #timer: Timer | undefined

  constructor(
    { clock, connector }: Pick<Ports, 'clock' | 'connector'>,
    config: RenewalConfig,
    onReady: () => void,
  ) {
    this.#clock = clock
    this.#connector = connector
    this.#config = config
    this.#onReady = onReady
    this.#lease = new Lease(config.sentMs, config.ttlMs, config.lostMarginMs, config.memory)
    this.#route = new Route(config.addresses)
    this.#heartbeatMs = config.sentMs
    this.#check()
  }

  heartbeat({ sentMs, topology, cluster }: Heartbeat): void {
    this.#heartbeatMs = sentMs
    const foundingId = cluster?.foundingId
    this.#route.learn(
      foundingId === undefined ? topology : { ...topology, foundingId },
      '',
      cluster?.clusterId,
    )
  }

  stop(): void {
    this.#timer?.cancel()
  }

  #check(): void {
    const nowMs = this.#clock.nowMs()
    if (this.#lease.state(nowMs) === 'lost') return
    const isHanging = nowMs - this.#heartbeatMs > this.#config.maxStallMs
    if (nowMs >= this.#dueMs && !isHanging) void this.#renew(nowMs)
    const pauseMs = isHanging ? this.#lease.renewalTimeoutMs : this.#dueMs - nowMs
    this.#timer = this.#clock.after(pauseMs, () => this.#check())
  }

  /** After the owner's own renewal would have been answered; then another node each time that none has answered. */
  get #dueMs(): number {
    const lateMs = this.#isReady ? this.#lease.renewAtMs : Number.NEGATIVE_INFINITY
    return Math.max(lateMs, this.#triedMs) + this.#lease.renewalTimeoutMs
  }

  async #renew(nowMs: number): Promise<void> {
    this.#triedMs = nowMs
    const address = this.#route.next(this.#triedAddress)
    this.#route.trying(address)
    this.#triedAddress = address
    const timeoutMs = Math.min(CALL_MS_MAX, this.#config.ttlMs)
    try {
      await this.#connector.call(
        address,
        'keepAlive',
        { session: this.#config.session },
        timeoutMs,
        this.#route.expectedAt(address),
      )
      this.#triedAddress = undefined
      this.#route.onReached(address)
      this.#lease.onRenewed(nowMs, this.#clock.nowMs())
      if (!this.#isReady) this.#onReady()
      this.#isReady = true
    } catch (error) {
      // Any other error is a mistake of ours. It ends the thread, and its owner reports it.
      if (!(error instanceof RefusedError || error instanceof UnreachableError)) throw error
      this.#route.onFailed(address, error)
      // At a learned address, a cluster that denies its status may have answered. The lease ends the attempts there.
      const isOwnCluster = this.#route.expectedAt(address) === undefined
      if (error instanceof RefusedError && isSessionOver(error) && isOwnCluster) this.stop()
    }
  }
}
