import type { NameInfo } from '../../client/index.js'
import { ownerText } from './claims.js'
import type { Report } from './cluster.js'
import { statusText } from './cluster-text.js'
import { formatDuration } from './durations.js'
import { noLocksText } from './no-locks.js'
import { type Column, renderTable } from './table.js'

/** The cluster, and the names with the longest waits. `names` is undefined if there is no leader to ask. */
export function topText(
  reports: readonly Report[],
  names: readonly NameInfo[] | undefined,
  rowsMax: number,
  isPartial = false,
): string {
  const status = statusText(reports)
  if (names === undefined) return status
  const sorted = [...names].sort(
    (a, b) => longestWaitMs(b) - longestWaitMs(a) || longestHoldMs(b) - longestHoldMs(a),
  )
  const linesMax = Math.max(2, rowsMax - status.split('\n').length - 1)
  const rows = sorted.slice(0, linesMax - 1)
  // In a narrow terminal, a row takes more than one line.
  while (rows.length > 1 && renderTable(LOCKS, rows).split('\n').length > linesMax) rows.pop()
  return [status, '', names.length === 0 ? noLocksText('', isPartial) : renderTable(LOCKS, rows)].join('\n')
}

export const LOCKS: readonly Column<NameInfo>[] = [
  { title: 'NAME', cell: ({ name }) => name },
  { title: 'WAITING', align: 'right', cell: ({ waiterCount }) => String(waiterCount) },
  {
    title: 'LONGEST WAIT',
    align: 'right',
    cell: (state) => (state.waiterCount === 0 ? '-' : formatDuration(longestWaitMs(state))),
  },
  {
    title: 'AVERAGE WAIT',
    align: 'right',
    cell: (state) =>
      state.usage === undefined || state.usage.grants === 0 ? '-' : formatDuration(averageWaitMs(state)),
  },
  {
    title: 'HELD FOR',
    align: 'right',
    cell: (state) => (state.holderCount === 0 ? '-' : formatDuration(longestHoldMs(state))),
  },
  { title: 'HOLDER', cell: ({ holders: [holder] }) => (holder === undefined ? '-' : ownerText(holder)) },
]

/** In ms; 0 without waiters. */
export function longestWaitMs({ waiters }: NameInfo): number {
  return waiters.reduce((longest, { elapsedMs }) => Math.max(longest, elapsedMs), 0)
}

export function longestHoldMs({ holders }: NameInfo): number {
  return holders.reduce((longest, { elapsedMs }) => Math.max(longest, elapsedMs), 0)
}

/** Of the claims that were granted while the node was running that replied. */
export function averageWaitMs({ usage }: NameInfo): number {
  return usage === undefined ? 0 : usage.waitedMs / Math.max(1, usage.grants)
}
