import { REDIS_LIMITS } from './limits.js'

/** The time that one connection has computed in this turn of the event loop. A pipeline of scripts could take seconds. */
export class TimeSlice {
  #usedMs = 0
  #nextTurn: Promise<void> | undefined

  /** Resolves in the next turn. Undefined while there is time left in this one. */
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
      // Calls may be nested, and the outer one includes the time of the inner one.
      this.#usedMs = usedMs + performance.now() - startMs
    }
  }
}
