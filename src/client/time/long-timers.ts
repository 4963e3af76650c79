import { type Linked, LinkedList } from '../../collections/linked-list.js'
import type { Timer } from '../../platform/clock.js'
import { bootTimeMs } from './boot-time.js'

/** How often long timers check whether the machine was suspended. */
export const SUSPEND_CHECK_MS = 1_000
/**
 * The least jump of the boot time against Node's timer clock that counts as a suspend. Smaller jumps are
 * noise.
 */
const SUSPENDED_MS_MIN = 20
/** The longest delay that Node's timers accept. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1

const pending = new LinkedList<LongTimer>()
let checker: NodeJS.Timeout | undefined
/** How far the boot time was ahead of Node's timer clock when the timers were last reset. */
let knownLeadMs = 0

/**
 * A timer that counts the time for which the machine is suspended. Node's timers stop then, so a periodic
 * check detects a suspend and resets all long timers.
 */
export class LongTimer implements Timer, Linked<LongTimer> {
  previous: LongTimer | undefined
  next: LongTimer | undefined
  readonly #atMs: number
  readonly #action: () => void
  readonly #isInBackground: boolean
  #timeout: NodeJS.Timeout | undefined

  constructor(delayMs: number, action: () => void, isInBackground: boolean) {
    this.#isInBackground = isInBackground
    this.#atMs = bootTimeMs() + delayMs
    this.#action = action
    pending.append(this)
    checker ??= setInterval(checkForSuspension, SUSPEND_CHECK_MS).unref()
    this.set()
  }

  cancel(): void {
    clearTimeout(this.#timeout)
    if (pending.has(this)) pending.remove(this)
  }

  set(): void {
    clearTimeout(this.#timeout)
    const leftMs = Math.max(0, Math.ceil(this.#atMs - bootTimeMs()))
    this.#timeout =
      leftMs > TIMEOUT_MS_MAX
        ? setTimeout(() => this.set(), TIMEOUT_MS_MAX)
        : setTimeout(() => this.#fire(), leftMs)
    if (this.#isInBackground) this.#timeout.unref()
  }

  #fire(): void {
    // A cancelled timer can still fire, because a test's fake `clearTimeout` does not cancel real timers.
    if (!pending.has(this)) return
    pending.remove(this)
    this.#action()
  }
}

function checkForSuspension(): void {
  const leadMs = bootTimeMs() - performance.now()
  if (Math.abs(leadMs - knownLeadMs) >= SUSPENDED_MS_MIN) {
    knownLeadMs = leadMs
    for (let timer = pending.oldest; timer !== undefined; timer = timer.next) timer.set()
  }
  if (pending.size > 0) return
  clearInterval(checker)
  checker = undefined
}
