/**
 * `context`: a function that finds its lock with `currentLock()`. `block`: code of which only the end is seen, such as an `await using` block.
 */
export type WorkKind = 'context' | 'block'

/** Owns the work of `once` whose key is lost. Its result can still be stored. */
export const LOST_KEYS: object = {}

interface OwnerState {
  readonly counts: Record<WorkKind, number>
  isAwaited: boolean
}

/**
 * The work that runs under the handles of one keeper, also under those that are lost. A shutdown waits for the work of an owner until that
 * work ends, or the owner is released. An owner that the program drops is forgotten, but stays awaited.
 */
export class RunningWork {
  #owners: WeakMap<object, OwnerState> | undefined
  #awaitedCount = 0
  #listeners: Set<(owner: object) => void> | undefined

  /** Returns the function that ends this work. */
  begin(owner: object, kind: WorkKind, isAwaited = true): () => void {
    this.#owners ??= new WeakMap()
    const state = this.#owners.get(owner) ?? { counts: { context: 0, block: 0 }, isAwaited: false }
    this.#owners.set(owner, state)
    const { counts } = state
    counts[kind]++
    if (isAwaited && !state.isAwaited) {
      state.isAwaited = true
      this.#awaitedCount++
    }
    return () => {
      counts[kind]--
      if (counts.context + counts.block === 0) this.release(owner)
      else this.#notify(owner)
    }
  }

  /** Its work may go on, but nothing waits for that any more. */
  release(owner: object): void {
    const state = this.#owners?.get(owner)
    if (state?.isAwaited) {
      state.isAwaited = false
      this.#awaitedCount--
    }
    this.#notify(owner)
  }

  runsUnder(owner: object, kind?: WorkKind): boolean {
    const counts = this.#owners?.get(owner)?.counts
    return counts !== undefined && (kind === undefined ? counts.context + counts.block : counts[kind]) > 0
  }

  isAwaited(owner: object): boolean {
    return this.#owners?.get(owner)?.isAwaited ?? false
  }

  /** Resolves when none of these owners is awaited. Returns undefined if none is now. */
  ended(owners: readonly object[]): Promise<void> | undefined {
    const left = new Set(owners.filter((owner) => this.isAwaited(owner)))
    return this.#until((owner) => {
      if (owner !== undefined && !this.isAwaited(owner)) left.delete(owner)
      return left.size === 0
    })
  }

  /** The same for all owners but these few. */
  endedExcept(owners: readonly object[]): Promise<void> | undefined {
    return this.#until(() => this.#awaitedCount === owners.filter((owner) => this.isAwaited(owner)).length)
  }

  /** Calls `listener` whenever some work ends, or an owner is released. Returns a function that removes it. */
  onEnd(listener: (owner: object) => void): () => void {
    this.#listeners ??= new Set()
    this.#listeners.add(listener)
    return () => this.#listeners?.delete(listener)
  }

  #until(isOver: (owner?: object) => boolean): Promise<void> | undefined {
    if (isOver()) return undefined
    return new Promise((resolve) => {
      const stopListening = this.onEnd((owner) => {
        if (!isOver(owner)) return
        stopListening()
        resolve()
      })
    })
  }

  #notify(owner: object): void {
    if (this.#listeners !== undefined) for (const listener of this.#listeners) listener(owner)
  }
}
