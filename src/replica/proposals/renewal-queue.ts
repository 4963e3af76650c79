import type { Queued } from '../../collections/fair-queue.js'
import { FairScheduler, QUANTUM_MS } from '../../collections/fair-scheduler.js'
import { Fifo } from '../../collections/fifo.js'
import { COMMAND_BYTES } from '../command-traits/command-traits.js'

/** The user of all lanes whose items follow each other without a pause. A well-behaved session waits for the reply to a renewal. */
const REPEATING = 'repeating'

interface LaneGroup {
  readonly name: string
  bytes: number
}

interface Lane<T> {
  readonly id: number
  readonly group: LaneGroup
  readonly queued: Fifo<Queued<T>>
  bytes: number
}

/**
 * A bounded queue for renewals. Lanes take turns, one item at a time: a session needs no more. The groups of lanes are the users of a
 * `FairScheduler`, so that a renewal does not wait for one of each of thousands of other sessions.
 *
 * As in a `FairQueue`, a group may hold as much as is free, and a lane as much as its group has left.
 */
export class RenewalQueue<T> {
  readonly #bytesMax: number
  /** Those that have items. */
  readonly #groups = new Map<string, LaneGroup>()
  readonly #lanes = new Map<number, Lane<T>>()
  readonly #order = new FairScheduler<Lane<T>>()
  #bytes = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  get isEmpty(): boolean {
    return this.#order.isEmpty
  }

  /** Of all items in the queue. */
  get bytes(): number {
    return this.#bytes
  }

  /** Returns false, and does not add the item, if its lane or its group already has its share. A lane keeps its group while it has items. */
  push(groupName: string, id: number, item: T, bytes: number): boolean {
    const lane = this.#lanes.get(id) ?? this.#newLane(groupName, id)
    const { group } = lane
    if (lane.bytes + bytes > this.#bytesMax - this.#bytes - group.bytes) return false
    if (lane.bytes === 0) {
      this.#groups.set(group.name, group)
      this.#lanes.set(id, lane)
      this.#order.add(group.name, lane)
    }
    lane.queued.push({ item, bytes })
    this.#count(lane, bytes)
    return true
  }

  /** Removes and returns the next item with its bytes. */
  take(): Queued<T> | undefined {
    const lane = this.#order.take()
    if (lane === undefined) return undefined
    const queued = lane.queued.shift()!
    // All single renewals take the same time, and a batch takes longer.
    this.#order.charge(QUANTUM_MS * Math.max(1, queued.bytes / COMMAND_BYTES))
    this.#count(lane, -queued.bytes)
    if (lane.bytes > 0) this.#order.add(REPEATING, lane)
    else this.#lanes.delete(lane.id)
    if (lane.group.bytes === 0) this.#groups.delete(lane.group.name)
    return queued
  }

  #newLane(name: string, id: number): Lane<T> {
    return { id, group: this.#groups.get(name) ?? { name, bytes: 0 }, queued: new Fifo(), bytes: 0 }
  }

  #count(lane: Lane<T>, bytes: number): void {
    lane.bytes += bytes
    lane.group.bytes += bytes
    this.#bytes += bytes
  }
}
