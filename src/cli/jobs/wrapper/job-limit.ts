import { hostMs, systemClock, type Timer } from '../../../platform/clock.js'
import { formatDuration } from '../../printing/durations.js'

/** By default this signal does nothing, so a report that comes too late harms no process. */
const PROGRESS_SIGNAL = 'SIGURG'

/** The timer of `--max-hold`. It starts when it is created, and unless it is absolute, again at each report of progress. */
export class JobLimit implements Disposable {
  /** The time of `hostMs` at which the limit is reached. */
  atMs = Infinity
  onMoved: (() => void) | undefined
  readonly #maxHoldMs: number | undefined
  readonly #takesProgress: boolean
  readonly #reached = new AbortController()
  #timer: Timer | undefined

  constructor(maxHoldMs: number | undefined, { isAbsolute = false } = {}) {
    this.#maxHoldMs = maxHoldMs
    this.#takesProgress = maxHoldMs !== undefined && !isAbsolute
    if (maxHoldMs !== undefined) this.#restart()
    if (this.#takesProgress) process.on(PROGRESS_SIGNAL, this.#restart)
  }

  get signal(): AbortSignal {
    return this.#reached.signal
  }

  /** Unlike the signal, this follows the clock. */
  get isReached(): boolean {
    return this.signal.aborted || hostMs(systemClock) >= this.atMs
  }

  get reason(): string {
    return `it was held for longer than its maximum hold of ${formatDuration(this.#maxHoldMs ?? 0)}`
  }

  /** Tells a job where to report its progress. */
  get variables(): NodeJS.ProcessEnv {
    return this.#takesProgress ? { LOCKKEEPER_PID: String(process.pid) } : {}
  }

  [Symbol.dispose](): void {
    this.#timer?.cancel()
    process.off(PROGRESS_SIGNAL, this.#restart)
  }

  readonly #restart = (): void => {
    if (this.isReached) return
    this.#timer?.cancel()
    this.atMs = hostMs(systemClock) + this.#maxHoldMs!
    this.#timer = systemClock.after(this.#maxHoldMs!, () => this.#reached.abort())
    this.onMoved?.()
  }
}
