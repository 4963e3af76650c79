import type { Registry } from '@prometheus-io/client'
import { conditionOf, isOverdue } from '../../cluster/schedules/condition.js'
import type { ScheduleEntry } from '../../machine/schedules/schedules.js'
import { addMetric } from './metric.js'
import { newFailureMsOf } from './new-failures.js'
import type { ObservedParts } from './node-state.js'

/**
 * Adds the metrics of schedules. Anyone can read metrics, so a name appears only if it has one of the
 * `prefixes` (P12).
 */
export function addScheduleMetrics(
  registry: Registry,
  replica: ObservedParts['replica'],
  prefixes: readonly string[],
): void {
  const hasFailed = (schedule: ScheduleEntry): boolean => schedule.hasFailed
  const isLate = (schedule: ScheduleEntry): boolean => {
    const { scheduleReading, schedules } = replica.machine
    return isOverdue(conditionOf(scheduleReading, schedule, schedules.clock.momentAt(replica.clusterNow())))
  }
  const count = (isCounted: (schedule: ScheduleEntry) => boolean) => (): number =>
    Iterator.from(replica.machine.schedules.values()).reduce((sum, each) => sum + Number(isCounted(each)), 0)
  const isListed = ({ name }: ScheduleEntry): boolean => prefixes.some((prefix) => name.startsWith(prefix))
  const byName = (read: (schedule: ScheduleEntry) => number | boolean) => ({
    labelNames: ['name'],
    read: () =>
      Iterator.from(prefixes.length === 0 ? [] : replica.machine.schedules.values())
        .filter(isListed)
        .map((schedule) => [{ name: schedule.name }, read(schedule)] as const),
  })
  const newFailures = () => {
    const newestMs = new Map([['', 0]])
    for (const schedule of replica.machine.schedules.values()) {
      const name = isListed(schedule) ? schedule.name : ''
      newestMs.set(name, Math.max(newestMs.get(name) ?? 0, newFailureMsOf(schedule)))
    }
    return newestMs.entries().map(([name, ms]) => [{ name }, ms / 1_000] as const)
  }
  for (const metric of [
    {
      name: 'lockkeeper_schedules',
      help: 'Schedules that the cluster knows.',
      read: () => replica.machine.schedules.size,
    },
    {
      name: 'lockkeeper_failed_schedules',
      help: 'Schedules whose last run has failed or was interrupted.',
      read: count(hasFailed),
    },
    {
      name: 'lockkeeper_overdue_schedules',
      help: 'Schedules that should have begun a run more than a minute ago, or whose run hangs.',
      read: count(isLate),
    },
    {
      name: 'lockkeeper_schedule_failed',
      help: '1 if the last run has failed or was interrupted. Only for names with a listed prefix.',
      ...byName(hasFailed),
    },
    {
      name: 'lockkeeper_schedule_overdue',
      help: '1 if the schedule is overdue. Only for names with a listed prefix.',
      ...byName(isLate),
    },
    {
      name: 'lockkeeper_schedule_new_failure_timestamp_seconds',
      help: 'When a failed schedule had its last new failure, or 0. The empty name has the newest of those without a listed prefix.',
      labelNames: ['name'],
      read: newFailures,
    },
    {
      name: 'lockkeeper_schedule_last_success_timestamp_seconds',
      help: 'When the last run that succeeded has ended; 0 if none has. Only for names with a listed prefix.',
      ...byName(({ lastSuccessMs }) => lastSuccessMs / 1_000),
    },
  ])
    addMetric(registry, metric)
}
