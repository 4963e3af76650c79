/**
 * `context`: a function that finds its lock with `currentLock()`. `block`: code of which only the end is seen, such as an `await using` block.
 * These two are scoped work. `handle`: whatever the program does until it releases the handle.
 */
export type WorkKind = 'context' | 'block' | 'handle'

/** Owns the work of `once` or of a schedule whose claim is lost. Its outcome can still be stored. */
export const LOST_KEYS: object = {}

type OwnerState = Record<WorkKind, number> & { isAwaited: boolean }

/**
 * The work that runs under the handles of one keeper, also under those that are lost. A shutdown waits for the work of an owner until that
 * work ends, or the owner is released. An owner that the program drops is forgotten, but stays awaited.
 */
export class RunningWork {
  /** It includes the functions whose locks are released or lost. */
  functionCount = 0
  awaitedCount = 0
  #owners: WeakMap<object, OwnerState> | undefined
  #listeners: Set<(owner: object) => void> | undefined

  /** Returns the function that ends this work. */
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

  /** Its work may go on, but nothing waits for that any more. */
  release(owner: object): void {
    const state = this.#owners?.get(owner)
    if (state?.isAwaited) {
      state.isAwaited = false
      this.awaitedCount--
    }
    this.#notify(owner)
  }

  /** Without a kind, it asks for scoped work. */
  runsUnder(owner: object, kind?: WorkKind): boolean {
    const state = this.#owners?.get(owner)
    return state !== undefined && (kind === undefined ? state.context + state.block : state[kind]) > 0
  }

  isAwaited(owner: object): boolean {
    return this.#owners?.get(owner)?.isAwaited ?? false
  }

  /** Resolves when each of these owners has stopped running. Returns undefined if none runs now. */
  ended(owners: readonly object[], isRunning = this.isAwaited.bind(this)): Promise<void> | undefined {
    const left = new Set(owners.filter(isRunning))
    return this.until((owner) => {
      if (owner !== undefined && !isRunning(owner)) left.delete(owner)
      return left.size === 0
    })
  }

  /** Resolves when `isOver` holds, which is asked whenever some work ends. Returns undefined if it holds now. */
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
