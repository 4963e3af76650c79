import { hostname } from 'node:os'
import { basename } from 'node:path'
import { type Clock, systemClock } from '../platform/clock.js'
import { bootTimeMs } from './boot-time.js'

/** Node's timers stop while the machine is suspended. Longer ones look at the clock this often. */
const TIMER_MS_MAX = 1_000

/** Continues while the process is stopped, and while the machine is suspended. */
export const processClock: Clock = {
  nowMs: bootTimeMs,
  after(delayMs, action) {
    const atMs = bootTimeMs() + delayMs
    let timer: NodeJS.Timeout
    const wait = (leftMs: number): void => {
      timer =
        leftMs > TIMER_MS_MAX
          ? setTimeout(check, TIMER_MS_MAX)
          : setTimeout(action, Math.max(0, Math.ceil(leftMs)))
    }
    const check = (): void => {
      const leftMs = atMs - bootTimeMs()
      if (leftMs > 0) wait(leftMs)
      else action()
    }
    wait(delayMs)
    return { cancel: () => clearTimeout(timer) }
  },
  // The requests of a turn and the write that carries them share one phase of the event loop.
  soon: systemClock.soon,
}

/** For people who look at sessions: which process this is. Within the limit of a label, whatever the program is called. */
export function processLabel(): string {
  return `${basename(process.argv[1] ?? 'node').slice(0, 40)}@${hostname()} pid ${process.pid}`
}
