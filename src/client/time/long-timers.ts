import { type Linked, LinkedList } from '../../collections/linked-list.js'
import type { Timer } from '../../platform/clock.js'
import { bootTimeMs } from './boot-time.js'

/** A timer is at most this late after a suspension of the machine. */
export const SUSPEND_CHECK_MS = 1_000
/** A smaller difference between the two clocks is the time between reading them. */
const SUSPENDED_MS_MIN = 20
/** Node's timers take 32 bits. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1

const pending = new LinkedList<LongTimer>()
let checker: NodeJS.Timeout | undefined
/** How far the boot time was ahead of the clock of Node's timers when they were last set again. */
let knownLeadMs = 0

/** Node's timers stop while the machine is suspended. One check for all of these finds that out, and sets them again. */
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
    // The fake `clearTimeout` of a test does not cancel a real timer.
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
