import type { Queued } from '../../collections/fair-queue.js'
import { FairScheduler, QUANTUM_MS } from '../../collections/fair-scheduler.js'
import { Fifo } from '../../collections/fifo.js'
import { COMMAND_BYTES } from '../command-traits/command-traits.js'

/**
 * Lanes with more than one queued item are rescheduled under this shared user name, so that they do not delay
 * their group. A well-behaved session has one renewal at a time.
 */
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
 * A bounded queue for renewals. Each session has a lane, and lanes take turns, one item at a time. A
 * `FairScheduler` treats each group of lanes as one user, so that a renewal does not wait behind thousands of
 * sessions of another group.
 *
 * As in a `FairQueue`, a group may use at most as much space as remains free, and a lane at most what remains
 * of its group's share.
 */
export class RenewalQueue<T> {
  readonly #bytesMax: number
  /** The groups that have items, by name. */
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

  get bytes(): number {
    return this.#bytes
  }

  /**
   * Returns false, and does not add the item, if its lane or its group is full. A lane keeps its group while
   * it has items.
   */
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

  take(): Queued<T> | undefined {
    const lane = this.#order.take()
    if (lane === undefined) return undefined
    const queued = lane.queued.shift()!
    // Charge one quantum for a single renewal, and more for a batch of renewals.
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
