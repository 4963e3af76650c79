import type { ScheduleRun, ScheduleState } from '../../../protocol/lockkeeper/v1/lockkeeper.js'
import {
  conditionOfSchedule,
  momentText,
  outcomeOf,
  runsOf,
  SCHEDULES,
  timesText,
} from '../../printing/schedules.js'
import { useLive } from '../live.js'
import { isPartlyHidden } from '../names.js'
import type { Nodes } from '../nodes.js'
import { linkToSchedule } from '../route.js'
import { readSchedules } from '../schedules.js'
import { useSteadyOrder } from '../steady-order.js'
import { Badge, Escaped, EscapedName } from './marks.js'
import { Heading, Panel } from './panel.js'
import { Problem } from './problem.js'
import { type PageColumn, Table, withViews } from './table.js'

const ROWS_MAX = 200

const SCHEDULE_COLUMNS: readonly PageColumn<ScheduleState>[] = withViews(SCHEDULES, {
  NAME: (schedule) => (
    <span class="lines">
      <a class="name" href={linkToSchedule(schedule.name)}>
        <EscapedName text={schedule.name} />
      </a>
      <span class="note">
        <Escaped text={timesText(schedule)} />
      </span>
    </span>
  ),
  STATE: (schedule) => <Badge of={conditionOfSchedule(schedule)} />,
}).flatMap((column) => (column.title === 'LAST RUN' ? [stripColumn(), column] : column))

function stripColumn(): PageColumn<ScheduleState> {
  return {
    title: 'RECENT RUNS',
    cell: (schedule) => (runsOf(schedule).length === 0 ? '-' : 'runs'),
    view: (schedule) => <Strip runs={runsOf(schedule).toReversed()} />,
  }
}

/** Draws a bar for each run, oldest first. The outcomes differ in shape as well as colour. */
function Strip({ runs }: { readonly runs: readonly ScheduleRun[] }) {
  const outcomes = runs.map((run) => outcomeOf(run).text)
  return (
    <span class="strip" role="img" aria-label={`From the oldest: ${outcomes.join(', ')}`}>
      {runs.map((run, index) => (
        <span
          key={index}
          class={outcomeOf(run).tone}
          data-outcome={outcomes[index]}
          title={`${momentText(run.startMs || run.endMs)}: ${outcomes[index]}`}
        />
      ))}
    </span>
  )
}

export function Schedules({ nodes }: { readonly nodes: Nodes }) {
  const live = useLive(
    async () => ({ schedules: await readSchedules(nodes), isIncomplete: await isPartlyHidden(nodes, '') }),
    'schedules',
  )
  const { schedules = [], isIncomplete = false } = live.value ?? {}
  const rows = useSteadyOrder('schedules', schedules.slice(0, ROWS_MAX))
  return (
    <>
      <Heading
        icon="schedule"
        title="Schedules"
        note="The cluster gives each run to one host, and records how it ended."
      />
      <Problem of={live} />
      <Panel title="All schedules" aside={<p class="note">Trouble comes first.</p>}>
        <Table
          caption="Schedules"
          class="schedules"
          columns={SCHEDULE_COLUMNS}
          rows={rows}
          keyOf={({ name }) => name}
        />
        {live.value && schedules.length === 0 && <p class="empty">There are no schedules.</p>}
        {schedules.length > ROWS_MAX && (
          <p class="foot">
            These are the first {ROWS_MAX} of {schedules.length}. <code>lockkeeper schedules</code> lists all.
          </p>
        )}
        {isIncomplete && <p class="foot">Schedules that you may not read are left out.</p>}
      </Panel>
    </>
  )
}
