import { performance } from 'node:perf_hooks'
import timers from 'node:timers'

const setImmediateAtLoad = timers.setImmediate

/**
 * Runs `action` once, in the check phase. Under a fake that nobody advances, a client would send nothing. A test may have faked the timers
 * while this module was loaded, or may fake them now, so this asks both functions.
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

/** Monotonic milliseconds and deferred work. */
export interface Clock {
  /** From an arbitrary origin, never going back; changes of the wall clock do not affect it. May be fractional. */
  nowMs(): number
  /** That origin as a time of `hostMs`; 0 by default. */
  readonly originMs?: number
  /** Runs `action` once, not before `delayMs` have passed. A timer in the background does not keep the process running. */
  after(delayMs: number, action: () => void, isInBackground?: boolean): Timer
  /**
   * Runs `action` at the end of this turn of the event loop, after the input that is already there has been read.
   * It does not yield: no socket is read between an action and one that it adds. To divide long work, use `after`.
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

/** The system's monotonic clock and event loop. */
export const systemClock: Clock = {
  nowMs: () => performance.now(),
  originMs: -performance.now() + Number(process.hrtime.bigint()) / 1e6,

  after(delayMs, action, isInBackground) {
    // Newer versions of Node.js print a warning for a negative delay.
    const timeout = setTimeout(action, Math.max(0, delayMs))
    if (isInBackground) timeout.unref()
    return { cancel: () => clearTimeout(timeout) }
  },

  /**
   * Runs `action` in the check phase of this turn of the event loop. That comes after the poll phase, so the data that
   * was waiting in the sockets has been read by then. Actions that are added meanwhile run in the same phase: a request
   * gets from the socket of its client to the sockets of the peers in one turn.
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
