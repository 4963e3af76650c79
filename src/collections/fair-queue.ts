import { Fifo } from './fifo.js'

/** The bytes that a flow may dequeue in each round of a `FairQueue`. */
export const QUANTUM_BYTES = 4 * 1024

export interface Queued<T> {
  readonly item: T
  readonly bytes: number
}

interface Flow<T> {
  readonly id: unknown
  readonly queued: Fifo<Queued<T>>
  bytes: number
  /** The bytes that the flow may still take in its current or next turn. Always positive. */
  deficit: number
}

/**
 * A bounded queue that many flows share. The items of one flow keep their order. Flows take turns by bytes
 * (deficit round robin, Shreedhar and Varghese 1996), so a small flow does not wait for the backlog of
 * another.
 *
 * A flow may hold as many bytes as remain free (dynamic thresholds, Choudhury and Hahne 1998). So one flow
 * gets about half of the queue at most, and small flows are refused last.
 */
export class FairQueue<T> {
  readonly #bytesMax: number
  /** The flows that have items. */
  readonly #flows = new Map<unknown, Flow<T>>()
  /**
   * The flows that have a turn in each round, in order. After a large item, a flow skips rounds without being
   * visited.
   */
  readonly #byRound = new Map<number, Fifo<Flow<T>>>()
  #round = 0
  #bytes = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  get isEmpty(): boolean {
    return this.#bytes === 0
  }

  get bytes(): number {
    return this.#bytes
  }

  /**
   * Returns false, and does not add the item, if the flow would exceed its share. `bytes` must be a positive
   * integer.
   */
  push(id: unknown, item: T, bytes: number): boolean {
    let flow = this.#flows.get(id)
    if ((flow?.bytes ?? 0) + bytes > this.#bytesMax - this.#bytes) return false
    if (flow === undefined) {
      flow = { id, queued: new Fifo(), bytes: 0, deficit: QUANTUM_BYTES }
      this.#flows.set(id, flow)
      this.#schedule(flow, 1)
    }
    flow.queued.push({ item, bytes })
    flow.bytes += bytes
    this.#bytes += bytes
    return true
  }

  take(): Queued<T> | undefined {
    if (this.isEmpty) return undefined
    const turns = this.#nextTurns()
    const flow = turns.first!
    const queued = flow.queued.shift()!
    this.#bytes -= queued.bytes
    flow.bytes -= queued.bytes
    flow.deficit -= queued.bytes
    if (flow.bytes === 0) this.#flows.delete(turns.shift()!.id)
    else if (flow.deficit <= 0) {
      const rounds = 1 + Math.floor(-flow.deficit / QUANTUM_BYTES)
      flow.deficit += rounds * QUANTUM_BYTES
      this.#schedule(turns.shift()!, rounds)
    }
    return queued
  }

  clear(): void {
    this.#flows.clear()
    this.#byRound.clear()
    this.#bytes = 0
  }

  /** Puts the flow last in the round that is `rounds` ahead. */
  #schedule(flow: Flow<T>, rounds: number): void {
    const turns = this.#byRound.get(this.#round + rounds) ?? new Fifo()
    turns.push(flow)
    this.#byRound.set(this.#round + rounds, turns)
  }

  /** Advances to the first round in which a flow has a turn. The queue must not be empty. */
  #nextTurns(): Fifo<Flow<T>> {
    for (;;) {
      const turns = this.#byRound.get(this.#round)
      if (turns?.first !== undefined) return turns
      this.#byRound.delete(this.#round++)
    }
  }
}
