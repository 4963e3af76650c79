import type { NodeId } from '../../../raft/index.js'
import type { Logger } from '../../platform/log/logger.js'
import { memberName } from '../../platform/member-id.js'

/**
 * A warning is logged after this many slow pings in a row (half a minute). Fewer may be due to a stall or a
 * snapshot.
 */
export const SLOW_IN_A_ROW = 12

export class RoundTrips {
  readonly #slowMs: number
  readonly #logger: Logger
  readonly #slow = new Map<NodeId, number>()
  readonly #latestMs = new Map<NodeId, number>()

  /** Repeated round trips above `slowMs` are logged, because they can cause needless elections. */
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
