import { type Clock, hostMs } from '../../platform/clock.js'
import { KEY_LIMITS, type TimedWrite } from '../../protocol/key-calls.js'
import { RefusalError } from '../../protocol/refusal.js'

export const LATE_WRITE = new RefusalError(
  'NOT_LEADER',
  `this node could not get it to the leader within ${KEY_LIMITS.writeMsMax} ms; use another node`,
)

/** Returns the whole milliseconds left until the write's deadline. @throws RefusalError if it has passed */
export function checkTimeLeft({ deadlineMs = Number.POSITIVE_INFINITY }: TimedWrite, clock: Clock): number {
  const leftMs = Math.floor(deadlineMs - hostMs(clock))
  if (leftMs <= 0) throw LATE_WRITE
  return Math.min(leftMs, KEY_LIMITS.writeMsMax)
}
