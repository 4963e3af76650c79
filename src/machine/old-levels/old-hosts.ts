/**
 * At feature level 8, hosts of release 0.10.0 can share a schedule with newer hosts, although they know
 * nothing of schedules. An old host runs each cron time as the `once` key `NAME@TIME`, and announces with
 * `NAME@TIME#due` that it waits for that time. Whichever host takes a time first keeps the others out.
 *
 * Old hosts without a cron expression need nothing here, because cooldowns already keep them and the newer
 * hosts apart.
 */
import { MARKERS } from '../../protocol/schema/work-keys.js'
import type { StoredResultReply } from '../commands/command.js'
import { LIMITS } from '../commands/limits.js'
import type { EndedRun, PendingRun } from '../records/generated.js'
import { skip } from '../schedules/changes.js'
import type { OldHostRules, ScheduleContext, ScheduleReading } from '../schedules/context.js'
import { isRunning, type ScheduleEntry } from '../schedules/schedules.js'
import { keyOf, scheduleOfKey } from '../schedules/time-keys.js'

const ANNOUNCED = '#due'
/** Old hosts leave at most this many names for one schedule. */
const NAMES_MAX = 2_000

export const OLD_HOSTS: OldHostRules = {
  useOf,
  isInterrupted,
  announcedTime,
  resultFor,
  holdBack,
  reviewHeldKeys,
  retire,
}

/**
 * Skips each pending time that an old host holds or has taken, and frees the keys that `holdBack` has
 * blocked. It runs just before feature level 9, which ends the sharing.
 */
function retire(context: ScheduleContext): void {
  const concerned = [...context.schedules.values()].filter(
    ({ pending, heldKeys }) => pending || heldKeys.length > 0,
  )
  for (const schedule of concerned.sort((a, b) => a.id - b.id)) {
    const { name, pending } = schedule
    if (pending !== undefined && useOf(context, name, pending)) skip(context, schedule, pending, 'oldHost')
    for (const key of schedule.heldKeys) freeKey(context, schedule, key)
  }
}

/**
 * Returns the latest time up to `wallMs` that an old host has announced, as text. A new schedule catches up
 * on that time.
 */
function announcedTime({ claims }: ScheduleReading, name: string, wallMs: number): string | undefined {
  const last = keyOf(name, wallMs) + ANNOUNCED
  let latest: string | undefined
  let left = NAMES_MAX
  for (const each of claims.queues.names.from(`${name}@`)) {
    if (each > last || left-- === 0) break
    if (
      each.length === last.length &&
      each.endsWith(ANNOUNCED) &&
      claims.queues.get(each)!.storedResult?.data === 'true'
    )
      latest = each.slice(name.length + 1, -ANNOUNCED.length)
  }
  return latest
}

/**
 * Returns `held` if an old host may still run this time, and `taken` if one has run or skipped it, or left
 * its outcome unknown.
 */
function useOf({ claims }: ScheduleReading, name: string, run: PendingRun): 'held' | 'taken' | undefined {
  const queue = run.dueMs === 0 || run.isManual ? undefined : claims.queues.get(keyOf(name, run.dueMs))
  if (queue === undefined) return undefined
  const { storedResult, cooldown, granted, waiting } = queue
  if (storedResult !== undefined) return storedResult.data === MARKERS.unknown && cooldown ? 'held' : 'taken'
  if (granted.count === 0 && cooldown?.isOfRun) return undefined
  return granted.count + waiting.count > 0 || cooldown ? 'held' : undefined
}

function isInterrupted({ claims }: ScheduleReading, name: string, run: PendingRun): boolean {
  return claims.queues.get(keyOf(name, run.dueMs))?.storedResult?.data === MARKERS.unknown
}

/**
 * Returns the result that an old host gets for a time that a new host has handled. The old host reads it as
 * the run's end time.
 */
function resultFor(
  { schedules }: Pick<ScheduleReading, 'schedules'>,
  key: string,
): StoredResultReply | undefined {
  const schedule = scheduleOfKey(schedules, key)
  if (schedule === undefined || isOpen(schedule, key)) return undefined
  const { name, runs } = schedule
  const timed = runs.filter(({ dueMs, isManual }) => dueMs > 0 && !isManual)
  const run = timed.findLast(
    (each) => keyOf(name, each.firstDueMs || each.dueMs) <= key && key <= keyOf(name, each.dueMs),
  )
  if (run !== undefined) return resultOf(run)
  const isForgotten = runs.length === LIMITS.runsKeptMax && key <= keyOf(name, schedule.lastDueMs)
  return isForgotten ? { kind: 'storedResult', token: 0, data: '0' } : undefined
}

function resultOf({ outcome, reason, token, endMs }: EndedRun): StoredResultReply | undefined {
  if (outcome !== 'skipped')
    return { kind: 'storedResult', token, data: outcome === 'interrupted' ? MARKERS.unknown : String(endMs) }
  return reason === 'restored' || reason === 'oldHost'
    ? { kind: 'storedResult', token, data: '0' }
    : undefined
}

/**
 * Keeps old hosts from a `NAME@TIME` key with a cooldown, if a new host is running that time or is about to.
 * Call this before a `once` acquire.
 */
function holdBack(context: ScheduleContext, key: string): void {
  const schedule = scheduleOfKey(context.schedules, key)
  if (schedule === undefined || heldUntil(schedule, key) <= context.at) return
  const queue = context.claims.queues.get(key)
  if (
    queue !== undefined &&
    (queue.granted.count > 0 || (queue.cooldown ?? queue.storedResult) !== undefined)
  )
    return
  context.schedules.update(schedule, { heldKeys: [...schedule.heldKeys.filter((each) => each !== key), key] })
  reviewHeldKeys(context, schedule)
}

/** Updates the cooldowns that `holdBack` has started. Call this after each change of the schedule. */
function reviewHeldKeys(context: ScheduleContext, schedule: ScheduleEntry): void {
  for (const name of schedule.heldKeys) reviewCooldown(context, schedule, name)
}

function reviewCooldown(context: ScheduleContext, schedule: ScheduleEntry, name: string): void {
  const { user } = schedule
  const untilAt = schedule.isGone ? 0 : heldUntil(schedule, name)
  if (untilAt <= context.at) freeKey(context, schedule, name)
  else if (context.claims.queues.get(name)?.cooldown?.untilAt !== untilAt)
    context.nameAttributes.set({
      kind: 'cooldown',
      id: context.claims.nextId++,
      name,
      untilAt,
      user,
      isOfRun: true,
    })
}

function freeKey(context: ScheduleContext, schedule: ScheduleEntry, key: string): void {
  const cooldown = context.claims.queues.get(key)?.cooldown
  if (cooldown?.isOfRun) context.endAttribute(cooldown)
  const heldKeys = schedule.heldKeys.filter((each) => each !== key)
  if (!schedule.isGone) context.schedules.update(schedule, { heldKeys })
}

/** Returns the cluster time until which old hosts are kept from the key, or 0 if they may have it. */
function heldUntil(schedule: ScheduleEntry, key: string): number {
  const { name, pending, begun, reservation } = schedule
  const forGood = Number.MAX_SAFE_INTEGER
  if (isRunning(schedule) && isFor(name, begun!.pending, key)) return forGood
  if (!isFor(name, pending, key)) return 0
  return reservation === undefined ? pending!.notBeforeAt : forGood
}

function isOpen(schedule: ScheduleEntry, key: string): boolean {
  const { name, pending, begun } = schedule
  return isFor(name, pending, key) || (isRunning(schedule) && isFor(name, begun!.pending, key))
}

function isFor(name: string, run: PendingRun | undefined, key: string): boolean {
  return run !== undefined && !run.isManual && keyOf(name, run.dueMs) === key
}
