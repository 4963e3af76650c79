/** Records the outcome of `once` work: its host does so with `finish`, and an operator with `settle`. */
import { MARKERS } from '../../protocol/schema/work-keys.js'
import { clearNames } from '../backlog/leftovers.js'
import type { ClaimLifecycle } from '../claims/claim-lifecycle.js'
import { useOf } from '../claims/grant-rule.js'
import type { CommandReply, Finish, Principal, Refused, Settle } from '../commands/command.js'
import * as refusals from '../commands/refusals.js'
import { heapBytesOf, quotaBytesOf } from '../held-bytes.js'
import type { Queue } from '../names/queues.js'
import { bytesBeyondMarker } from '../names/result-quota.js'
import { finishRun } from '../schedules/run-ends.js'
import { isOver, type Session } from '../sessions/sessions.js'
import { dropExcusedMarker, recordOf } from './key-record.js'
import { keepResult, type NewRecord, store, unlessDropped } from './records.js'
import { markOf } from './released-keys.js'
import { checkNoSchedule } from './runs.js'

const RECORDED: CommandReply = { kind: 'done', count: 1 }
const NOT_RECORDED: CommandReply = { kind: 'done', count: 0 }
const OF_NO_CLAIM = { token: 0, fingerprint: '', run: 0, description: '' } as const

export function finish(lifecycle: ClaimLifecycle, session: Session, command: Finish): CommandReply {
  const { name, run, ttlMs } = command
  const earlier = lifecycle.sessions.get(command.afterSession)
  if (earlier !== undefined && !isOver(earlier, lifecycle.at)) return refusals.EARLIER_SESSION_IS_OPEN
  const isRunRecorded = finishRun(lifecycle, command)
  if (isRunRecorded !== undefined || command.failed || command.exitCode !== undefined)
    return isRunRecorded ? RECORDED : NOT_RECORDED
  const result = command.result && unlessDropped(lifecycle, command.result, command.dropsResult)
  const holder = cleared(lifecycle, name)?.granted.first?.claim
  if (holder === undefined)
    return result === undefined
      ? finishAsNotDone(lifecycle, command)
      : finishLate(lifecycle, session, command, result)
  if (holder.work?.run !== run) return NOT_RECORDED
  if (result === undefined) lifecycle.claims.setBegun(holder, false)
  else keepResult(lifecycle, holder, result, ttlMs || holder.work.ttlMs)
  lifecycle.leave(holder, 'released')
  return RECORDED
}

function finishAsNotDone(lifecycle: ClaimLifecycle, { name, run }: Finish): CommandReply {
  const own = lifecycle.claims.queues.get(name)?.storedResult
  if (own === undefined) return RECORDED
  if (own.run !== run || own.data !== MARKERS.unknown) return NOT_RECORDED
  replaceUnknown(lifecycle, name, undefined)
  return RECORDED
}

/**
 * Records a result after the run's claim has ended. If the key has no record, the result of non-repeatable
 * work is rejected, because an operator may have let the work run again.
 */
function finishLate(
  lifecycle: ClaimLifecycle,
  session: Session,
  command: Finish,
  result: string,
): CommandReply {
  const { name, run, ttlMs, fingerprint } = command
  const record = recordOf(lifecycle, name)
  const queue = lifecycle.claims.queues.get(name)
  const { resultQuota, at } = lifecycle
  if (record === undefined) {
    if (!command.repeatable || (checkWaiters(queue) ?? checkNoSchedule(lifecycle, name))) return NOT_RECORDED
    const noRoom = checkNewRecord(lifecycle, session, '')
    if (noRoom !== undefined) return noRoom
    const data = resultQuota.hasRoomFor(quotaBytesOf(heapBytesOf(result)), session.principal)
      ? result
      : MARKERS.done
    store(lifecycle, {
      ...OF_NO_CLAIM,
      name,
      untilAt: at + ttlMs,
      data,
      user: session.principal.name,
      run,
      fingerprint,
    })
    lifecycle.entryEvents.noteAttribute(name)
    return RECORDED
  }
  if (record.run !== run) return NOT_RECORDED
  if (record.data !== MARKERS.unknown) return RECORDED
  const own = queue!.storedResult!
  replaceUnknown(lifecycle, name, {
    ...own,
    data: resultQuota.fit(result, principalOf(own.user, session)),
    untilAt: ttlMs > 0 ? at + ttlMs : own.untilAt,
  })
  return RECORDED
}

export function settle(lifecycle: ClaimLifecycle, session: Session, command: Settle): CommandReply {
  const { name, result, note } = command
  const markName = markOf(lifecycle, name)?.name
  if (markName !== undefined) cleared(lifecycle, markName)
  const queue = cleared(lifecycle, name)
  const mark = markOf(lifecycle, name)
  const record = recordOf(lifecycle, name)
  if (record !== undefined && record.data !== MARKERS.unknown) return refusals.KEY_IS_DONE
  const refusal =
    checkWaiters(queue) ?? ((queue?.granted.first ?? mark?.granted.first) && refusals.KEY_IS_HELD)
  if (refusal !== undefined) return refusal
  const token = record?.token ?? 0
  if (command.token !== 0 && command.token !== token) return refusals.KEY_HAS_OTHER_TOKEN
  if (record === undefined && (result === undefined || command.ttlMs === 0)) return refusals.KEY_HAS_NO_RECORD
  const own = queue?.storedResult
  const user = (own ?? mark?.cooldown)?.user ?? session.principal.name
  const noRoom = record
    ? lifecycle.resultQuota.checkGrowth(bytesBeyondMarker(result ?? ''), principalOf(user, session))
    : (checkNoSchedule(lifecycle, name) ?? checkNewRecord(lifecycle, session, result!))
  if (noRoom !== undefined) return noRoom
  const untilAt = record
    ? Math.max(own?.untilAt ?? 0, mark?.cooldown?.untilAt ?? 0)
    : lifecycle.at + command.ttlMs
  const known = { ...OF_NO_CLAIM, name, untilAt, token, fingerprint: own?.fingerprint ?? '', user }
  if (mark?.cooldown !== undefined) lifecycle.endAttribute(mark.cooldown)
  replaceUnknown(lifecycle, name, result === undefined ? undefined : { ...known, data: result })
  lifecycle.interventions.add({ kind: 'settle', name, token, session: session.id, note, at: lifecycle.at })
  return RECORDED
}

/**
 * Removes the leftovers on the name, and returns its queue. Waiters are examined only after the command, so
 * that they get its outcome.
 */
function cleared(lifecycle: ClaimLifecycle, name: string): Queue | undefined {
  const { queues } = lifecycle.claims
  clearNames(lifecycle, [name])
  lifecycle.removeIfEnded(queues.get(name)?.granted.first?.claim)
  dropExcusedMarker(lifecycle, name)
  return queues.get(name)
}

/**
 * Replaces an unknown outcome with `record`, or frees the key if that is undefined. The cooldown ends too,
 * because it only gave the host time to report.
 */
function replaceUnknown(lifecycle: ClaimLifecycle, name: string, record: NewRecord | undefined): void {
  const { storedResult, cooldown } = lifecycle.claims.queues.get(name) ?? {}
  if (record !== undefined) store(lifecycle, record)
  else if (storedResult !== undefined) lifecycle.endAttribute(storedResult)
  if (cooldown !== undefined) lifecycle.endAttribute(cooldown)
  lifecycle.entryEvents.noteAttribute(name)
}

function checkWaiters(queue: Queue | undefined): Refused | undefined {
  const first = (queue?.granted.first ?? queue?.waiting.first)?.claim
  if (first === undefined || first.options.fingerprint !== undefined) return undefined
  return refusals.otherUse(queue!.name, useOf(first, queue))
}

/**
 * Returns the principal for the user of a record. Records store only the user's name, so a credential's roles
 * are included only if this session belongs to that user.
 */
function principalOf(user: string, { principal }: Session): Principal {
  return principal.name === user ? principal : { name: user, roles: [] }
}

function checkNewRecord(
  { resultQuota, access, sessions }: ClaimLifecycle,
  { principal }: Session,
  result: string,
): Refused | undefined {
  const noRoom = resultQuota.checkGrowth(quotaBytesOf(heapBytesOf(result)), principal)
  if (noRoom !== undefined) return noRoom
  const { names: max } = access.rules.quotaOf(principal)
  const used = sessions.usages.get(principal.name)?.names ?? 0
  return max > 0 && used >= max ? refusals.tooManyNames(max) : undefined
}
