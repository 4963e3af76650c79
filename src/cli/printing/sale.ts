import type { SaleOptions, SaleState } from '../sale/sale.js'
import { formatCount } from './count.js'
import { formatDuration } from './durations.js'
import type { LockReading } from './lock-figures.js'
import { type Column, renderTable } from './table.js'

export interface SaleReport extends SaleState {
  /** The cluster's lock statistics since the sale began. Undefined in a sale without locks. */
  readonly locks: LockReading | undefined
}

export const PROTECTIONS = {
  none: 'no lock',
  lock: 'a lock, tokens not checked',
  fencing: 'a lock, tokens checked',
} as const

const SALES: readonly Column<SaleReport>[] = [
  { title: 'PROTECTION', cell: ({ protection }) => PROTECTIONS[protection] },
  { title: 'SERVED', align: 'right', cell: ({ served }) => String(served) },
  { title: 'SOLD', align: 'right', cell: ({ sold }) => String(sold) },
  { title: 'OVERSOLD', align: 'right', cell: ({ oversold }) => String(oversold) },
  {
    title: 'LATE WRITES',
    align: 'right',
    cell: ({ lateWrites, protection }) =>
      lateWrites === 0 ? '-' : `${lateWrites} ${protection === 'fencing' ? 'refused' : 'accepted'}`,
  },
  {
    title: 'TIME TO GET A LOCK (P99)',
    align: 'right',
    cell: ({ locks }) => (locks?.waitP99Ms === undefined ? '-' : formatDuration(locks.waitP99Ms)),
  },
  {
    title: 'LOCKS/S',
    align: 'right',
    cell: ({ locks }) => (locks === undefined ? '-' : locks.locksPerS.toFixed(0)),
  },
]

export function saleText(options: SaleOptions, reports: readonly SaleReport[]): string {
  return `${introductionText(options)}\n\n${renderTable(SALES, reports)}`
}

export function introductionText({ buyers, stock, servers, pauses, crashes, ttlMs }: SaleOptions): string {
  const counts = [formatCount(stock, 'item'), formatCount(buyers, 'buyer'), formatCount(servers, 'server')]
  const faults = `servers freeze ${formatCount(pauses, 'time')} and crash ${formatCount(crashes, 'time')}`
  return `${counts.join(', ')}. In the middle of purchases, ${faults}. The locks have a TTL of ${formatDuration(ttlMs)}.`
}

export function conclusionOf(report: SaleReport): string {
  return CONCLUSIONS[report.protection](report)
}

const CONCLUSIONS: Readonly<Record<SaleState['protection'], (report: SaleReport) => string>> = {
  none: ({ oversold }) =>
    `Without a lock, servers read the same stock at the same time, and sell the same items: ${oversoldText(oversold)}.`,
  lock: ({ lateWrites, oversold }) =>
    `With a lock, one server sells at a time. But one that froze had lost the lock when it continued, and overwrote the stock (${formatCount(lateWrites, 'late write')}): ${oversoldText(oversold)}.`,
  fencing: ({ lateWrites, oversold }) =>
    `With fencing tokens, the shop refused ${formatCount(lateWrites, 'late write')}, because it had seen a greater token: ${oversoldText(oversold)}.`,
}

function oversoldText(oversold: number): string {
  return oversold === 0 ? 'nothing was oversold' : `${formatCount(oversold, 'item')} oversold`
}
