import type { Timer } from '../../platform/clock.js'
import type { QueuedWork } from '../../platform/work-queue.js'
import type { ServiceContext } from '../service-context.js'

/**
 * A timer that runs `action` as a step of `owner` in the reply queue, because thousands of timers may be due
 * at once. It can be cancelled until that step runs.
 */
export function queuedTimer(
  { clock, replyQueue }: Pick<ServiceContext, 'clock' | 'replyQueue'>,
  owner: unknown,
  delayMs: number,
  action: () => void,
): Timer {
  let queued: QueuedWork | undefined
  const timer = clock.after(delayMs, () => {
    queued = replyQueue.add(owner, () => {
      action()
      return false
    })
  })
  return {
    cancel: () => {
      timer.cancel()
      queued?.cancel()
    },
  }
}
