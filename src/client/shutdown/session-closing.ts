import type { Clock, Timer } from '../../platform/clock.js'
import type { Operation } from '../../protocol/operations.js'
import type { KeeperClosedError } from '../errors.js'

const CLOSE_TIMEOUT_MS = 2_000

interface ClosingListener {
  /** Sends the request that closes the session. */
  send(): void
  /** The cluster has not confirmed it in time, so the session is left to expire. */
  onTimeout(): void
}

/** The closing of a session, from `close()` until the session is over. */
export class SessionClosing {
  readonly error: KeeperClosedError
  readonly ended: Promise<void>
  readonly #listener: ClosingListener
  readonly #timer: Timer
  #resolve!: () => void
  #isDue = false
  #isOver = false

  constructor(clock: Clock, error: KeeperClosedError, listener: ClosingListener) {
    this.error = error
    this.#listener = listener
    this.ended = new Promise((resolve) => {
      this.#resolve = resolve
    })
    this.#timer = clock.after(CLOSE_TIMEOUT_MS, () => listener.onTimeout())
  }

  /** A close frees every name at once, so it must not pass the releases that leave a cooldown or a result. `ahead` resolves when they are answered. */
  sendAfter(ahead: readonly (Promise<unknown> | undefined)[]): void {
    const send = (): void => {
      this.#isDue = true
      this.resend()
    }
    if (ahead.some(Boolean)) void Promise.all(ahead).then(send)
    else send()
  }

  resend(): void {
    if (this.#isDue && !this.#isOver) this.#listener.send()
  }

  end(): void {
    this.#isOver = true
    this.#timer.cancel()
    this.#resolve()
  }
}

/** The closing must wait for such a request. */
export function leavesRecord({ $case, value }: Operation): boolean {
  return $case === 'finish' || ($case === 'release' && value.cooldownMs > 0)
}
