import { FairQueue, QUANTUM_BYTES } from '../../collections/fair-queue.js'
import { NODE_LIMITS } from '../../protocol/node-limits.js'

/** With this weight, each flow of the `FairQueue` begins one call in a round. */
const CALL_WEIGHT = QUANTUM_BYTES

/**
 * Begins only a few gRPC calls in each turn of the event loop, and lets connections take turns. HTTP/2 can't be paused,
 * and thousands of calls at once would keep the gateway from the renewals of all protocols for seconds.
 */
export class CallPacer {
  readonly #waiting: FairQueue<() => void>
  #begun = 0

  /** Calls beyond `waitingMax` begin at once: they take memory until they are served or refused. */
  constructor(waitingMax: number) {
    this.#waiting = new FairQueue(waitingMax * CALL_WEIGHT)
  }

  /** Each method of a connection is a flow of its own, so that a renewal does not wait behind the acquires of its client. */
  add(connection: string, method: string, begin: () => void): void {
    if (
      this.#begun < NODE_LIMITS.grpcCallsPerTurn ||
      !this.#waiting.push(connection + method, begin, CALL_WEIGHT)
    )
      this.#begin(begin)
  }

  #begin(begin: () => void): void {
    if (this.#begun++ === 0) setImmediate(this.#nextTurn)
    begin()
  }

  readonly #nextTurn = (): void => {
    this.#begun = 0
    while (this.#begun < NODE_LIMITS.grpcCallsPerTurn && !this.#waiting.isEmpty)
      this.#begin(this.#waiting.take()!.item)
  }
}
