import { performance } from 'node:perf_hooks'
import timers from 'node:timers'

const setImmediateAtLoad = timers.setImmediate

/**
 * Runs `action` once, even if a test fakes the timers. The fake may have been installed before or after this
 * module was loaded, so the action is scheduled with both the original and the current function.
 */
export function setImmediate(action: () => void): void {
  if (timers.setImmediate === setImmediateAtLoad) return void setImmediateAtLoad(action)
  let hasRun = false
  const runOnce = (): void => {
    if (hasRun) return
    hasRun = true
    action()
  }
  setImmediateAtLoad(runOnce)
  timers.setImmediate(runOnce)
}

/** A monotonic clock with timers. */
export interface Clock {
  /** Returns monotonic milliseconds since an arbitrary origin, possibly fractional. */
  nowMs(): number
  /** The `hostMs` time at which `nowMs` was 0. The default is 0. */
  readonly originMs?: number
  /**
   * Runs `action` once, no earlier than `delayMs` from now. A background timer does not keep the process
   * alive.
   */
  after(delayMs: number, action: () => void, isInBackground?: boolean): Timer
  /**
   * Runs `action` at the end of this turn of the event loop, after pending input has been read. Nested calls
   * of `soon` run with no I/O in between, so use `after` to split up long work.
   */
  soon(action: () => void): void
}

export interface Timer {
  cancel(): void
}

/** The monotonic time of the operating system, which the gateway and the core can compare. */
export function hostMs(clock: Clock): number {
  return (clock.originMs ?? 0) + clock.nowMs()
}

export const systemClock: Clock = {
  nowMs: () => performance.now(),
  originMs: -performance.now() + Number(process.hrtime.bigint()) / 1e6,

  after(delayMs, action, isInBackground) {
    // The delay is clamped because Node.js warns about negative delays.
    const timeout = setTimeout(action, Math.max(0, delayMs))
    if (isInBackground) timeout.unref()
    return { cancel: () => clearTimeout(timeout) }
  },

  /**
   * Runs `action` in the event loop's check phase, after the sockets have been polled. Nested calls run in
   * the same phase, so a request is read and sent on to the peers in one turn of the loop.
   */
  soon(action) {
    if (due.length === 0) setImmediate(runDue)
    due.push(action)
  },
}

let due: (() => void)[] = []

/** If an action throws, the others still run. */
function runDue(): void {
  let done = 0
  try {
    while (done < due.length) due[done++]!()
  } finally {
    due = due.slice(done)
    if (due.length > 0) setImmediate(runDue)
  }
}
