import { toNameInfo } from '../../../client/reading/info.js'
import type { ScheduleRun, ScheduleState } from '../../../protocol/lockkeeper/v1/lockkeeper.js'
import {
  conditionOfSchedule,
  distanceText,
  dueTimeText,
  hostsText,
  isInTrouble,
  lastRunOf,
  outcomeOf,
  runColumnsOf,
  runsOf,
  timesText,
  troublesOf,
} from '../../printing/schedules.js'
import { CALLS } from '../calls.js'
import { runAgain, SCHEDULE_INTERVENTIONS } from '../interventions.js'
import { useLive } from '../live.js'
import type { Nodes } from '../nodes.js'
import { linkToName } from '../route.js'
import { mayRunAgain } from '../schedules.js'
import { Intervene, useInterventions } from './intervene.js'
import { Badge, Escaped, EscapedLines } from './marks.js'
import { Facts, Heading, Panel } from './panel.js'
import { Callout, Problem, unreadText } from './problem.js'
import { type PageColumn, Table, withViews } from './table.js'

export function Schedule({ nodes, name }: { readonly nodes: Nodes; readonly name: string }) {
  const live = useLive(() => nodes.call(CALLS.getName, { name }), `schedule ${name}`)
  const interventions = useInterventions(nodes, name, SCHEDULE_INTERVENTIONS)
  const schedule = live.value?.schedule
  if (schedule === undefined)
    return (
      <>
        <Heading
          icon="schedule"
          title={name}
          note={live.value ? 'There is no schedule with this name.' : unreadText(live)}
        />
        <Problem of={live} />
      </>
    )
  const state = toNameInfo(live.value!.name!)
  const mayRun = interventions.allowed.some(({ call }) => call === 'runSchedule')
  // If the last run failed, "Run now" sends that run's due time, to repeat it. Without a time, the cluster
  // would start a run for the present if someone else had just repeated the failed one.
  const last = lastRunOf(schedule)
  const allowed = interventions.allowed.map((choice) =>
    choice.call === 'runSchedule' && last && mayRunAgain(last, schedule)
      ? { ...runAgain(last.dueMs), title: choice.title }
      : choice,
  )
  const note = (
    <>
      <Badge of={conditionOfSchedule(schedule)} /> <Escaped text={timesText(schedule)} />{' '}
      <a href={linkToName(name)}>See its lock</a>
    </>
  )
  return (
    <>
      <Heading icon="schedule" title={name} note={note}>
        <Intervene nodes={nodes} state={state} of={{ ...interventions, allowed }} />
      </Heading>
      <Problem of={live} />
      <ScheduleDetails
        schedule={schedule}
        onRunAgain={
          mayRun ? (dueMs) => interventions.choose({ intervention: runAgain(dueMs), state }) : undefined
        }
      />
    </>
  )
}

interface ScheduleDetailsProps {
  readonly schedule: ScheduleState
  /** Undefined if the user may not start a run. */
  readonly onRunAgain: ((dueMs: number) => void) | undefined
}

function ScheduleDetails({ schedule, onRunAgain }: ScheduleDetailsProps) {
  const { nextMs, lastSuccessMs, hostCount, paused } = schedule
  const trouble = troublesOf(schedule)
    .map(({ text }) => text)
    .join('\n')
  const calmTone = paused ? 'paused' : 'warning'
  const runs = runsOf(schedule)
  const facts = [
    ['Next time', distanceText(nextMs, schedule)],
    ['Last success', distanceText(lastSuccessMs, schedule)],
    ['Hosts', String(hostCount)],
  ] as const
  return (
    <>
      {trouble !== '' && (
        <Callout tone={isInTrouble(schedule) ? 'bad' : calmTone}>
          <EscapedLines text={trouble} />
        </Callout>
      )}
      <Facts facts={facts} />
      <Panel title="Runs" aside={<p class="note">The newest come first.</p>}>
        <Table
          caption="Runs"
          class="runs"
          columns={columnsOf({ schedule, onRunAgain })}
          rows={runs}
          keyOf={({ token, dueMs, endMs }) => token || `${dueMs} ${endMs}`}
        />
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

function columnsOf({ schedule, onRunAgain }: ScheduleDetailsProps): PageColumn<ScheduleRun>[] {
  const columns = runColumnsOf(schedule)
  const message = columns.find(({ title }) => title === 'MESSAGE')!
  const action: PageColumn<ScheduleRun> = {
    title: 'ACTION',
    cell: (run) => (onRunAgain && mayRunAgain(run, schedule) ? 'run again' : ''),
    view: ({ dueMs }) => (
      <button
        type="button"
        aria-label={`Run again: ${dueTimeText(dueMs)}`}
        onClick={() => onRunAgain?.(dueMs)}
      >
        Run again…
      </button>
    ),
  }
  const views = {
    OUTCOME: (run: ScheduleRun) => <Badge of={outcomeOf(run)} />,
    MESSAGE: (run: ScheduleRun) => <EscapedLines text={message.cell(run)} />,
  }
  return [...withViews(columns, views), action]
}
