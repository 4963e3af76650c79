/**
 * A binary min-heap of deadlines. Each deadline knows its index in the heap, so it can be moved or removed in
 * O(log n).
 */
import { assert } from '../../raft/assert.js'

/** Deadlines with the same time are ordered alphabetically by kind. */
export type DeadlineKind = 'cooldown' | 'session' | 'storedResult' | 'suspension' | 'wait'

export interface Deadline {
  /** Cluster time in ms. Written only by `Deadlines`. */
  at: number
  readonly kind: DeadlineKind
  /** The id of the session, the waiting claim or the name attribute. */
  readonly id: number
  /** The position in the heap, or -1 outside of any heap. Written only by `Deadlines`. */
  index: number
}

export class Deadlines {
  readonly #heap: Deadline[] = []

  get size(): number {
    return this.#heap.length
  }

  first(): Deadline | undefined {
    return this.#heap[0]
  }

  isDue(at: number): boolean {
    return this.#heap.length > 0 && this.#heap[0]!.at <= at
  }

  has(deadline: Deadline): boolean {
    return this.#heap[deadline.index] === deadline
  }

  add(kind: DeadlineKind, id: number, at: number): Deadline {
    return this.put({ at, kind, id, index: -1 })
  }

  /** Adds a deadline that is in no heap. */
  put(deadline: Deadline): Deadline {
    deadline.index = this.#heap.length
    this.#heap.push(deadline)
    this.#rise(deadline)
    return deadline
  }

  move(deadline: Deadline, at: number): void {
    assert(this.has(deadline), 'only a deadline in the heap is moved', deadline)
    deadline.at = at
    this.#reorder(deadline)
  }

  remove(deadline: Deadline): void {
    assert(this.has(deadline), 'only a deadline in the heap is removed', deadline)
    const last = this.#heap.pop()!
    if (last !== deadline) {
      this.#put(last, deadline.index)
      this.#reorder(last)
    }
    deadline.index = -1
  }

  #reorder(deadline: Deadline): void {
    this.#rise(deadline)
    this.#sink(deadline)
  }

  #rise(deadline: Deadline): void {
    let index = deadline.index
    while (index > 0) {
      const parent = this.#heap[(index - 1) >> 1]!
      if (isBefore(parent, deadline)) break
      this.#put(parent, index)
      index = (index - 1) >> 1
    }
    this.#put(deadline, index)
  }

  #sink(deadline: Deadline): void {
    let index = deadline.index
    for (let child = this.#sooner(index); child !== undefined; child = this.#sooner(index)) {
      if (isBefore(deadline, child)) break
      const free = child.index
      this.#put(child, index)
      index = free
    }
    this.#put(deadline, index)
  }

  #sooner(index: number): Deadline | undefined {
    const left = this.#heap[2 * index + 1]
    const right = this.#heap[2 * index + 2]
    return left !== undefined && right !== undefined && isBefore(right, left) ? right : left
  }

  #put(deadline: Deadline, index: number): void {
    this.#heap[index] = deadline
    deadline.index = index
  }
}

/**
 * Orders deadlines by time, kind and id. The order is total, so it never depends on the shape of the heap.
 */
export function isBefore(a: Deadline, b: Deadline): boolean {
  if (a.at !== b.at) return a.at < b.at
  if (a.kind !== b.kind) return a.kind < b.kind
  return a.id < b.id
}
