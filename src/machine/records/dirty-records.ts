/**
 * What has changed since the last checkpoint. A checkpoint is of one moment, though it is taken in slices: what is
 * about to change before its slice comes is written down first. Its cost is what changed, not what exists; what came
 * and went between two checkpoints costs nothing.
 */
import { assert } from '../../../raft/assert.js'

export interface RecordChange {
  readonly key: string
  /** Plain values. Undefined: the record is deleted. */
  readonly fields: readonly unknown[] | undefined
}

/** What the dirty records note on each thing, and nobody else writes. */
export interface Bookkeeping {
  /** A checkpoint has it. */
  isRecorded: boolean
  /** Nothing of it is left in the machine. */
  isGone: boolean
  /** Where it is noted, while the newest checkpoint does not have it as it is. */
  dirty: DirtyLink | undefined
}

/** For the owners of things that have records. */
export interface ChangeTracker<Thing> {
  /** To be called before a thing changes, or as soon as it is there. */
  touch(thing: Thing): void
  /** To be called before a thing goes; it never changes again. */
  remove(thing: Thing): void
}

/**
 * A place in a circular list. Unlike a Set, a list never blocks the event loop to rehash, and costs little when things come and go.
 */
export class DirtyLink<Thing = unknown> {
  previous: DirtyLink<Thing> = this
  next: DirtyLink<Thing> = this

  /**
   * `item`: the thing, or the deletion of one that is gone, which may have been large. The head of the list has neither.
   * `checkpoint`: the one that is to have it, numbered from 0.
   */
  constructor(
    public item: Thing | RecordChange | undefined,
    readonly checkpoint: number,
  ) {}
}

export class DirtyRecords<Thing extends Bookkeeping> implements ChangeTracker<Thing> {
  readonly #changeOf: (thing: Thing) => RecordChange
  /** The next to begin: what is noted for an earlier one is frozen. */
  #checkpoint = 0
  /** In the order of their first changes, so the frozen things come first. */
  readonly #head = new DirtyLink<Thing>(undefined, 0)
  #size = 0
  #frozen = 0
  /** Changed since they were frozen, or taken. */
  readonly #written: RecordChange[] = []

  /** `changeOf` makes the record of a thing as it is now. */
  constructor(changeOf: (thing: Thing) => RecordChange) {
    this.#changeOf = changeOf
  }

  /** Things that changed since the last freeze. */
  get size(): number {
    return this.#size
  }

  /** Changes of the frozen moment that are still to be taken. */
  get untaken(): number {
    return this.#frozen + this.#written.length
  }

  /** Of those, the ones of things that have changed since then: they are kept twice until they are taken. */
  get overtaken(): number {
    return this.#written.length
  }

  touch(thing: Thing): void {
    if (thing.dirty?.checkpoint === this.#checkpoint) return
    if (thing.dirty !== undefined) this.#record(thing.dirty as DirtyLink<Thing>)
    this.#append(thing)
  }

  remove(thing: Thing): void {
    this.touch(thing)
    thing.isGone = true
    const link = thing.dirty!
    thing.dirty = undefined
    if (thing.isRecorded) link.item = this.#changeOf(thing)
    else {
      unlink(link)
      this.#size--
    }
  }

  /** All that is dirty now belongs to the next checkpoint, as it is now. */
  freeze(): void {
    assert(this.untaken === 0, 'one checkpoint at a time')
    this.#frozen = this.#size
    this.#size = 0
    this.#checkpoint++
  }

  /** Up to `max` changes of the frozen moment; none: that was all. Each record has one, so their order doesn't matter. */
  take(max: number): readonly RecordChange[] {
    while (this.#written.length < max && this.#frozen > 0) this.#record(this.#head.next)
    // From the end: the others would be moved, and there may be a million.
    return this.#written.splice(-max)
  }

  #append(thing: Thing): void {
    const link = new DirtyLink(thing, this.#checkpoint)
    link.previous = this.#head.previous
    link.next = this.#head
    link.previous.next = link
    link.next.previous = link
    thing.dirty = link
    this.#size++
  }

  /** It is frozen. */
  #record(link: DirtyLink<Thing>): void {
    const item = link.item!
    unlink(link)
    this.#frozen--
    if (!('isGone' in item)) return void this.#written.push(item)
    this.#written.push(this.#changeOf(item))
    item.dirty = undefined
    item.isRecorded = true
  }
}

function unlink(link: DirtyLink): void {
  link.previous.next = link.next
  link.next.previous = link.previous
  // As garbage in the old generation, it would keep its neighbours alive, and they theirs.
  link.previous = link
  link.next = link
}
