import type { LogIndex, ReadResult } from '../../raft/index.js'
import type { WorkQueue } from '../platform/work-queue.js'

export type ReadCallback = (confirmed: boolean) => void

/**
 * Tracks linearizable reads: first the leader confirms a read index, and then the state machine reaches it
 * (thesis §6.4). Thousands of reads may complete at once, so the callbacks are spread over turns of the event
 * loop.
 */
export class ConfirmedReads {
  readonly #workQueue: WorkQueue
  #newestId = 0
  readonly #unconfirmed = new Map<number, ReadCallback>()
  readonly #urgent = new Map<number, (index: LogIndex) => void>()
  /** The confirmed reads, in the order of confirmation, which is nearly that of their indexes. */
  #confirmed: { readonly index: LogIndex; readonly callback: ReadCallback }[] = []

  constructor(workQueue: WorkQueue) {
    this.#workQueue = workQueue
  }

  /** Registers a read, and returns the id for its request to Raft. */
  add(callback: ReadCallback): number {
    this.#unconfirmed.set(++this.#newestId, callback)
    return this.#newestId
  }

  /**
   * Like `add`, but the callback gets the read index as soon as Raft reports it, or 0 if the read is refused.
   */
  addUrgent(callback: (index: LogIndex) => void): number {
    this.#urgent.set(++this.#newestId, callback)
    return this.#newestId
  }

  resolve(replies: readonly ReadResult[], appliedIndex: LogIndex): void {
    const refused: ReadCallback[] = []
    for (const { id, index } of replies) {
      this.#urgent.get(id)?.(index ?? 0)
      this.#urgent.delete(id)
      const callback = this.#unconfirmed.get(id)
      if (callback === undefined) continue
      this.#unconfirmed.delete(id)
      if (index === undefined) refused.push(callback)
      else this.#confirmed.push({ index, callback })
    }
    if (refused.length > 0) this.#workQueue.addEach(this, refused, (callback) => callback(false))
    this.onApplied(appliedIndex)
  }

  onApplied(appliedIndex: LogIndex): void {
    let count = 0
    while (count < this.#confirmed.length && this.#confirmed[count]!.index <= appliedIndex) count++
    if (count === 0) return
    this.#workQueue.addEach(this, this.#confirmed.splice(0, count), ({ callback }) => callback(true))
  }

  refuseAll(): void {
    const callbacks = [...this.#unconfirmed.values(), ...this.#confirmed.map(({ callback }) => callback)]
    this.#unconfirmed.clear()
    this.#confirmed = []
    for (const callback of callbacks) callback(false)
  }
}
