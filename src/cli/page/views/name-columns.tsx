import type { NameInfo } from '../../../client/reading/info.js'
import type { ScheduleState } from '../../../protocol/lockkeeper/v1/lockkeeper.js'
import { formatCount } from '../../printing/count.js'
import { formatDuration } from '../../printing/durations.js'
import { type Condition, conditionOf, kindOf, longestWaitMs, waitToneOf } from '../../printing/kinds.js'
import { unavailability } from '../../printing/name.js'
import { conditionOfSchedule, isInTrouble, timesText } from '../../printing/schedules.js'
import { TOP } from '../../printing/top.js'
import { linkToSchedule } from '../route.js'
import { Icon } from './icons.js'
import {
  Badge,
  ClientLink,
  Escaped,
  KindIcon,
  NameLink,
  sentenceCase,
  shortened,
  WaitMeter,
} from './marks.js'
import type { PageColumn } from './table.js'

export interface NameRow extends NameInfo {
  readonly schedule?: ScheduleState | undefined
}

/** The columns of `lockkeeper top`, as the page draws them. */
export const NAME_COLUMNS: readonly PageColumn<NameRow>[] = [
  {
    ...TOP.name,
    view: (row) => (row.schedule ? <ScheduleCell schedule={row.schedule} /> : <NameCell state={row} />),
  },
  { ...TOP.state, view: (row) => <Badge of={conditionOfRow(row)} /> },
  {
    title: 'HELD BY',
    cell: (state) => remarkOf(state)?.title ?? TOP.holder.cell(state),
    // For a name without claims, this cell also covers the next three columns, which would show only dashes.
    span: ({ holderCount, waiterCount }) => (holderCount + waiterCount === 0 ? 4 : 1),
    view: (state) => <HolderCell state={state} />,
  },
  TOP.heldFor,
  { ...TOP.waiting, cell: ({ waiterCount }) => (waiterCount === 0 ? '-' : String(waiterCount)) },
  { ...TOP.longestWait, view: (state) => <WaitMeter ms={longestWaitMs(state)} tone={waitToneOf(state)} /> },
  { ...TOP.averageWait, isMinor: true },
]

/** Returns the name's kind and, for a semaphore, its usage: 'Semaphore, 3 of 5'. */
export function kindText(state: NameInfo): string {
  const kind = kindOf(state)
  if (kind === 'once') return 'Run once'
  if (kind === 'unused') return 'No claims'
  if (kind !== 'semaphore') return sentenceCase(kind)
  const { holders, holderCount, waiters } = state
  const capacity = state.capacity ?? (holders[0] ?? waiters[0])!.capacity
  const used = holders.reduce((sum, { permits }) => sum + permits, 0)
  return `Semaphore, ${used}${holders.length < holderCount ? '+' : ''} of ${capacity}`
}

/**
 * Returns the row's badge. A schedule that is idle or in trouble shows its own condition instead of its
 * lock's, because the lock's "cooldown" between runs would hide a failed run.
 */
function conditionOfRow(row: NameRow): Condition {
  const { schedule, holderCount, waiterCount } = row
  const isClaimed = holderCount + waiterCount > 0
  return schedule && (isInTrouble(schedule) || !isClaimed) ? conditionOfSchedule(schedule) : conditionOf(row)
}

function ScheduleCell({ schedule }: { readonly schedule: ScheduleState }) {
  return (
    <span class="with-tile">
      <span class="tile round">
        <Icon name="schedule" />
      </span>
      <span class="lines">
        <NameLink name={schedule.name} to={linkToSchedule(schedule.name)} />{' '}
        <small>
          Schedule: <Escaped text={timesText(schedule)} />
        </small>
      </span>
    </span>
  )
}

function NameCell({ state }: { readonly state: NameInfo }) {
  return (
    <span class="with-tile">
      <KindIcon kind={kindOf(state)} />
      <span class="lines">
        <NameLink name={state.name} text={state.unknownKey ?? state.name} />{' '}
        <small>
          {kindText(state)}
          {state.description !== undefined && <Escaped text={`: ${shortened(state.description)}`} />}
        </small>
      </span>
    </span>
  )
}

function HolderCell({ state }: { readonly state: NameInfo }) {
  const { holders, holderCount, members, memberCount } = state
  const [first] = holderCount > 0 ? holders : members
  const count = holderCount > 0 ? formatCount(holderCount, 'holder') : formatCount(memberCount, 'member')
  const others = (holderCount || memberCount) - 1
  const remark = remarkOf(state)
  const detail = remark?.detail || (others > 0 ? count : first?.label)
  return (
    <span class="lines">
      <span>
        {first === undefined ? remark?.title : <ClientLink claim={first} />}
        {others > 0 && <span class="count"> +{others}</span>}
      </span>{' '}
      {detail && (
        <small>
          <Escaped text={detail} />
        </small>
      )}{' '}
      {holderCount > 0 && kindOf(state) === 'election' && (
        <small class="value">
          Value: <Escaped text={shortened(first!.data)} />
        </small>
      )}
    </span>
  )
}

/** Returns why the name is not being granted, if there is a reason besides its holders. */
function remarkOf(state: NameInfo): { title: string; detail: string } | undefined {
  if (state.unknownKey !== undefined)
    return { title: 'The outcome is unknown', detail: 'It needs "lockkeeper settle".' }
  const { suspension, storedResult, storedResultLeftMs } = state
  const reason = unavailability({ ...state, suspension: suspension && { ...suspension, note: '' } })
  if (reason !== undefined) return { title: sentenceCase(reason), detail: suspension?.note ?? '' }
  if (storedResult === undefined) return undefined
  return { title: `Done, and stored for ${formatDuration(storedResultLeftMs)}`, detail: storedResult.data }
}
