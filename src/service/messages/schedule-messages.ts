/** Converts the messages of hosts: their offers to run a schedule, and the reports that they get. */
import type {
  Offer,
  Refused,
  ReportedReply,
  RequestId,
  RunReason,
  RunSchedule,
} from '../../machine/commands/command.js'
import { LIMITS } from '../../machine/commands/limits.js'
import { refuse } from '../../machine/commands/refusals.js'
import { ownSpellingOf } from '../../platform/cron/cron-spelling.js'
import { InputError } from '../../platform/input/input-error.js'
import {
  type AcquireRequest,
  type RunScheduleRequest,
  type ScheduleReport,
  ScheduleReportKind,
} from '../../protocol/lockkeeper/v1/lockkeeper.js'

/** Cron expressions are normalized before they go into the log. */
export function toOffer({ schedule, run = 0, repeatable = false }: AcquireRequest): Offer | Refused {
  if (schedule === undefined)
    return refuse('INVALID', 'the mode CLAIM_MODE_SCHEDULE needs the field schedule')
  const { everyMs, atLeastMs, queueWhenLate: queues } = schedule
  const timeZone = schedule.timeZone || (schedule.cron === '' ? '' : 'UTC')
  // An overlong expression is left as it is, for validation to refuse.
  const isRewritten = schedule.cron !== '' && schedule.cron.length <= 2 * LIMITS.cronBytesMax
  try {
    const cron = isRewritten ? ownSpellingOf(schedule.cron) : schedule.cron
    return { run, cron, timeZone, everyMs, atLeastMs, queues, repeatable }
  } catch (error) {
    if (!(error instanceof InputError)) throw error
    return refuse('INVALID', `cron '${schedule.cron}' ${error.message}`)
  }
}

export function toRunSchedule(
  numbers: RequestId,
  { name, earlier }: RunScheduleRequest,
): RunSchedule | Refused {
  if (earlier === undefined) return { op: 'runSchedule', ...numbers, name, dueMs: 0 }
  if (name === '' && earlier.dueMs > 0) return { op: 'runSchedule', ...numbers, ...earlier }
  return refuse('INVALID', 'no run was started; give either name, or earlier with its own name and due_ms')
}

/**
 * The text for each reason why a run is delayed, skipped or interrupted. Hosts see these texts, so they must
 * reveal nothing confidential.
 */
export const CAUSES: Readonly<Record<RunReason, string>> = {
  '': '',
  suspended: 'its name is suspended',
  running: 'the run before it has not ended',
  held: 'its name is held, awaited or in cooldown',
  atLeast: 'another run has begun within its minimum distance',
  oldHost: 'a host of release 0.10.0 has taken this time',
  clockSetBack: 'its last due time lies in the future, because the clocks were set back',
  noHost: 'no host was waiting for it',
  late: 'it could not begin within an hour',
  superseded: 'a later run became due before it could begin',
  missed: 'the cluster was unavailable, or its clock has jumped',
  dropped: 'no host offers this time any more',
  restored: 'the cluster was restored from a backup, and the old one may have run it',
  lost: 'its host lost its session',
  released: 'its host released the lock without an outcome',
  forced: 'its lock was taken by force',
  givenBack: 'its host stopped it early, and left it to be repeated',
}

/**
 * The suggested command includes `--due`, so that the new run gets the same `once` keys as the run that it
 * replaces.
 */
function startIt(dueMs: number): string {
  const due = dueMs === 0 ? '' : ` --due ${new Date(dueMs).toISOString()}`
  return `start it with "lockkeeper schedules run NAME${due}" if it is still needed`
}

const REMEDIES: Readonly<Partial<Record<RunReason, string>>> = {
  suspended: 'end that with "lockkeeper resume"',
  running: 'make that end earlier, or let late runs queue',
  held: '"lockkeeper why" shows who has it, or when its cooldown ends',
  atLeast: 'make that distance shorter than the time between two runs',
  clockSetBack: 'wait until then, or run "lockkeeper schedules forget", after which times may repeat',
}

const REPORT_KINDS = {
  skipped: ScheduleReportKind.SKIPPED,
  interrupted: ScheduleReportKind.INTERRUPTED,
  heldUp: ScheduleReportKind.HELD_UP,
} as const

export function toReport({ about, reason, dueMs }: ReportedReply): ScheduleReport {
  const message =
    about === 'interrupted'
      ? `${CAUSES[reason]}; check what it has done. Unless the job may repeat, no host starts it again, so ${startIt(dueMs)}`
      : explanationOf(about, reason, dueMs)
  return { kind: REPORT_KINDS[about], dueMs, message }
}

export function explanationOf(about: 'skipped' | 'heldUp', reason: RunReason, dueMs = 0): string {
  if (about === 'heldUp' && ['running', 'atLeast', 'oldHost'].includes(reason)) return CAUSES[reason]
  return `${CAUSES[reason]}; ${REMEDIES[reason] ?? startIt(dueMs)}`
}
