import type { Clock } from '../../../platform/clock.js'
import { CronTimes } from '../../../platform/cron/cron-times.js'
import { ScheduleMissedError } from '../../errors.js'
import { KEPT_MS_MAX } from '../../options.js'
import { roughly } from '../../reports/report.js'
import { atGrowingIntervals } from '../../time/cadence.js'
import type { HostOffer } from './offered-run.js'

interface RunInProgress {
  readonly offer: HostOffer
  readonly dueMs: number | undefined
  /** Nothing is reported before this time has passed. */
  readonly quietMs?: number | undefined
  remedy(): string
}

/**
 * Reports the runs that are skipped during a long run. The cluster sends such reports only to hosts that are
 * waiting for a run. Reports begin when the next run is one TTL late, and repeat at growing intervals until
 * the result is disposed of.
 */
export function reportSkippedRuns(
  { clock, ttlMs }: { readonly clock: Clock; readonly ttlMs: number },
  { offer, dueMs = 0, quietMs = 0, remedy }: RunInProgress,
  report: (error: ScheduleMissedError) => void,
): Disposable {
  return atGrowingIntervals(clock, Math.max(periodAfter(dueMs, offer), quietMs) + ttlMs, (tookMs) => {
    const cause = `the run before it still runs here after ${roughly(tookMs)}`
    report(new ScheduleMissedError(offer.name, undefined, `${cause}; ${remedy()}`))
  })
}

function periodAfter(dueMs: number, { everyMs, cron = '', timeZone }: HostOffer): number {
  return everyMs || Math.min(CronTimes.of(cron, timeZone || 'UTC').after(dueMs) - dueMs, KEPT_MS_MAX)
}
