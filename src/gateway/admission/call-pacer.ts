import { FairQueue, QUANTUM_BYTES } from '../../collections/fair-queue.js'
import { NODE_LIMITS } from '../../protocol/node-limits.js'

/** Calls that wait for the pacer in one line. */
export interface PacedFlow {
  readonly id: string
  readonly protocol: keyof typeof NODE_LIMITS.callsPerTurn
}

/** The weight of the calls in one turn. A flow begins one gRPC call in a round of the `FairQueue`, or several cheaper ones. */
const TURN_WEIGHT = NODE_LIMITS.callsPerTurn.grpc * QUANTUM_BYTES

/**
 * Keeps the turns of the event loop short: it begins only a few calls in each, and gives all flows an equal share. A renewal
 * needs up to four turns, and Node.js accepts one connection in each. All protocols must share one pacer, because one that
 * is not paced makes the turns long, and so starves those that are.
 */
export class CallPacer {
  readonly #waiting: FairQueue<() => void>
  #begunWeight = 0

  /** Beyond the weight of `waitingMax` gRPC calls, calls begin at once: they take memory until they are served or refused. */
  constructor(waitingMax: number) {
    this.#waiting = new FairQueue(waitingMax * QUANTUM_BYTES)
  }

  /** Returns true if this turn has room for the call, which the caller then begins. Otherwise it must `wait`. */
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
