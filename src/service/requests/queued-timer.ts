import type { Timer } from '../../platform/clock.js'
import type { QueuedWork } from '../../platform/work-queue.js'
import type { ServiceContext } from '../service-context.js'

/**
 * A timer of a call or stream. Thousands may be due at the same moment, so `action` is a step of `owner` in the reply queue, after
 * the replies that were due before. The timer can be cancelled until that step.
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
