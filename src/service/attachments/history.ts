import { hashOfKey } from '../../collections/linear-hash-map.js'
import type { NameChange } from '../../machine/names/name-change.js'
import { Listeners } from './listeners.js'

export const CHANGES_MAX = 8_192
/**
 * The most characters of claim data in the history; a permit number counts as four. No quota covers the
 * history, which updates of a single claim can fill.
 */
export const DATA_LENGTH_MAX = 8 * 1024 * 1024

/** The revisions of the first and the last change of a name in one log entry. */
export interface ChangedRevisions {
  readonly first: number
  readonly last: number
}

/**
 * The latest changes of all names, kept for watches. The history never has a gap: if the state machine skips
 * revisions, as after a snapshot, earlier changes are dropped.
 */
export class ChangeHistory {
  /**
   * Called whenever half of the history has been replaced, so that watchers of quiet names can be sent the
   * current revision.
   */
  onHalfReplaced: () => void = () => undefined
  readonly #ring = new Array<NameChange | undefined>(CHANGES_MAX)
  /**
   * The hash of each name in the ring, because comparing a long name with all the names would take 4 ms. Each
   * is hashed when added, because hashing all at once would take 60 ms.
   */
  readonly #hashes = new Int32Array(CHANGES_MAX)
  readonly #hashSeed: number
  readonly #watchers: Listeners<string, ChangedRevisions>
  #oldest = 1
  #newest = 0
  #dataLength = 0

  constructor(hashSeed: number) {
    this.#hashSeed = hashSeed
    this.#watchers = new Listeners(hashSeed)
  }

  /** Call this with the changes of each batch, in the order in which the state machine applied them. */
  onChanges(changes: readonly NameChange[]): void {
    if (changes.length === 0) return
    const before = this.#newest
    for (const change of changes) {
      if (change.revision !== this.#newest + 1) this.#restartAt(change.revision)
      this.#append(change)
    }
    if (this.#watchers.size > 0) this.#wakeWatchersOf(changes)
    if (half(before) !== half(this.#newest)) this.onHalfReplaced()
  }

  /** Whether the history has all changes after revision `from` up to `to`. */
  covers(from: number, to: number): boolean {
    return from === to || (to === this.#newest && from >= this.#oldest - 1)
  }

  /** The changes of `name` from `revision` on, in order, as far as the history has them. */
  *of(name: string, revision: number): Generator<NameChange, void> {
    const hash = hashOfKey(this.#hashSeed, name)
    for (let at = Math.max(revision, this.#oldest); at <= this.#newest; at++) {
      const index = at % CHANGES_MAX
      const change = this.#ring[index]!
      if (this.#hashes[index] === hash && change.name === name) yield change
    }
  }

  /** Calls `wake` when the name has changed. Returns a function that ends the watch. */
  watch(name: string, wake: (changed: ChangedRevisions) => void): () => void {
    return this.#watchers.add(name, wake)
  }

  /** Notifies once per name, because a name may have thousands of changes and as many watchers. */
  #wakeWatchersOf(changes: readonly NameChange[]): void {
    const byName = new Map<string, ChangedRevisions>()
    for (const { name, revision } of changes)
      if (this.#watchers.has(name))
        byName.set(name, { first: byName.get(name)?.first ?? revision, last: revision })
    for (const [name, changed] of byName) this.#watchers.notify(name, changed)
  }

  #append(change: NameChange): void {
    this.#dataLength += dataLengthOf(change)
    this.#newest = change.revision
    const isFull = this.#newest - this.#oldest === CHANGES_MAX
    if (isFull) this.#dropOldest()
    this.#ring[change.revision % CHANGES_MAX] = change
    this.#hashes[change.revision % CHANGES_MAX] = hashOfKey(this.#hashSeed, change.name)
    while (this.#dataLength > DATA_LENGTH_MAX) this.#dropOldest()
  }

  #dropOldest(): void {
    const index = this.#oldest++ % CHANGES_MAX
    this.#dataLength -= dataLengthOf(this.#ring[index]!)
    this.#ring[index] = undefined
  }

  #restartAt(next: number): void {
    this.#ring.fill(undefined)
    this.#dataLength = 0
    this.#oldest = next
    this.#newest = next - 1
  }
}

function dataLengthOf({ claim }: NameChange): number {
  return claim.data.length + 4 * claim.permitNumbers.length
}

function half(revision: number): number {
  return Math.floor((2 * revision) / CHANGES_MAX)
}
