import type { ScheduleState } from '../../../protocol/lockkeeper/v1/lockkeeper.js'
import { formatCount } from '../../printing/count.js'
import type { LockReading } from '../../printing/lock-figures.js'
import { isInTrouble } from '../../printing/schedules.js'
import { useLive } from '../live.js'
import type { Nodes } from '../nodes.js'
import { readSchedules } from '../schedules.js'
import { useInAge } from './age.js'
import { Charts } from './chart.js'
import { Names } from './names.js'
import { Callout } from './problem.js'

interface OverviewProps {
  readonly nodes: Nodes
  readonly figures: readonly LockReading[]
}

export function Overview({ nodes, figures }: OverviewProps) {
  const { value: schedules = [], problem, readAt } = useLive(() => readSchedules(nodes), 'schedules')
  useInAge(readAt)
  return (
    <>
      {problem === undefined ? (
        <ScheduleSummary schedules={schedules} />
      ) : (
        <Callout tone="warning">
          <a href="#/schedules">The schedules could not be read.</a>
        </Callout>
      )}
      <Charts readings={figures} />
      <Names nodes={nodes} schedules={new Map(schedules.map((schedule) => [schedule.name, schedule]))} />
    </>
  )
}

/** The summary is shown even when all is well, so that the rows below don't move when a job fails. */
function ScheduleSummary({ schedules }: { readonly schedules: readonly ScheduleState[] }) {
  if (schedules.length === 0) return null
  const count = schedules.filter(isInTrouble).length
  const all = formatCount(schedules.length, 'schedule')
  return (
    <Callout tone={count === 0 ? 'good' : 'bad'}>
      <a href="#/schedules">
        {count === 0 ? 'No schedule is' : `${count} of ${all} ${count === 1 ? 'is' : 'are'}`} in trouble.
      </a>
    </Callout>
  )
}
