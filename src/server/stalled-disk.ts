import type { Clock, Timer } from '../platform/clock.js'
import type { Logger } from '../platform/log/logger.js'
import type { Replica } from '../replica/replica.js'

const CHECK_MS = 2_000
const INTERVAL_MS_MAX = 10 * 60_000
const STALLED = 'a write to the log has not finished, so this node acknowledges nothing: check the disk'

/** A write is logged as slow when it ends. This logs one that does not end, at growing intervals, until the result is called. */
export function watchForStalledDisk(
  clock: Clock,
  replica: Pick<Replica, 'writingForMs'>,
  logger: Logger,
): () => void {
  let dueMs = CHECK_MS
  let lastMs = 0
  const check = (): void => {
    timer = clock.after(CHECK_MS, check)
    const stalledMs = Math.round(replica.writingForMs)
    if (stalledMs < lastMs) dueMs = CHECK_MS
    lastMs = stalledMs
    if (stalledMs < dueMs) return
    dueMs = stalledMs + Math.min(stalledMs, INTERVAL_MS_MAX)
    logger.warn({ reason: 'stalled disk', stalledMs }, STALLED)
  }
  let timer: Timer = clock.after(CHECK_MS, check)
  return () => timer.cancel()
}
