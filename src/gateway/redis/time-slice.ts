import { REDIS_LIMITS } from './limits.js'

/**
 * Limits how long one connection computes in an event loop turn, because a pipeline of scripts could take
 * seconds.
 */
export class TimeSlice {
  #usedMs = 0
  #nextTurn: Promise<void> | undefined

  /** If this turn's time is used up, a promise that resolves in the next turn. Otherwise undefined. */
  get pause(): Promise<void> | undefined {
    return this.#usedMs < REDIS_LIMITS.sliceMs ? undefined : this.#nextTurn
  }

  spend<T>(work: () => T): T {
    this.#nextTurn ??= new Promise((resolve) =>
      setImmediate(() => {
        this.#usedMs = 0
        this.#nextTurn = undefined
        resolve()
      }),
    )
    const startMs = performance.now()
    const usedMs = this.#usedMs
    try {
      return work()
    } finally {
      // Overwrite the total, because nested calls have already added their time.
      this.#usedMs = usedMs + performance.now() - startMs
    }
  }
}
