import type { NodeId } from '../../../raft/index.js'
import type { Logger } from '../../platform/log/logger.js'
import { memberName } from '../../platform/member-id.js'

/** Half a minute of pings. Fewer may be due to a stall, or a snapshot. */
export const SLOW_IN_A_ROW = 12

/** How long a message takes to each connected peer and back. */
export class RoundTrips {
  readonly #slowMs: number
  readonly #logger: Logger
  readonly #slow = new Map<NodeId, number>()
  readonly #latestMs = new Map<NodeId, number>()

  /** What takes longer than `slowMs` endangers the leader, and is logged. */
  constructor(slowMs: number, logger: Logger) {
    this.#slowMs = slowMs
    this.#logger = logger
  }

  get latestMs(): ReadonlyMap<NodeId, number> {
    return this.#latestMs
  }

  record(peer: NodeId, tookMs: number): void {
    this.#latestMs.set(peer, tookMs)
    const slow = tookMs > this.#slowMs ? (this.#slow.get(peer) ?? 0) + 1 : 0
    this.#slow.set(peer, slow)
    if (slow < SLOW_IN_A_ROW) return
    this.#logger.warn(
      {
        reason: 'slow network',
        peer: memberName(peer),
        roundTripMs: Math.round(tookMs),
        maxMs: this.#slowMs,
      },
      'a message to this node and back takes so long that leaders may be replaced without need: raise timing.tickMs in the configuration of all nodes',
    )
  }

  forget(peer: NodeId): void {
    this.#latestMs.delete(peer)
    this.#slow.delete(peer)
  }
}
