import { hostname } from 'node:os'
import { basename } from 'node:path'
import { type Clock, systemClock } from '../platform/clock.js'
import { bootTimeMs } from './time/boot-time.js'
import { LongTimer, SUSPEND_CHECK_MS } from './time/long-timers.js'

/** The real clock. It keeps counting while the process is stopped or the machine is suspended. */
export const processClock: Clock = {
  nowMs: bootTimeMs,
  after: (delayMs, action, isInBackground = false) =>
    delayMs > SUSPEND_CHECK_MS
      ? new LongTimer(delayMs, action, isInBackground)
      : systemClock.after(Math.ceil(delayMs), action, isInBackground),
  soon: systemClock.soon,
}

/**
 * Returns the default label of a session. The program's name is cut to stay within the length limit of a
 * label.
 */
export function processLabel(): string {
  return `${basename(process.argv[1] ?? 'node').slice(0, 40)}@${hostname()} pid ${process.pid}`
}
