import type { NameInfo } from '../../../client/reading/info.js'
import { formatCount } from '../../printing/count.js'
import { formatDuration } from '../../printing/durations.js'
import { conditionOf, kindOf, longestWaitMs, waitToneOf } from '../../printing/kinds.js'
import { unavailability } from '../../printing/name.js'
import { TOP } from '../../printing/top.js'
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

/** The columns of `lockkeeper top`, as the page draws them. */
export const NAME_COLUMNS: readonly PageColumn<NameInfo>[] = [
  { ...TOP.name, view: (state) => <NameCell state={state} /> },
  { ...TOP.state, view: (state) => <Badge of={conditionOf(state)} /> },
  {
    title: 'HELD BY',
    cell: (state) => remarkOf(state)?.title ?? TOP.holder.cell(state),
    // Without claims, the figures that follow would be a row of dashes.
    span: ({ holderCount, waiterCount }) => (holderCount + waiterCount === 0 ? 4 : 1),
    view: (state) => <HolderCell state={state} />,
  },
  TOP.heldFor,
  { ...TOP.waiting, cell: ({ waiterCount }) => (waiterCount === 0 ? '-' : String(waiterCount)) },
  { ...TOP.longestWait, view: (state) => <WaitMeter ms={longestWaitMs(state)} tone={waitToneOf(state)} /> },
  { ...TOP.averageWait, isMinor: true },
]

/** The kind, and for a semaphore how full it is: 'Semaphore, 3 of 5 permits'. */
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
      )}
    </span>
  )
}

/** Why the name is not granted. */
function remarkOf(state: NameInfo): { title: string; detail: string } | undefined {
  if (state.unknownKey !== undefined)
    return { title: 'The outcome is unknown', detail: 'It needs "lockkeeper settle".' }
  const { suspension, storedResult, storedResultLeftMs } = state
  const reason = unavailability({ ...state, suspension: suspension && { ...suspension, note: '' } })
  if (reason !== undefined) return { title: sentenceCase(reason), detail: suspension?.note ?? '' }
  if (storedResult === undefined) return undefined
  return { title: `Done, and stored for ${formatDuration(storedResultLeftMs)}`, detail: storedResult.data }
}
