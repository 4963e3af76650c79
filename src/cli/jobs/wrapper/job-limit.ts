import { hostMs, systemClock, type Timer } from '../../../platform/clock.js'
import { formatDuration } from '../../printing/durations.js'

/** Jobs report progress with SIGURG, which is ignored by default, so a late report harms no process. */
const PROGRESS_SIGNAL = 'SIGURG'

/**
 * The timer of `--max-hold`. It starts at construction and, unless it is absolute, restarts at each progress
 * report.
 */
export class JobLimit implements Disposable {
  /** When the limit is reached, on the host's monotonic clock. */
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

  /** Checks the clock too, because the timer that aborts `signal` may be late. */
  get isReached(): boolean {
    return this.signal.aborted || hostMs(systemClock) >= this.atMs
  }

  get reason(): string {
    return `it was held for longer than its maximum hold of ${formatDuration(this.#maxHoldMs ?? 0)}`
  }

  /** The environment variables that tell a job where to report progress. */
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
