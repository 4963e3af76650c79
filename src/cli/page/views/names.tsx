import { useLayoutEffect, useRef } from 'preact/hooks'
import type { NameInfo } from '../../../client/reading/info.js'
import type { ScheduleState } from '../../../protocol/lockkeeper/v1/lockkeeper.js'
import { averageWaitMs, conditionOf, kindOf, longestHoldMs, waitToneOf } from '../../printing/kinds.js'
import { noLocksText } from '../../printing/no-locks.js'
import { isInTrouble } from '../../printing/schedules.js'
import { byUrgency } from '../../printing/top.js'
import { useLive } from '../live.js'
import { isPartlyHidden, NAMES_MAX, namesIn } from '../names.js'
import type { Nodes } from '../nodes.js'
import { useParameter } from '../route.js'
import { useSteadyOrder } from '../steady-order.js'
import { Icon } from './icons.js'
import { NAME_COLUMNS, type NameRow } from './name-columns.js'
import { Panel } from './panel.js'
import { Problem, unreadText } from './problem.js'
import { Table } from './table.js'

type NameOrder = (one: NameRow, other: NameRow) => number

const ROWS_MAX = 200

const descending =
  (rankOf: (state: NameRow) => number): NameOrder =>
  (one, other) =>
    rankOf(other) - rankOf(one) || byUrgency(one, other)

/** Ranks contended names first, then schedules in trouble, then the rest. */
function urgentRankOf(row: NameRow): number {
  if (waitToneOf(row) !== 'quiet') return 2
  return Number(row.schedule !== undefined && isInTrouble(row.schedule))
}

/** The first order is the default, as is the first of `FILTERS`. */
const ORDERS: readonly { readonly title: string; readonly compare: NameOrder }[] = [
  { title: 'Longest wait', compare: descending(urgentRankOf) },
  { title: 'Longest hold', compare: descending(longestHoldMs) },
  { title: 'Average wait', compare: descending(averageWaitMs) },
  { title: 'Most waiters', compare: descending(({ waiterCount }) => waiterCount) },
  { title: 'Name', compare: (one, other) => (one.name < other.name ? -1 : 1) },
]

const FILTERS: readonly { readonly title: string; readonly has: (state: NameInfo) => boolean }[] = [
  { title: 'All', has: () => true },
  { title: 'Long waits', has: (state) => waitToneOf(state) === 'bad' },
  {
    title: 'Not granted',
    has: (state) => conditionOf(state).tone === 'paused' || conditionOf(state).text === 'unknown',
  },
  { title: 'Locks', has: (state) => kindOf(state).endsWith('lock') },
  { title: 'Semaphores', has: (state) => kindOf(state) === 'semaphore' },
  { title: 'Elections', has: (state) => kindOf(state) === 'election' },
  { title: 'Groups', has: (state) => kindOf(state) === 'group' },
  { title: 'Run once', has: (state) => kindOf(state) === 'once' },
]

interface NamesProps {
  readonly nodes: Nodes
  readonly schedules: ReadonlyMap<string, ScheduleState>
}

export function Names({ nodes, schedules }: NamesProps) {
  const [prefix, setPrefix] = useParameter('prefix')
  const [show, setShow] = useParameter('show')
  const [sort, setSort] = useParameter('sort')
  const live = useLive(async () => {
    const names = await namesIn(nodes, prefix)
    return { names, isPartial: names.length === 0 && (await isPartlyHidden(nodes, prefix)) }
  }, `names ${prefix}`)
  // Until a new search returns, filter the previous result.
  const last = useRef<readonly NameInfo[]>([])
  last.current = live.value?.names ?? last.current
  const names = last.current.filter(({ name }) => name.startsWith(prefix))
  const filter = FILTERS.find(({ title }) => title === show) ?? FILTERS[0]!
  const order = ORDERS.find(({ title }) => title === sort) ?? ORDERS[0]!
  const matches = names
    .filter(filter.has)
    .map((state) => ({ ...state, schedule: schedules.get(state.name) }))
    .sort(order.compare)
  const rows = useSteadyOrder('names', matches.slice(0, ROWS_MAX))
  const remark =
    live.value === undefined && matches.length === 0
      ? unreadText(live)
      : remarkOn(live.value, matches.length, prefix)
  const controls = (
    <div class="controls">
      <Search prefix={prefix} onInput={setPrefix} />
      <label class="sort">
        Sort by
        <select value={order.title} onChange={(event) => setSort(event.currentTarget.value)}>
          {ORDERS.map(({ title }) => (
            <option key={title}>{title}</option>
          ))}
        </select>
      </label>
    </div>
  )
  return (
    <Panel title="Names in use" aside={controls}>
      <Filters names={names} chosen={filter.title} onChoose={setShow} />
      <Problem of={live} />
      <Table
        caption="Names in use"
        class="names"
        columns={NAME_COLUMNS}
        rows={rows}
        keyOf={({ name }) => name}
      />
      {remark !== '' && <p class={rows.length === 0 ? 'empty' : 'foot'}>{remark}</p>}
    </Panel>
  )
}

function Search({
  prefix,
  onInput,
}: {
  readonly prefix: string
  readonly onInput: (prefix: string) => void
}) {
  const input = useRef<HTMLInputElement>(null)
  useLayoutEffect(() => {
    const focus = (event: KeyboardEvent): void => {
      if (event.key !== '/' || event.ctrlKey || event.metaKey || event.target === input.current) return
      event.preventDefault()
      input.current!.focus()
    }
    addEventListener('keydown', focus)
    return () => removeEventListener('keydown', focus)
  }, [])
  return (
    <div class="search">
      <Icon name="search" />
      <input
        ref={input}
        type="search"
        aria-label="Names that begin with"
        aria-keyshortcuts="/"
        placeholder="Names that begin with…"
        autocapitalize="off"
        spellcheck={false}
        value={prefix}
        onInput={(event) => onInput(event.currentTarget.value)}
      />
      <kbd>/</kbd>
    </div>
  )
}

interface FiltersProps {
  readonly names: readonly NameInfo[]
  readonly chosen: string
  readonly onChoose: (title: string) => void
}

function Filters({ names, chosen, onChoose }: FiltersProps) {
  return (
    <fieldset class="filters" aria-label="Show">
      {FILTERS.map(({ title, has }) => (
        <button key={title} type="button" aria-pressed={title === chosen} onClick={() => onChoose(title)}>
          {title} <span class="count">{names.filter(has).length}</span>
        </button>
      ))}
    </fieldset>
  )
}

function remarkOn(
  listing: { readonly names: readonly NameInfo[]; readonly isPartial: boolean } | undefined,
  matchCount: number,
  prefix: string,
): string {
  if (listing === undefined) return ''
  const { names, isPartial } = listing
  if (names.length === 0) return noLocksText(prefix, isPartial)
  const more = 'Type more of the name to see others.'
  if (names.length >= NAMES_MAX) return `Only the first ${NAMES_MAX} names were read. ${more}`
  if (matchCount === 0) return 'No name in use matches this filter.'
  return matchCount > ROWS_MAX ? `These are ${ROWS_MAX} of ${matchCount} names. ${more}` : ''
}
