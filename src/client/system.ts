import { hostname } from 'node:os'
import { basename } from 'node:path'
import { type Clock, systemClock } from '../platform/clock.js'
import { bootTimeMs } from './time/boot-time.js'
import { LongTimer, SUSPEND_CHECK_MS } from './time/long-timers.js'

/** Continues while the process is stopped, and while the machine is suspended. */
export const processClock: Clock = {
  nowMs: bootTimeMs,
  after: (delayMs, action, isInBackground = false) =>
    delayMs > SUSPEND_CHECK_MS
      ? new LongTimer(delayMs, action, isInBackground)
      : systemClock.after(Math.ceil(delayMs), action, isInBackground),
  // The requests of a turn and the write that carries them share one phase of the event loop.
  soon: systemClock.soon,
}

/** For people who look at sessions: which process this is. Within the limit of a label, whatever the program is called. */
export function processLabel(): string {
  return `${basename(process.argv[1] ?? 'node').slice(0, 40)}@${hostname()} pid ${process.pid}`
}
