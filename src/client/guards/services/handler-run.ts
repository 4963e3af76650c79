import { toTimerMs } from '../../options.js'

export interface HandlerLimits {
  /** How long a request waits for the handlers of other requests before it is refused, in ms; 30,000 by default. */
  readonly waitMs?: number
  /**
   * A handler whose end cannot be seen is assumed to have ended this long after its client disconnected or a timeout replied for it, in ms;
   * 60,000 by default.
   */
  readonly abandonMs?: number
}

/** @throws RefusedError `INVALID` */
export function toHandlerLimits({
  waitMs = 30_000,
  abandonMs = 60_000,
}: HandlerLimits): Required<HandlerLimits> {
  return { waitMs: toTimerMs('waitMs', waitMs), abandonMs: toTimerMs('abandonMs', abandonMs) }
}

/** The time in which the handler of a request may write. It does not end when the client disconnects: the handler continues. */
export class HandlerRun {
  readonly ended: Promise<void>
  readonly #abandonMs: number
  readonly #isRunning: () => boolean
  #resolve!: () => void
  #isDisconnected = false
  #isAbandoned = false

  /** @param isRunning whether the handler is known to be running. It is not abandoned then. */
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

  /** `abandonMs` has passed. */
  get isAbandoned(): boolean {
    return this.#isAbandoned
  }

  /** The handler has ended, or will not be called. */
  end(): void {
    this.#resolve()
  }

  /** Some handlers never reply to a client that is gone. They must not block others for ever. */
  disconnected(): void {
    this.#isDisconnected = true
    const timer = setTimeout(() => {
      this.#isAbandoned = true
      if (!this.#isRunning()) this.end()
    }, this.#abandonMs).unref()
    void this.ended.then(() => clearTimeout(timer))
  }
}
