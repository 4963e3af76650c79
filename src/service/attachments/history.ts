import { hashOfKey } from '../../collections/linear-hash-map.js'
import type { NameChange } from '../../machine/names/name-change.js'
import { Listeners } from './listeners.js'

/** Changes that a node remembers for those who watch. */
export const CHANGES_MAX = 8_192
/** Characters of data in those changes, and four for each permit number. No quota counts them, and a single claim that is updated can fill the history. */
export const DATA_LENGTH_MAX = 8 * 1024 * 1024

/** The revisions of the first and the last change of a name in one log entry. */
export interface ChangedRevisions {
  readonly first: number
  readonly last: number
}

/**
 * The latest changes of all names that this node has applied, for watches. There is never a gap: if the state machine
 * skips changes, because it starts from a checkpoint or installs a peer's snapshot, earlier changes are dropped.
 */
export class ChangeHistory {
  /** Called each time that half of the history has been replaced: watchers of quiet names should report their progress. */
  onHalfReplaced: () => void = () => undefined
  /** A change is at its revision modulo the size of the ring. */
  readonly #ring = new Array<NameChange | undefined>(CHANGES_MAX)
  /**
   * Of the names in the ring. To compare a long name with all of them would take 4 ms, and to hash them all at once 60 ms. So each is
   * hashed when it is added, where the budget of its log entry counts its length.
   */
  readonly #hashes = new Int32Array(CHANGES_MAX)
  readonly #hashSeed: number
  readonly #watchers: Listeners<string, ChangedRevisions>
  #oldest = 1
  #newest = 0
  /** Characters of data in all changes of the ring. */
  #dataLength = 0

  /** `hashSeed`: see `LinearHashMap`. */
  constructor(hashSeed: number) {
    this.#hashSeed = hashSeed
    this.#watchers = new Listeners(hashSeed)
  }

  /** To be called with the changes of each batch, in the order in which the state machine applied them. */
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

  /** Once for each name: it may have thousands of changes, and as many watchers. */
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

/** The number of half rings up to a revision. It changes each time that half of the ring has been filled. */
function half(revision: number): number {
  return Math.floor((2 * revision) / CHANGES_MAX)
}
