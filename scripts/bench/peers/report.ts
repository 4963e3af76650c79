import { init } from 'echarts'
import { quantile } from '../quantile.js'
import type { ComparisonRow } from './compare.js'
import type { Measurement } from './measure.js'

const { format } = new Intl.NumberFormat('en-US', { maximumSignificantDigits: 3 })
const HEAD = [
  'workload',
  'service',
  'cycles/s',
  'range',
  'ratio',
  'p50',
  'p99',
  'max',
  'failed',
  'CPU',
  'MiB',
]
const COLORS = ['#1f6feb', '#d97706', '#15803d', '#9ca3af', '#4b5563']
const PANEL = { width: 440, height: 150 }

export const LEGEND =
  'Medians of the rounds. ratio: cycles/s of Lockkeeper divided by those of the service, in the same round. ' +
  'Times are those of a cycle, in ms.\nCPU: ms per 1,000 cycles of leader / follower / client. MiB: memory of the leader.'

/** In Markdown. */
export function comparisonTable(rows: readonly ComparisonRow[]): string {
  const cells = [
    HEAD,
    ...rows.map((row) => cellsOf(row, rows.find(({ workload }) => workload === row.workload)!)),
  ]
  const widths = HEAD.map((_, k) => Math.max(...cells.map((line) => line[k]!.length)))
  cells.splice(
    1,
    0,
    widths.map((width) => '-'.repeat(width)),
  )
  return cells.map((line) => `| ${line.map((cell, k) => cell.padEnd(widths[k]!)).join(' | ')} |`).join('\n')
}

/** In SVG: cycles per second, with a panel for each workload. */
export function comparisonChart(rows: readonly ComparisonRow[]): string {
  const services = [...new Set(rows.map(({ service }) => service))]
  const panels = [...new Set(rows.map(({ workload }) => workload))].map((workload, k) => ({
    text: `${workload.title}: cycles/s`,
    bars: rows.filter((row) => row.workload === workload),
    left: (k % 2) * PANEL.width,
    top: Math.floor(k / 2) * PANEL.height,
  }))
  const size = { width: 2 * PANEL.width, height: Math.ceil(panels.length / 2) * PANEL.height }
  const chart = init(null, null, { renderer: 'svg', ssr: true, ...size })
  chart.setOption({
    animation: false,
    backgroundColor: 'white',
    title: panels.map(({ text, left, top }) => ({ text, left, top: top + 5, textStyle: { fontSize: 14 } })),
    grid: panels.map(({ left, top, bars }) => ({
      left: left + 90,
      top: top + 32,
      width: 280,
      height: 21 * bars.length,
    })),
    xAxis: panels.map((_, gridIndex) => ({ gridIndex, show: false, max: 'dataMax' })),
    yAxis: panels.map(({ bars }, gridIndex) => ({
      gridIndex,
      inverse: true,
      data: bars.map(({ service }) => service),
    })),
    series: panels.map(({ bars }, k) => ({
      type: 'bar',
      xAxisIndex: k,
      yAxisIndex: k,
      label: { show: true, position: 'right', formatter: ({ value }: { value: number }) => format(value) },
      data: bars.map(({ service, rounds }) => ({
        value: median(rounds.map(({ cyclesPerSecond }) => cyclesPerSecond)),
        itemStyle: { color: COLORS[services.indexOf(service)] },
      })),
    })),
  })
  const svg = chart.renderToSVGString()
  chart.dispose()
  return `${svg}\n`
}

/** `first`: the row of Lockkeeper for the same workload. */
function cellsOf(row: ComparisonRow, first: ComparisonRow): string[] {
  const { workload, service, rounds } = row
  const shown = (figure: keyof Measurement): string => format(median(rounds.map((round) => round[figure])))
  const rates = rounds.map(({ cyclesPerSecond }) => cyclesPerSecond)
  const cpu = [shown('leaderCpuMs'), shown('followerCpuMs'), shown('clientCpuMs')].join(' / ')
  return [
    row === first ? workload.title : '',
    service,
    shown('cyclesPerSecond'),
    `${format(Math.min(...rates))}–${format(Math.max(...rates))}`,
    row === first ? '' : median(rates.map((rate, k) => first.rounds[k]!.cyclesPerSecond / rate)).toFixed(2),
    ...(['p50Ms', 'p99Ms', 'maxMs', 'failed'] as const).map(shown),
    ...(workload.killsLeader ? ['', ''] : [cpu, shown('leaderMiB')]),
  ]
}

function median(values: number[]): number {
  return quantile(
    values.sort((a, b) => a - b),
    0.5,
  )
}
