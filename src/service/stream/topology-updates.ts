import type { WorkQueue } from '../../platform/work-queue.js'
import type { Topology } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { topologyFrame } from './outgoing.js'

/** Sending the topology to one stream takes a few microseconds. */
export const TOPOLOGIES_PER_STEP = 256

interface TopologyReceiver {
  sendTopology(frame: Uint8Array): void
}

/**
 * Sends the newest topology to all streams, in steps. After a change, the round in progress continues with
 * the new topology, and another round follows. If rounds restarted instead, constant changes would starve the
 * last streams.
 */
export class TopologyUpdates {
  readonly #streams: Iterable<TopologyReceiver>
  readonly #queue: WorkQueue
  #frame: Uint8Array = new Uint8Array()
  #isRoundDue = false
  #isSending = false

  constructor(streams: Iterable<TopologyReceiver>, queue: WorkQueue) {
    this.#streams = streams
    this.#queue = queue
  }

  /**
   * Call this for every change, even if there are no streams. Unless a round is in progress, the first
   * streams get the topology at once. An unchanged topology is not sent, because a round over thousands of
   * streams delays their renewals.
   */
  send(topology: Topology): void {
    const frame = topologyFrame(topology)
    if (Buffer.compare(frame, this.#frame) === 0) return
    this.#frame = frame
    this.#isRoundDue = true
    if (this.#isSending) return
    const rounds = this.#rounds()
    if (this.#sendSome(rounds)) this.#queue.add(this, () => this.#sendSome(rounds))
  }

  *#rounds(): Iterator<TopologyReceiver> {
    while (this.#isRoundDue) {
      this.#isRoundDue = false
      yield* this.#streams
    }
  }

  #sendSome(rounds: Iterator<TopologyReceiver>): boolean {
    for (let k = 0; k < TOPOLOGIES_PER_STEP; k++) {
      const { done, value: stream } = rounds.next()
      this.#isSending = !done
      if (done) return false
      stream.sendTopology(this.#frame)
    }
    return true
  }
}
