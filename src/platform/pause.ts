import type { Clock } from './clock.js'
import { onAbort } from './on-abort.js'

/** Resolves after the delay, or as soon as the signal is aborted. */
export function pause(clock: Clock, delayMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      timer.cancel()
      stopListening?.()
      resolve()
    }
    const timer = clock.after(delayMs, done)
    const stopListening = signal && onAbort(signal, done)
    if (signal?.aborted) done()
  })
}

export function untilAborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve()
    else signal.addEventListener('abort', () => resolve(), { once: true })
  })
}
