import { useRef } from 'preact/hooks'
import type { Report } from '../../printing/cluster.js'
import {
  FENCED_OFF,
  isHealthy,
  type NodeRow,
  OTHER_FOUNDING,
  rowsOf,
  UNREACHABLE,
} from '../../printing/cluster.js'
import { NODES, summaryOf, warningsOf } from '../../printing/cluster-text.js'
import { type Counters, countersIn, figuresBetween, type LockReading } from '../../printing/lock-figures.js'
import { useLive } from '../live.js'
import type { Nodes } from '../nodes.js'
import { Chart } from './chart.js'
import { Table } from './table.js'

const READINGS_MAX = 300

/** Whether the cluster works, and if not, what to do. */
export function Summary({ reports }: { readonly reports: readonly Report[] }) {
  const rows = rowsOf(reports)
  return (
    <section aria-live="polite">
      <p class={isHealthy(reports) ? 'summary' : 'alarm'}>{summaryOf(reports, rows)}</p>
      {warningsOf(reports, rows).map((warning) => (
        <p key={warning} class="warning">
          {warning}
        </p>
      ))}
    </section>
  )
}

export function NodeTable({ reports }: { readonly reports: readonly Report[] }) {
  const rows = rowsOf(reports)
  const isBad = ({ role }: NodeRow): boolean => [UNREACHABLE, FENCED_OFF, OTHER_FOUNDING].includes(role)
  return <Table caption="Nodes" columns={NODES} rows={rows} isBad={isBad} />
}

/** The figures since the page was opened. */
export function Charts({ nodes }: { readonly nodes: Nodes }) {
  const last = useRef<Counters>(undefined)
  const readings = useRef<readonly LockReading[]>([])
  useLive(async () => {
    const counters = countersIn(await nodes.metrics(), Date.now() / 1_000)
    const figures = last.current && figuresBetween(last.current, counters)
    last.current = counters
    if (figures !== undefined) readings.current = [...readings.current, figures].slice(-READINGS_MAX)
  }, 'metrics')
  const times = readings.current.map(({ atS }) => atS)
  const valuesOf = (key: keyof LockReading) => readings.current.map((figures) => figures[key])
  return (
    <section class="charts" aria-label="Figures">
      <Chart title="Lock wait (p99)" unit=" ms" times={times} values={valuesOf('waitP99Ms')} />
      <Chart title="Had to wait" unit=" %" times={times} values={valuesOf('waitedPercent')} />
      <Chart title="Locks" unit="/s" times={times} values={valuesOf('locksPerS')} />
      <Chart title="Deadlocks refused" unit="/s" times={times} values={valuesOf('deadlocksPerS')} />
    </section>
  )
}
