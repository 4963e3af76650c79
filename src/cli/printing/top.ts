import type { NameInfo } from '../../client/index.js'
import { ownerText } from './claims.js'
import type { Report } from './cluster.js'
import { statusText } from './cluster-text.js'
import { formatCount } from './count.js'
import { formatDuration } from './durations.js'
import { healthOf } from './health.js'
import { averageWaitMs, conditionOf, kindOf, longestHoldMs, longestWaitMs, waitToneOf } from './kinds.js'
import { noLocksText } from './no-locks.js'
import { type Column, painted, printable, renderTable } from './table.js'

export interface TopScreen {
  readonly rows: number
  readonly columns: number
  readonly hasColors: boolean
}

/** Renders the cluster status and the most urgent names. `names` is undefined if no node could list them. */
export function topText(
  reports: readonly Report[],
  names: readonly NameInfo[] | undefined,
  screen: TopScreen,
  isPartial = false,
): string {
  const { text, tone, detail } = healthOf(reports)
  const health = `${screen.hasColors ? painted(text, tone) : text}: ${printable(detail)}`
  const status = `${health}\n${statusText(reports)}`
  if (names === undefined) return status
  if (names.length === 0) return `${status}\n\n${noLocksText('', isPartial)}`
  const linesMax = Math.max(2, screen.rows - status.split('\n').length - 1)
  const rows = names.toSorted(byUrgency).slice(0, linesMax - 1)
  // Drop rows until the table fits, because a row can take several lines in a narrow terminal.
  while (rows.length > 1 && tableOf(rows, screen).split('\n').length > linesMax) rows.pop()
  return `${status}\n\n${tableOf(rows, screen)}`
}

/** The longest waits come first, then unknown keys, suspensions and cooldowns, then the longest holds. */
export function byUrgency(one: NameInfo, other: NameInfo): number {
  const waitMs = (state: NameInfo): number => (waitToneOf(state) === 'quiet' ? 0 : longestWaitMs(state))
  const paused = (state: NameInfo): number =>
    state.unknownKey === undefined ? Number(conditionOf(state).tone === 'paused') : 2
  return (
    waitMs(other) - waitMs(one) || paused(other) - paused(one) || longestHoldMs(other) - longestHoldMs(one)
  )
}

/** Leaves out the least important columns if that keeps each name on one line. */
function tableOf(rows: readonly NameInfo[], { columns: width, hasColors }: TopScreen): string {
  const { name, kind, state, waiting, longestWait, averageWait, heldFor, holder } = TOP
  // Without a terminal, keep a fixed column order for scripts.
  if (width === Number.POSITIVE_INFINITY)
    return renderTable([name, waiting, longestWait, averageWait, heldFor, holder, kind, state], rows, width)
  const client = { ...holder, cell: (row: NameInfo) => holdersText(row, false) }
  const choices = [
    [name, kind, state, waiting, longestWait, averageWait, heldFor, holder],
    [name, kind, state, waiting, longestWait, heldFor, holder],
    [name, kind, state, waiting, longestWait, heldFor, client],
    [name, kind, state, waiting, longestWait, client],
    [name, state, waiting, longestWait, client],
  ]
  const fitting = choices.find((columns) => !renderTable(columns, rows, width).includes('\n\n'))
  return renderTable(fitting ?? choices[0]!, rows, width, hasColors)
}

export const TOP = {
  name: { title: 'NAME', cell: ({ name }) => name },
  kind: { title: 'KIND', cell: (state) => kindOf(state).replace('unused', '-') },
  state: {
    title: 'STATE',
    cell: (state) => conditionOf(state).text,
    tone: (state) => conditionOf(state).tone,
  },
  waiting: { title: 'WAITING', align: 'right', cell: ({ waiterCount }) => String(waiterCount) },
  longestWait: {
    title: 'LONGEST WAIT',
    align: 'right',
    cell: (state) => (state.waiterCount === 0 ? '-' : formatDuration(longestWaitMs(state))),
    tone: waitToneOf,
  },
  averageWait: {
    title: 'AVERAGE WAIT',
    align: 'right',
    cell: (state) => (state.usage?.grants ? formatDuration(averageWaitMs(state)) : '-'),
  },
  heldFor: {
    title: 'HELD FOR',
    align: 'right',
    cell: (state) => (state.holderCount === 0 ? '-' : formatDuration(longestHoldMs(state))),
  },
  holder: { title: 'HOLDER', cell: (state) => holdersText(state, true) },
} as const satisfies Record<string, Column<NameInfo>>

function holdersText({ holders: [holder], holderCount, memberCount }: NameInfo, withLabel: boolean): string {
  if (holder === undefined) return memberCount === 0 ? '-' : formatCount(memberCount, 'member')
  const first = ownerText(withLabel ? holder : { ...holder, label: '' })
  return holderCount > 1 ? `${first} and ${holderCount - 1} more` : first
}
