/** Handles the acquire of a host, which begins a run, receives a report, or waits as an offer. */
import type { ClaimLifecycle } from '../claims/claim-lifecycle.js'
import type { Acquire, CommandReply, Offer, Refused } from '../commands/command.js'
import { LIMITS } from '../commands/limits.js'
import * as refusals from '../commands/refusals.js'
import type { Claim } from '../names/queues.js'
import type { OfferedTime, PendingRun } from '../records/generated.js'
import type { Session } from '../sessions/sessions.js'
import { applyRules, clearName, takeReport } from './advance.js'
import { change, nowOf, withoutReport } from './changes.js'
import { hasLeftover, obstacleOf, oldestOffer } from './next-step.js'
import { shortened } from './periods.js'
import {
  hasHostFor,
  hostCountOf,
  NO_HISTORY,
  PERIOD_KEY,
  type ScheduleEntry,
  timeKeyOf,
} from './schedules.js'

type Offering = Acquire & { readonly offer: Offer }

const NOT_ITS_TURN = refusals.refuse(
  'TIMEOUT',
  'the run was not started, because the name is not free, or another run has begun within at_least_ms',
)

/** @param checkRoom returns a refusal if a new claim of the session would exceed a limit */
export function offer(
  lifecycle: ClaimLifecycle,
  session: Session,
  command: Offering,
  checkRoom: () => Refused | undefined,
): CommandReply {
  const { schedules } = lifecycle
  if (!schedules.clock.isCurrent) return refusals.CLOCK_UNKNOWN
  const name = command.names[0]!
  clearName(lifecycle, name)
  if (hasLeftover(lifecycle, name)) return refusals.LEFTOVERS_IN_THE_WAY
  const known = schedules.get(name)
  const refusal = reservedOffer(lifecycle, known, command)
    ? undefined
    : (checkRoom() ?? checkSchedule(lifecycle, session, known, command))
  if (refusal !== undefined) return refusal
  const schedule = known ?? create(lifecycle, session, name)
  if (timeKeyOf(command.offer) === '') return tryOnce(lifecycle, session, schedule, command)
  register(lifecycle, schedule, command.offer)
  const isReady = applyRules(lifecycle, schedule)
  // Register again, because this host does not count as waiting yet, so `applyRules` may have dropped its
  // expression.
  register(lifecycle, schedule, command.offer)
  const reserved = reservedOffer(lifecycle, schedule, command)
  const reply = replyAtOnce(
    lifecycle,
    session,
    schedule,
    command,
    isReady && isItsTurn(lifecycle, schedule, command),
  )
  if (reserved !== undefined) lifecycle.endWait(reserved, refusals.CANCELLED, 'cancelled')
  if (reply !== undefined) return reply
  const claim = lifecycle.enter(session, command)
  schedules.addOffer(claim)
  return { kind: 'queued', claim: claim.id }
}

/**
 * Returns a report or a new run, or undefined if the host must wait. Reports go first, or a host that always
 * has a run would never receive one. Each run is delayed only once, so that reports cannot starve it.
 */
function replyAtOnce(
  lifecycle: ClaimLifecycle,
  session: Session,
  schedule: ScheduleEntry,
  command: Offering,
  mayBegin: boolean,
): CommandReply | undefined {
  const report = schedule.reports.find(({ notBeforeAt }) => notBeforeAt <= lifecycle.at)
  if (
    mayBegin &&
    (report === undefined || schedule.isOpenToAll || reservedOffer(lifecycle, schedule, command))
  )
    return begin(lifecycle, session, schedule, command)
  if (mayBegin) change(lifecycle, schedule, { isOpenToAll: true })
  return report && takeReport(lifecycle, schedule, report)
}

function tryOnce(
  lifecycle: ClaimLifecycle,
  session: Session,
  schedule: ScheduleEntry,
  command: Offering,
): CommandReply {
  change(lifecycle, schedule, { atLeastMs: command.offer.atLeastMs, activeAt: lifecycle.at })
  const obstacle = obstacleOf(lifecycle, schedule, nowOf(lifecycle), false)
  if (obstacle === '') return begin(lifecycle, session, schedule, command)
  lifecycle.entryEvents.noteRefusal(command.names)
  return NOT_ITS_TURN
}

/** Returns the reserved offer that this request continues after an `askAgain` reply. */
function reservedOffer(
  { claims }: ClaimLifecycle,
  schedule: ScheduleEntry | undefined,
  command: Offering,
): Claim | undefined {
  const claim = schedule?.reservation && claims.get(schedule.reservation.claim)!
  const isSame = claim?.session === command.session && claim.offer!.run === command.offer.run
  return isSame && timeKeyOf(claim.offer!) === timeKeyOf(command.offer) ? claim : undefined
}

/**
 * True if this host may begin the pending run. Once a reservation has lapsed, any host may: otherwise slow
 * hosts would pass the reservation around forever.
 */
function isItsTurn(lifecycle: ClaimLifecycle, schedule: ScheduleEntry, command: Offering): boolean {
  const { times } = schedule.pending!
  if (times.length > 0 && !times.includes(timeKeyOf(command.offer))) return false
  if (schedule.isOpenToAll || reservedOffer(lifecycle, schedule, command)) return true
  return schedule.reservation === undefined && oldestOffer(lifecycle, schedule, times) === undefined
}

function checkSchedule(
  lifecycle: ClaimLifecycle,
  session: Session,
  schedule: ScheduleEntry | undefined,
  { names, offer }: Offering,
): Refused | undefined {
  const result = lifecycle.claims.queues.get(names[0]!)?.storedResult
  if (result !== undefined) return refusals.otherUse(result.name, 'work that is done once')
  const { names: max } = lifecycle.access.rules.quotaOf(session.principal)
  if (max > 0 && session.usage.names + (schedule === undefined ? 2 : 1) > max)
    return refusals.tooManyNames(max)
  if (schedule === undefined) {
    if (lifecycle.schedules.size < LIMITS.schedulesMax) return undefined
    return refusals.limitReached(
      'schedules',
      LIMITS.schedulesMax,
      'retire some with "lockkeeper schedules forget"',
    )
  }
  if (hostCountOf(schedule) >= LIMITS.claimsPerNameMax)
    return refusals.limitReached('hosts per schedule', LIMITS.claimsPerNameMax, 'stop some')
  const key = timeKeyOf(offer)
  const others = schedule.times.map(timeKeyOf).filter((each) => each !== key && hasHostFor(schedule, each))
  if (key === '' || others.length < LIMITS.timesPerScheduleMax) return undefined
  return refusals.limitReached(
    'times per schedule',
    LIMITS.timesPerScheduleMax,
    'give this one a name of its own',
  )
}

function create(
  { schedules, claims, at }: ClaimLifecycle,
  { principal }: Session,
  name: string,
): ScheduleEntry {
  const policy = {
    times: [],
    atLeastMs: 0,
    queues: false,
    reservation: undefined,
    heldKeys: [],
  }
  return schedules.create({
    kind: 'schedule',
    id: claims.nextId++,
    name,
    user: principal.name,
    ...policy,
    ...NO_HISTORY,
    activeAt: at,
  })
}

/**
 * Adds the offered cron expression or period to the schedule. It stays even without a host, so that no run is
 * lost while hosts restart. At the limit, it replaces the oldest one that has no host.
 */
function register(lifecycle: ClaimLifecycle, schedule: ScheduleEntry, offered: Offer): void {
  const { cron, timeZone, everyMs, atLeastMs, queues } = offered
  const key = timeKeyOf(offered)
  let times: readonly OfferedTime[] = schedule.times.map((time) =>
    timeKeyOf(time) === key ? { ...time, everyMs } : time,
  )
  if (!times.some((time) => timeKeyOf(time) === key)) {
    const replaced =
      times.length < LIMITS.timesPerScheduleMax
        ? undefined
        : times.find((time) => !hasHostFor(schedule, timeKeyOf(time)))
    times = [
      ...times.filter((time) => time !== replaced),
      { cron, timeZone, everyMs, since: nowOf(lifecycle) },
    ]
  }
  const period = shortened(lifecycle, schedule, schedule.period, everyMs)
  const pending = pendingAfterOffer(lifecycle, schedule, key)
  change(lifecycle, schedule, { times, atLeastMs, queues, period, pending, activeAt: lifecycle.at })
}

function pendingAfterOffer(
  { rules }: ClaimLifecycle,
  schedule: ScheduleEntry,
  key: string,
): PendingRun | undefined {
  const { pending } = schedule
  if (!rules.remembersReplacedTime || pending === undefined || pending.times.length === 0) return pending
  return {
    ...pending,
    wasReplaced: !pending.times.some((each) => each === key || hasHostFor(schedule, each)),
  }
}

/**
 * Begins a run. Its claim gets a minimum hold and a lock delay, whose cooldowns keep ordinary claims off the
 * name.
 */
function begin(
  lifecycle: ClaimLifecycle,
  session: Session,
  schedule: ScheduleEntry,
  command: Offering,
): CommandReply {
  const { run, cron, everyMs, atLeastMs, repeatable } = command.offer
  const time = timeKeyOf(command.offer)
  const pending = time === '' ? undefined : schedule.pending
  const cooldown = lifecycle.claims.queues.get(schedule.name)?.cooldown
  if (cooldown !== undefined) lifecycle.endAttribute(cooldown)
  const lockDelayMs = time === '' ? 0 : Math.max(atLeastMs, repeatable ? 0 : everyMs)
  // Reuse the options if they are unchanged, because `claimBytes` recognizes default options by identity.
  const isSame = command.options.minHoldMs === atLeastMs && command.options.lockDelayMs === lockDelayMs
  const options = isSame ? command.options : { ...command.options, minHoldMs: atLeastMs, lockDelayMs }
  const claim = lifecycle.enter(session, { ...command, options, offer: undefined, isRun: true })
  const { token } = lifecycle.grant(claim)
  const start = nowOf(lifecycle)
  const host = command.label || session.label
  const repeated = pending?.isRepeat ? schedule.begun?.run : undefined
  change(lifecycle, schedule, {
    begun: {
      claim: claim.id,
      run,
      token,
      host,
      user: session.principal.name,
      start,
      time,
      everyMs,
      repeatable,
      pending,
    },
    pending: pending === undefined ? schedule.pending : undefined,
    period: time === PERIOD_KEY ? { start, lengthMs: everyMs } : schedule.period,
    runs: schedule.runs.map((each) => (each.run === repeated ? { ...each, run: 0 } : each)),
    reports: withoutReport(schedule, 'heldUp'),
    isOpenToAll: false,
    owedSinceMs: 0,
  })
  return { kind: 'began', claim: claim.id, token, dueMs: cron === '' ? 0 : pending!.dueMs }
}
