import { toTimerMs } from '../../options.js'

export interface HandlerLimits {
  /**
   * How long a request waits for the handlers of other requests before it is refused, in ms; 30,000 by
   * default.
   */
  readonly waitMs?: number
  /**
   * A handler whose end cannot be observed counts as ended this long after its response closes, in ms; 60,000
   * by default.
   */
  readonly abandonMs?: number
}

export function toHandlerLimits({
  waitMs = 30_000,
  abandonMs = 60_000,
}: HandlerLimits): Required<HandlerLimits> {
  return { waitMs: toTimerMs('waitMs', waitMs), abandonMs: toTimerMs('abandonMs', abandonMs) }
}

/** The period in which a request's handler may write. It can outlast the client's connection. */
export class HandlerRun {
  readonly ended: Promise<void>
  readonly #abandonMs: number
  readonly #isRunning: () => boolean
  #resolve!: () => void
  #isDisconnected = false
  #isAbandoned = false

  /**
   * @param isRunning true while the handler is known to be running, in which case `abandonMs` does not end
   * the run
   */
  constructor(abandonMs: number, isRunning: () => boolean = () => false) {
    this.#abandonMs = abandonMs
    this.#isRunning = isRunning
    this.ended = new Promise((resolve) => {
      this.#resolve = resolve
    })
  }

  get isDisconnected(): boolean {
    return this.#isDisconnected
  }

  /** True once `abandonMs` has passed since the client disconnected. */
  get isAbandoned(): boolean {
    return this.#isAbandoned
  }

  /** Call this when the handler has ended, or will not be called. */
  end(): void {
    this.#resolve()
  }

  /**
   * Call this when the client has left. The run ends after `abandonMs`, unless its handler is known to be
   * running.
   */
  disconnected(): void {
    this.#isDisconnected = true
    const timer = setTimeout(() => {
      this.#isAbandoned = true
      if (!this.#isRunning()) this.end()
    }, this.#abandonMs).unref()
    void this.ended.then(() => clearTimeout(timer))
  }
}
