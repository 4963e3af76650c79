import type { Timer } from '../platform/clock.js'
import type { ServiceContext } from './service-context.js'

/**
 * A timer of a call or stream. Thousands may be due at the same moment, so `action` is a step of `owner` in the work queue. The
 * timer can be cancelled until that step.
 */
export function queuedTimer(
  { clock, workQueue }: Pick<ServiceContext, 'clock' | 'workQueue'>,
  owner: unknown,
  delayMs: number,
  action: () => void,
): Timer {
  let isCancelled = false
  const timer = clock.after(delayMs, () =>
    workQueue.add(owner, () => {
      if (!isCancelled) action()
      return false
    }),
  )
  return {
    cancel: () => {
      isCancelled = true
      timer.cancel()
    },
  }
}
