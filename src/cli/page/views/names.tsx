import { useState } from 'preact/hooks'
import type { NameInfo } from '../../../client/reading/info.js'
import { noLocksText } from '../../printing/no-locks.js'
import { averageWaitMs, LOCKS, longestHoldMs, longestWaitMs } from '../../printing/top.js'
import { useLive } from '../live.js'
import { isPartlyHidden, linkToName, NAMES_MAX, namesIn } from '../names.js'
import type { Nodes } from '../nodes.js'
import { Problem } from './problem.js'
import { Table } from './table.js'

const ROWS_MAX = 200
const ORDERS = {
  'longest wait': longestWaitMs,
  'hold time': longestHoldMs,
  'average wait': averageWaitMs,
  'number of waiters': ({ waiterCount }: NameInfo) => waiterCount,
} as const

/** The names in use, searched and sorted. */
export function Names({ nodes }: { readonly nodes: Nodes }) {
  const [prefix, setPrefix] = useState('')
  const [order, setOrder] = useState<keyof typeof ORDERS>('longest wait')
  const live = useLive(async () => {
    const names = await namesIn(nodes, prefix)
    return { names, isPartial: names.length === 0 && (await isPartlyHidden(nodes, prefix)) }
  }, `names ${prefix}`)
  const { names, isPartial = false } = live.value ?? {}
  const rankOf = ORDERS[order]
  const sorted = [...(names ?? [])].sort(
    (one, other) => rankOf(other) - rankOf(one) || longestHoldMs(other) - longestHoldMs(one),
  )
  return (
    <section aria-label="Locks">
      <form class="search" onSubmit={(event) => event.preventDefault()}>
        <label>
          Names that begin with
          <input type="search" value={prefix} onInput={(event) => setPrefix(event.currentTarget.value)} />
        </label>
        <label>
          Sorted by
          <select
            value={order}
            onChange={(event) => setOrder(event.currentTarget.value as keyof typeof ORDERS)}
          >
            {Object.keys(ORDERS).map((title) => (
              <option key={title}>{title}</option>
            ))}
          </select>
        </label>
      </form>
      <Problem of={live} />
      <Table
        caption="Locks in use"
        columns={LOCKS}
        rows={sorted.slice(0, ROWS_MAX)}
        linkOf={({ name }) => linkToName(name)}
      />
      <p class="note">{countText(names, prefix, isPartial)}</p>
    </section>
  )
}

function countText(names: readonly NameInfo[] | undefined, prefix: string, isPartial: boolean): string {
  if (names === undefined) return 'Reading…'
  const beginning = prefix === '' ? '' : ` that begin with "${prefix}"`
  if (names.length === 0) return noLocksText(prefix, isPartial)
  if (names.length <= ROWS_MAX) return ''
  const count = names.length < NAMES_MAX ? `of ${names.length}` : `of the first ${NAMES_MAX}`
  return `These are ${ROWS_MAX} ${count} locks${beginning}. Type more of the name to see others.`
}
