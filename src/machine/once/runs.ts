import type { ClaimLifecycle } from '../claims/claim-lifecycle.js'
import { grantOf } from '../claims/claims.js'
import type { Acquire, CommandReply, Refused, WorkRun } from '../commands/command.js'
import * as refusals from '../commands/refusals.js'
import { reservationOf } from '../held-bytes.js'
import type { Claim } from '../names/queues.js'
import { checkNoTimeKey } from '../schedules/time-keys.js'
import type { Session } from '../sessions/sessions.js'
import { dropExcusedMarker } from './key-record.js'
import { storedAnswer } from './records.js'
import { isLateMark } from './released-keys.js'

/**
 * Returns the reply to an acquire if the record of its `once` key decides it. Such an acquire makes no claim,
 * so limits do not apply.
 */
export function replyByRecord(
  lifecycle: ClaimLifecycle,
  session: Session,
  command: Acquire,
): CommandReply | undefined {
  const { names, options, waitMs, work } = command
  if (waitMs === 0 && isLateMark(lifecycle, session.id, command)) return refusals.NOT_FREE
  if (options.fingerprint === undefined) return storedAnswer(lifecycle, command)
  const key = names[0]!
  const holder = work && holderOfRun(lifecycle, key, work.run)
  if (holder?.session === session.id) {
    begin(lifecycle, holder, work!)
    return grantOf(holder)
  }
  dropExcusedMarker(lifecycle, key)
  lifecycle.rules.oldHosts?.holdBack(lifecycle, key)
  const isRefused = lifecycle.rules.lacksId(key, options.priority)
  return (
    storedAnswer(lifecycle, command) ??
    (isRefused ? refusals.missingId(key) : checkNoSchedule(lifecycle, key))
  )
}

/**
 * Refuses `once` work on the name of a schedule, because a stored result there would make the schedule skip
 * every run.
 */
export function checkNoSchedule({ schedules, rules }: ClaimLifecycle, key: string): Refused | undefined {
  if (schedules.get(key) !== undefined) return refusals.otherUse(key, 'a schedule')
  return rules.oldHosts ? undefined : checkNoTimeKey(schedules, key)
}

/**
 * Marks non-repeatable work as begun. The reply to this acquire gives the client its token, so the work may
 * take effect from here on.
 */
export function begin({ claims }: ClaimLifecycle, claim: Claim, { repeatable }: WorkRun): void {
  if (!repeatable) claims.setBegun(claim, true)
}

/**
 * Drops the description of the work if the result quota has no room for it, so that the work can still run.
 */
export function withFittingDescription(
  { resultQuota }: ClaimLifecycle,
  { principal }: Session,
  command: Acquire,
): Acquire {
  if (resultQuota.hasRoomFor(reservationOf(command), principal)) return command
  return { ...command, work: { ...command.work!, description: '' } }
}

/**
 * Returns the live claim that holds the key for this run. If that claim has ended, it is removed regardless
 * of the budget.
 */
function holderOfRun(lifecycle: ClaimLifecycle, key: string, run: number): Claim | undefined {
  const holder = lifecycle.claims.queues.get(key)?.granted.first?.claim
  if (holder?.work?.run !== run) return undefined
  lifecycle.removeIfEnded(holder)
  return holder.isGone ? undefined : holder
}
