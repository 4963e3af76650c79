import type { Clock, Timer } from '../../platform/clock.js'
import type { Operation } from '../../protocol/operations.js'
import type { KeeperClosedError } from '../errors.js'

const CLOSE_TIMEOUT_MS = 2_000

interface ClosingListener {
  send(): void
  /** Called if the cluster has not confirmed the close in time. */
  onTimeout(): void
}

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

  /**
   * Sends the close once all of `ahead` have resolved. A close frees every name, so it must not overtake a
   * release with a cooldown or a result.
   */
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

/** True if the request stores a result or a cooldown, so that a close must wait for it. */
export function leavesRecord({ $case, value }: Operation): boolean {
  return $case === 'finish' || ($case === 'release' && value.cooldownMs > 0)
}
