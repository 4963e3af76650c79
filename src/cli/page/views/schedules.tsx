import { toNameInfo } from '../../../client/reading/info.js'
import type { ScheduleRun, ScheduleState } from '../../../protocol/lockkeeper/v1/lockkeeper.js'
import {
  conditionOfSchedule,
  distanceText,
  hostsText,
  momentText,
  outcomeOf,
  RUNS,
  runsOf,
  SCHEDULES,
  timesText,
  troubleFirst,
  troubleLines,
} from '../../printing/schedules.js'
import { printable } from '../../printing/table.js'
import { CALLS } from '../calls.js'
import { SCHEDULE_INTERVENTIONS } from '../interventions.js'
import { useLive } from '../live.js'
import { isPartlyHidden } from '../names.js'
import type { Nodes } from '../nodes.js'
import { linkToName, linkToSchedule } from '../route.js'
import { Intervene } from './intervene.js'
import { Badge, Escaped } from './marks.js'
import { Facts, Heading, Panel } from './panel.js'
import { Callout, Problem, unreadText } from './problem.js'
import { type PageColumn, Table, withViews } from './table.js'

const PAGE_SIZE = 1_000
const ROWS_MAX = 200

const SCHEDULE_COLUMNS: readonly PageColumn<ScheduleState>[] = withViews(SCHEDULES, {
  NAME: (schedule) => (
    <span class="lines">
      <a class="name" href={linkToSchedule(schedule.name)}>
        <Escaped text={schedule.name} />
      </a>
      <span class="note">
        <Escaped text={timesText(schedule)} />
      </span>
    </span>
  ),
  STATE: (schedule) => <Badge of={conditionOfSchedule(schedule)} />,
})
  .map((column) => ({ ...column, isMinor: ['WHERE', 'TOOK'].includes(column.title) }))
  .flatMap((column) => (column.title === 'LAST RUN' ? [stripColumn(), column] : column))

const RUN_COLUMNS = withViews(RUNS, { OUTCOME: (run) => <Badge of={outcomeOf(run)} /> })

function stripColumn(): PageColumn<ScheduleState> {
  return {
    title: 'RECENT RUNS',
    cell: (schedule) => (runsOf(schedule).length === 0 ? '-' : 'runs'),
    view: (schedule) => <Strip runs={runsOf(schedule).toReversed()} />,
  }
}

/** The oldest comes first. Each outcome has its own shape, so that the colours only repeat it. */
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

/** It reads all of them, because any may be in trouble. */
async function readSchedules(nodes: Nodes): Promise<{ schedules: ScheduleState[]; isIncomplete: boolean }> {
  const all: ScheduleState[] = []
  for (let hasMore = true; hasMore;) {
    const after = all.at(-1)?.name ?? ''
    const page = await nodes.call(CALLS.listSchedules, { prefix: '', after, pageSize: PAGE_SIZE })
    all.push(...page.schedules)
    hasMore = page.hasMore && page.schedules.length > 0
  }
  return { schedules: troubleFirst(all), isIncomplete: await isPartlyHidden(nodes, '') }
}

export function Schedules({ nodes }: { readonly nodes: Nodes }) {
  const live = useLive(() => readSchedules(nodes), 'schedules')
  const { schedules = [], isIncomplete = false } = live.value ?? {}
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
          rows={schedules.slice(0, ROWS_MAX)}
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

/** One schedule, with its runs. */
export function Schedule({ nodes, name }: { readonly nodes: Nodes; readonly name: string }) {
  const live = useLive(() => nodes.call(CALLS.getName, { name }), `schedule ${name}`)
  const { name: state, schedule } = live.value ?? {}
  const note = schedule ? (
    <>
      <Badge of={conditionOfSchedule(schedule)} /> <Escaped text={timesText(schedule)} />{' '}
      <a href={linkToName(name)}>See its lock</a>
    </>
  ) : (
    ((live.value && 'There is no schedule with this name.') ?? unreadText(live))
  )
  return (
    <>
      <Heading icon="schedule" title={name} note={note}>
        {schedule && <Intervene nodes={nodes} state={toNameInfo(state!)} choices={SCHEDULE_INTERVENTIONS} />}
      </Heading>
      <Problem of={live} />
      {schedule && <ScheduleDetails schedule={schedule} />}
    </>
  )
}

function ScheduleDetails({ schedule }: { readonly schedule: ScheduleState }) {
  const { nextMs, lastSuccessMs, hostCount, failed, overdue } = schedule
  const trouble = troubleLines(schedule).map(printable).join('\n')
  const runs = runsOf(schedule)
  const facts = [
    ['Next time', distanceText(nextMs, schedule)],
    ['Last success', distanceText(lastSuccessMs, schedule)],
    ['Hosts', String(hostCount)],
  ] as const
  return (
    <>
      {trouble !== '' && <Callout tone={failed || overdue ? 'bad' : 'paused'}>{trouble}</Callout>}
      <Facts facts={facts} />
      <Panel title="Runs" aside={<p class="note">The newest come first.</p>}>
        <Table caption="Runs" columns={RUN_COLUMNS} rows={runs} keyOf={(run) => runs.indexOf(run)} />
        {runs.length === 0 && <p class="empty">No run has been due yet.</p>}
        {hostCount > 0 && (
          <p class="foot">
            Hosts: <Escaped text={hostsText(schedule)} />
          </p>
        )}
      </Panel>
    </>
  )
}
