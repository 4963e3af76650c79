import type { ScheduleOptions } from '../../../src/client/index.js'
import type { Random } from '../../../src/testing/simulated/random.js'
import { HOUR, MINUTE, SECOND } from './spans.js'

/** When a job runs. The times of `cron` are the multiples of its period, so the judge needs no parser. */
export interface JobTiming {
  readonly periodMs: number
  readonly cron: string | undefined
}

/** A job as its author has written it. Only its timing is ever edited. */
export interface JobDefinition {
  readonly name: string
  timing: JobTiming
  readonly strict: boolean
  readonly whenLate: 'skip' | 'queue'
  readonly atLeastMs: number
  readonly atMostMs: number | undefined
  /** A run takes between half of this and all of it. */
  readonly takesMs: number
  readonly failsShare: number
  readonly atAbort: 'goes on' | 'gives up' | 'declares not done'
  /** An episode sets this for the next run. */
  next: 'fails' | 'hangs' | undefined
}

const CRON_MINUTES = [1, 1, 2, 5, 5, 10, 15, 30]
const EVERY_MINUTES = [1, 3, 7, 20, 60, 24 * 60]

export function drawJob(name: string, random: Random): JobDefinition {
  const isLong = random.chance(0.15)
  const timing = isLong
    ? cronTiming(random.pick([30, 180, 180]), random)
    : drawTiming(random.chance(0.65), random)
  const periodMs = Math.min(timing.periodMs, HOUR)
  const shortMs = random.pick([2, 2, SECOND, 3 * SECOND, 20 * SECOND, 0.6 * periodMs, 1.6 * periodMs])
  const takesMs = isLong ? 2 * HOUR : shortMs
  return {
    name,
    timing,
    strict: random.chance(isLong ? 0.25 : 0.6),
    whenLate: random.chance(0.3) ? 'queue' : 'skip',
    atLeastMs: random.chance(0.2) ? random.pick([0.5, 1.5]) * periodMs : 0,
    atMostMs: random.chance(0.15) ? Math.ceil(random.pick([0.9, 3]) * takesMs) + SECOND : undefined,
    takesMs,
    failsShare: random.pick([0, 0, 0.1]),
    atAbort: random.pick(['goes on', 'gives up', 'declares not done'] as const),
    next: undefined,
  }
}

/** Most edits keep the kind of the timing, and some keep all of today's times. */
export function editedTiming({ cron, periodMs }: JobTiming, random: Random): JobTiming {
  if (cron !== undefined && random.chance(0.4)) return cronTiming(periodMs / MINUTE, random)
  return drawTiming((cron !== undefined) !== random.chance(0.1), random)
}

export function optionsOf(job: JobDefinition): Omit<ScheduleOptions, 'onError'> {
  const { timing, strict, whenLate, atLeastMs, atMostMs } = job
  return {
    ...(timing.cron === undefined ? { every: `${timing.periodMs}ms` as const } : { cron: timing.cron }),
    ...(atMostMs === undefined ? {} : { atMost: `${atMostMs}ms` as const }),
    atLeast: `${atLeastMs}ms`,
    strict,
    whenLate,
  }
}

export function isTimeOf({ cron, periodMs }: JobTiming, ms: number): boolean {
  return cron !== undefined && ms % periodMs === 0
}

/** For `every`, this counts from a start at `ms`. */
export function timeAfter({ cron, periodMs }: JobTiming, ms: number): number {
  return cron === undefined ? ms + periodMs : (Math.floor(ms / periodMs) + 1) * periodMs
}

export function timingText({ cron, periodMs }: JobTiming): string {
  return cron === undefined ? `every ${periodMs / MINUTE}m` : `cron '${cron}'`
}

function drawTiming(isCron: boolean, random: Random): JobTiming {
  if (isCron) return cronTiming(random.pick(CRON_MINUTES), random)
  return { cron: undefined, periodMs: random.pick(EVERY_MINUTES) * MINUTE }
}

/** A story begins on a Monday and ends before Friday, so the weekdays only change the spelling. */
function cronTiming(minutes: number, random: Random): JobTiming {
  const times = minutes < 60 ? `*/${minutes} *` : `0 */${minutes / 60}`
  return { cron: `${times} * * ${random.pick(['*', '1-5', '1-6'])}`, periodMs: minutes * MINUTE }
}
