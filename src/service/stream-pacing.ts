import type { SessionId } from '../machine/commands/command.js'
import type { Timer } from '../platform/clock.js'
import { queuedTimer } from './queued-timer.js'
import type { ServiceContext } from './service-context.js'

/** Clients renew a session when a third of its TTL has passed. With only this part left, the renewal is overdue. */
const PART_LEFT = 1 / 2
/** The shortest time between two checks, as a part of the TTL. Without a leader, the cluster time stands still and the check repeats. */
const PART_BETWEEN_CHECKS = 1 / 16

/**
 * Makes the requests of one stream wait while its session has its share of the commands that wait for the log. Their frames then fill
 * the buffer of the stream, and a renewal behind them can't be read. So if one is overdue, they are refused instead.
 */
export class StreamPacing {
  readonly #context: ServiceContext
  readonly #connection: unknown
  readonly #onOverdue: () => void
  #timer: Timer | undefined
  /** Whether further frames of the stream are read. */
  isReading = true

  /** `onOverdue` is called when requests that had to wait may have to be refused. */
  constructor(context: ServiceContext, connection: unknown, onOverdue: () => void) {
    this.#context = context
    this.#connection = connection
    this.#onOverdue = onOverdue
  }

  /** If true, ask again after the next reply, frame or call of `onOverdue`. */
  mustWait(id: SessionId): boolean {
    if (!this.#context.proposals.isBacklogged(id) || this.mustRefuse(id)) return false
    if (!this.isReading) this.#checkLater(id)
    return true
  }

  mustRefuse(id: SessionId): boolean {
    return !this.isReading && this.#untilOverdueMs(id) <= 0 && this.#context.proposals.isBacklogged(id)
  }

  stop(): void {
    this.#timer?.cancel()
  }

  #checkLater(id: SessionId): void {
    const session = this.#context.replica.machine.sessions.get(id)
    if (session === undefined || this.#timer !== undefined) return
    const delayMs = Math.max(this.#untilOverdueMs(id), session.ttlMs * PART_BETWEEN_CHECKS)
    this.#timer = queuedTimer(this.#context, this.#connection, delayMs, () => {
      this.#timer = undefined
      this.#onOverdue()
    })
  }

  #untilOverdueMs(id: SessionId): number {
    const { replica } = this.#context
    const session = replica.machine.sessions.get(id)
    return session === undefined ? 0 : session.expiry.at - session.ttlMs * PART_LEFT - replica.clusterNow()
  }
}
