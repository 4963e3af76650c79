/**
 * The kinds of work under a handle. The first two are called scoped work.
 *
 * - `context`: a function that finds its lock with `currentLock()`.
 * - `block`: code of which only the end is seen, such as an `await using` block.
 * - `handle`: whatever the program does until it releases the handle.
 */
export type WorkKind = 'context' | 'block' | 'handle'

/**
 * A placeholder owner in `RunningWork` for `once()` or scheduled work whose claim is lost. A shutdown waits
 * for that work, because its outcome can still be stored.
 */
export const LOST_KEYS: object = {}

type OwnerState = Record<WorkKind, number> & { isAwaited: boolean }

/**
 * Tracks running work by its owner, which is usually a handle. A shutdown waits for an owner until its work
 * ends or it is released, even if the owner is lost or garbage collected.
 */
export class RunningWork {
  /** The number of running `context` functions, even if their locks are released or lost. */
  functionCount = 0
  awaitedCount = 0
  #owners: WeakMap<object, OwnerState> | undefined
  #listeners: Set<(owner: object) => void> | undefined

  begin(owner: object, kind: WorkKind, isAwaited = true): () => void {
    this.#owners ??= new WeakMap()
    const state = this.#owners.get(owner) ?? { context: 0, block: 0, handle: 0, isAwaited: false }
    this.#owners.set(owner, state)
    state[kind]++
    if (kind === 'context') this.functionCount++
    if (isAwaited && !state.isAwaited) {
      state.isAwaited = true
      this.awaitedCount++
    }
    return () => {
      state[kind]--
      if (kind === 'context') this.functionCount--
      if (state.context + state.block + state.handle === 0) this.release(owner)
      else this.#notify(owner)
    }
  }

  /** Stops waiting for this owner, although its work may go on. */
  release(owner: object): void {
    const state = this.#owners?.get(owner)
    if (state?.isAwaited) {
      state.isAwaited = false
      this.awaitedCount--
    }
    this.#notify(owner)
  }

  /** True if work of this kind runs under the owner. By default, `context` and `block` work count. */
  runsUnder(owner: object, kind?: WorkKind): boolean {
    const state = this.#owners?.get(owner)
    return state !== undefined && (kind === undefined ? state.context + state.block : state[kind]) > 0
  }

  isAwaited(owner: object): boolean {
    return this.#owners?.get(owner)?.isAwaited ?? false
  }

  /** Resolves when all these owners have stopped running. Returns undefined if none is running. */
  ended(owners: readonly object[], isRunning = this.isAwaited.bind(this)): Promise<void> | undefined {
    const left = new Set(owners.filter(isRunning))
    return this.until((owner) => {
      if (owner !== undefined && !isRunning(owner)) left.delete(owner)
      return left.size === 0
    })
  }

  /**
   * Resolves when `isOver`, which is checked whenever work ends, returns true. Returns undefined if it
   * already does.
   */
  until(isOver: (owner?: object) => boolean): Promise<void> | undefined {
    if (isOver()) return undefined
    return new Promise((resolve) => {
      const listener = (owner: object): void => {
        if (!isOver(owner)) return
        this.#listeners?.delete(listener)
        resolve()
      }
      this.#listeners = (this.#listeners ?? new Set()).add(listener)
    })
  }

  #notify(owner: object): void {
    if (this.#listeners !== undefined) for (const listener of this.#listeners) listener(owner)
  }
}
