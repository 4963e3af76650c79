/**
 * Decides what a schedule does next, without changing anything. The machine uses this to take the steps, and
 * the leader to know when to propose them.
 */
import type { RunReason } from '../commands/command.js'
import { LIMITS } from '../commands/limits.js'
import type { Claim } from '../names/queues.js'
import type { Moment, OwedReport, PendingRun } from '../records/generated.js'
import type { ScheduleReading } from './context.js'
import { areReplaced, hasHostFor, isRunning, PERIOD_KEY, type ScheduleEntry, timeKeyOf } from './schedules.js'
import { msSince } from './wall-clock.js'

/** A step that needs no host. */
export type RuleStep =
  | { readonly kind: 'endReservation' | 'followRepeat' | 'beginPeriod' | 'noteClock' }
  /** For `holdUp`, `reason` is the new obstacle, or '' if the obstacle is gone. */
  | { readonly kind: 'skip' | 'holdUp'; readonly reason: RunReason }

export type HostStep =
  | { readonly kind: 'report'; readonly offer: Claim; readonly report: OwedReport }
  | { readonly kind: 'reserve'; readonly offer: Claim }

/** The schedule has nothing to do for `ms`, unless it or its name changes. */
export interface Standstill {
  readonly kind: 'wait'
  readonly ms: number
  /** True if the pending run could begin now. */
  readonly isReady: boolean
}

const FOR_EVER = Number.POSITIVE_INFINITY

export function nextStep(
  state: ScheduleReading,
  schedule: ScheduleEntry,
  now: Moment,
): RuleStep | HostStep | Standstill {
  const step = nextRuleStep(state, schedule, now)
  if (step.kind !== 'wait') return step
  const { pending, reservation, reports } = schedule
  const offer =
    step.isReady && reservation === undefined ? oldestOffer(state, schedule, pending!.times) : undefined
  const listener = reports.length > 0 ? oldestOffer(state, schedule, []) : undefined
  const report = reports.find(({ notBeforeAt }) => notBeforeAt <= now.at)
  if (listener !== undefined && report !== undefined) return { kind: 'report', offer: listener, report }
  if (offer !== undefined) return { kind: 'reserve', offer }
  const ends = [
    reservation?.untilAt ?? FOR_EVER,
    ...(listener ? reports.map((each) => each.notBeforeAt) : []),
  ]
  return { ...step, ms: Math.min(step.ms, Math.min(...ends) - now.at) }
}

export function nextRuleStep(
  state: ScheduleReading,
  schedule: ScheduleEntry,
  now: Moment,
): RuleStep | Standstill {
  const { pending, reservation } = schedule
  if (reservation !== undefined && reservation.untilAt <= now.at) return { kind: 'endReservation' }
  if (isClockSetBack(schedule, now) !== schedule.isClockReported) return { kind: 'noteClock' }
  if (pending === undefined && schedule.afterRepeat !== undefined) return { kind: 'followRepeat' }
  const leftMs = periodLeftMs(schedule, now)
  if (pending === undefined) return leftMs <= 0 ? { kind: 'beginPeriod' } : wait(leftMs)
  const step = stepOfPending(state, schedule, pending, now)
  if (step.kind !== 'wait' || !hasHostFor(schedule, PERIOD_KEY) || !areReplaced(schedule, pending.times))
    return step
  // The hosts have switched from cron to a period, so the pending cron time is dropped once the period is
  // due.
  return leftMs <= 0 ? { kind: 'skip', reason: 'dropped' } : { ...step, ms: Math.min(step.ms, leftMs) }
}

/**
 * True if the wall clock was set back to before the last due time. No time runs twice, so no cron time is due
 * until the clock catches up.
 */
export function isClockSetBack({ lastDueMs }: ScheduleEntry, now: Moment): boolean {
  return lastDueMs > now.wallMs + LIMITS.dueAheadMsMax
}

/**
 * Returns the time until the next periodic run is due. It is infinite during a run, and if the schedule has
 * no period.
 */
export function periodLeftMs(schedule: ScheduleEntry, now: Moment): number {
  const { times, period } = schedule
  if (isRunning(schedule) || !times.some((time) => timeKeyOf(time) === PERIOD_KEY)) return FOR_EVER
  return period === undefined ? 0 : period.lengthMs - msSince(period.start, now)
}

function stepOfPending(
  state: ScheduleReading,
  schedule: ScheduleEntry,
  pending: PendingRun,
  now: Moment,
): RuleStep | Standstill {
  const oldUse = state.rules.oldHosts?.useOf(state, schedule.name, pending)
  if (oldUse === 'taken') return { kind: 'skip', reason: 'oldHost' }
  const leftMs = pending.untilMs === 0 || pending.obstacle !== '' ? FOR_EVER : pending.untilMs - now.wallMs
  if (leftMs <= 0) return { kind: 'skip', reason: hasHost(schedule, pending) ? 'late' : 'noHost' }
  // Wait until the leftover is removed. That changes the name, which makes the leader look at the schedule
  // again.
  if (hasLeftover(state, schedule.name)) return wait(leftMs)
  const ignoresAtLeast = pending.isManual || pending.isRepeat
  const obstacle = oldUse === 'held' ? 'oldHost' : obstacleOf(state, schedule, now, ignoresAtLeast)
  if (obstacle === 'running' && now.at < pending.awaitsRunUntilAt)
    return wait(Math.min(leftMs, pending.awaitsRunUntilAt - now.at))
  const waits = obstacle === '' || obstacle === 'oldHost' || pending.waits || schedule.queues
  if (!waits) return { kind: 'skip', reason: obstacle }
  if (obstacle !== pending.obstacle) return { kind: 'holdUp', reason: obstacle }
  if (obstacle !== '') return wait(obstacle === 'atLeast' ? atLeastLeftMs(schedule, now) : FOR_EVER)
  const restMs = Math.max(
    pending.notBeforeAt - now.at,
    pending.awaitsAtLeast ? atLeastLeftMs(schedule, now) : 0,
  )
  if (restMs > 0) return wait(Math.min(leftMs, restMs))
  return { kind: 'wait', ms: leftMs, isReady: true }
}

/**
 * Returns what keeps a run from beginning now, or '' if nothing does. A run ignores the cooldown of an
 * earlier run, but never overtakes a waiter (P3).
 */
export function obstacleOf(
  { claims }: ScheduleReading,
  schedule: ScheduleEntry,
  now: Moment,
  ignoresAtLeast: boolean,
): RunReason {
  const queue = claims.queues.get(schedule.name)
  if (queue?.suspension !== undefined) return 'suspended'
  if (isRunning(schedule)) return 'running'
  if (queue !== undefined) {
    const { granted, waiting, cooldown, storedResult } = queue
    if (granted.count + waiting.count > 0 || storedResult !== undefined || cooldown?.isOfRun === false)
      return 'held'
  }
  return !ignoresAtLeast && atLeastLeftMs(schedule, now) > 0 ? 'atLeast' : ''
}

function atLeastLeftMs({ atLeastMs, begun }: ScheduleEntry, now: Moment): number {
  return begun === undefined ? 0 : atLeastMs - msSince(begun.start, now)
}

export function hasLeftover(state: ScheduleReading, name: string): boolean {
  const queue = state.claims.queues.get(name)
  return [queue?.granted.first, queue?.waiting.first].some((place) => place && state.isOver(place.claim))
}

export function hasHost(schedule: ScheduleEntry, { times }: Pick<PendingRun, 'times'>): boolean {
  return times.length === 0 ? schedule.offers.size > 0 : times.some((key) => hasHostFor(schedule, key))
}

/** Returns the oldest live offer for one of these time keys, or for any key if `keys` is empty. */
export function oldestOffer(
  state: ScheduleReading,
  schedule: ScheduleEntry,
  keys: readonly string[],
): Claim | undefined {
  let oldest: Claim | undefined
  for (const [key, offers] of schedule.offers) {
    if (keys.length > 0 && !keys.includes(key)) continue
    const first = offers
      .values()
      .find((each) => each.id !== schedule.reservation?.claim && !state.isOver(each))
    if (first !== undefined && first.id < (oldest?.id ?? FOR_EVER)) oldest = first
  }
  return oldest
}

/** Returns the earliest cluster time at which a schedule without hosts may be deleted. */
export function keptUntilAt(schedule: ScheduleEntry): number {
  if (schedule.offers.size > 0 || isRunning(schedule)) return FOR_EVER
  const periodsMs = schedule.times.map(({ everyMs }) => 3 * everyMs)
  return schedule.activeAt + Math.max(LIMITS.scheduleKeptMsMin, ...periodsMs)
}

function wait(ms: number): Standstill {
  return { kind: 'wait', ms, isReady: false }
}
