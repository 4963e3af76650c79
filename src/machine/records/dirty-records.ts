/**
 * Tracks the records that have changed since the last checkpoint, so that the next one writes only those. A
 * checkpoint captures one moment, although it is written in slices: an object that is about to change before
 * it has been written is copied first.
 */
import { assert } from '../../../raft/assert.js'

export interface RecordChange {
  readonly key: string
  /** The fields as plain values, or undefined if the record is deleted. */
  readonly fields: readonly unknown[] | undefined
}

/** The state that `DirtyRecords` keeps in each tracked object. Other code only initializes it. */
export interface Bookkeeping {
  /** True if the object is in a checkpoint. */
  isRecorded: boolean
  /** True once the object has been removed from the machine. */
  isGone: boolean
  /** The object's place in the dirty list, while it has changes that no checkpoint has taken. */
  dirty: DirtyLink | undefined
}

export interface ChangeTracker<Thing> {
  /** Call this before changing an object, and right after creating one. */
  touch(thing: Thing): void
  /** Call this before removing an object, which must not change afterwards. */
  remove(thing: Thing): void
}

/** A node of a circular list. Unlike a Set, a list never blocks the event loop to rehash. */
export class DirtyLink<Thing = unknown> {
  previous: DirtyLink<Thing> = this
  next: DirtyLink<Thing> = this

  /**
   * @param item is the object or, once that is gone, only its deletion. The list head has none.
   * @param checkpoint is the number of the checkpoint that will contain the item
   */
  constructor(
    public item: Thing | RecordChange | undefined,
    readonly checkpoint: number,
  ) {}
}

export class DirtyRecords<Thing extends Bookkeeping> implements ChangeTracker<Thing> {
  readonly #changeOf: (thing: Thing) => RecordChange
  /**
   * The number of the next checkpoint. Links with a lower number are frozen: they belong to the checkpoint in
   * progress.
   */
  #checkpoint = 0
  /** The dirty list, in order of first change, so frozen objects come first. */
  readonly #head = new DirtyLink<Thing>(undefined, 0)
  #size = 0
  #frozen = 0
  /** The records that have been copied from frozen objects, and not taken yet. */
  readonly #written: RecordChange[] = []

  constructor(changeOf: (thing: Thing) => RecordChange) {
    this.#changeOf = changeOf
  }

  /** The number of objects that have changed since the last `freeze`. */
  get size(): number {
    return this.#size
  }

  /** The number of records that the checkpoint in progress has yet to take. */
  get untaken(): number {
    return this.#frozen + this.#written.length
  }

  /**
   * The number of untaken records that had to be copied because their objects changed. The copies take extra
   * memory until they are taken.
   */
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

  /** Begins a checkpoint, which will contain the current state of all dirty objects. */
  freeze(): void {
    assert(this.untaken === 0, 'one checkpoint at a time')
    this.#frozen = this.#size
    this.#size = 0
    this.#checkpoint++
  }

  /**
   * Takes up to `max` records of the checkpoint in progress, or none if it is complete. Each key appears
   * once, so the order does not matter.
   */
  take(max: number): readonly RecordChange[] {
    while (this.#written.length < max && this.#frozen > 0) this.#record(this.#head.next)
    // Take from the end, because taking from the front would shift up to a million elements.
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
  // Point the link at itself, or a dead link in V8's old generation would keep its former neighbours alive.
  link.previous = link
  link.next = link
}
