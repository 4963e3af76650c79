import { FairQueue, QUANTUM_BYTES } from '../../collections/fair-queue.js'
import { NODE_LIMITS } from '../../protocol/node-limits.js'

/** A group of calls that share one queue in the pacer. */
export interface PacedFlow {
  readonly id: string
  readonly protocol: keyof typeof NODE_LIMITS.callsPerTurn
}

/**
 * The total weight of the calls in one event loop turn. A gRPC call weighs one `FairQueue` quantum, and other
 * calls less.
 */
const TURN_WEIGHT = NODE_LIMITS.callsPerTurn.grpc * QUANTUM_BYTES

/**
 * Keeps event loop turns short by starting only a few calls in each, shared equally among flows. This matters
 * because a renewal needs up to four turns, and Node.js accepts one connection per turn. All protocols must
 * share one pacer, or an unpaced one would starve the rest.
 */
export class CallPacer {
  readonly #waiting: FairQueue<() => void>
  #begunWeight = 0

  /**
   * Once the equivalent of `waitingMax` gRPC calls is waiting, further calls start at once, because waiting
   * calls use memory.
   */
  constructor(waitingMax: number) {
    this.#waiting = new FairQueue(waitingMax * QUANTUM_BYTES)
  }

  /** Returns true if the call may begin in this event loop turn. If not, the caller must `wait`. */
  admits(flow: PacedFlow, calls = 1): boolean {
    if (this.#begunWeight >= TURN_WEIGHT) return false
    this.#count(calls * weightOf(flow))
    return true
  }

  wait(flow: PacedFlow, begin: () => void, calls = 1): void {
    if (!this.#waiting.push(flow.id, begin, calls * weightOf(flow))) begin()
  }

  #count(weight: number): void {
    if (this.#begunWeight === 0) setImmediate(this.#nextTurn)
    this.#begunWeight += weight
  }

  readonly #nextTurn = (): void => {
    this.#begunWeight = 0
    while (this.#begunWeight < TURN_WEIGHT && !this.#waiting.isEmpty) {
      const { item: begin, bytes: weight } = this.#waiting.take()!
      this.#count(weight)
      begin()
    }
  }
}

function weightOf({ protocol }: PacedFlow): number {
  return Math.ceil(TURN_WEIGHT / NODE_LIMITS.callsPerTurn[protocol])
}
