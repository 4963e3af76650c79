import { availableParallelism } from 'node:os'
import { init } from 'echarts'
import type { ComparisonRow } from './compare.js'
import { LOST_MS } from './figures.js'
import { format, median } from './report.js'

const COLORS = ['#1f6feb', '#d97706', '#15803d', '#9ca3af', '#4b5563', '#7c3aed']
const SYMBOLS = ['circle', 'rect', 'triangle', 'diamond']
const AXIS = { type: 'log', nameLocation: 'middle', minorTick: { show: true, splitNumber: 9 } } as const

/** In SVG: the p99 of each service against the rate of the sweep. A line reaches the top where its service is saturated. */
export function sweepChart(all: readonly ComparisonRow[]): string {
  const rows = all.filter(({ workload, rounds }) => workload.steps === 'rates' && rounds.length > 0)
  if (rows.length === 0) throw new Error('no chart was drawn, because no service has run the sweep')
  const { workers, clients } = rows[0]!.workload
  const services = [...new Set(rows.map(({ service }) => service))]
  const chart = init(null, null, { renderer: 'svg', ssr: true, width: 800, height: 440 })
  chart.setOption({
    animation: false,
    backgroundColor: 'white',
    color: COLORS,
    title: {
      left: 'center',
      top: 8,
      text: 'Time to acquire and release a lock (lower is better)',
      subtext: `${workers.toLocaleString('en-US')} names on ${clients} connections. Three warm nodes and their clients share ${availableParallelism()} cores.`,
    },
    legend: { bottom: 8, itemGap: 48 },
    grid: { left: 90, right: 40, top: 72, bottom: 88 },
    xAxis: { ...AXIS, name: 'cycles per second', nameGap: 28, max: 'dataMax' },
    yAxis: {
      ...AXIS,
      name: 'p99 in ms',
      nameGap: 56,
      max: LOST_MS,
      axisLabel: { formatter: (ms: number) => `${ms < LOST_MS ? '' : '≥ '}${format(ms)}` },
    },
    series: services.map((service, k) => ({
      ...lineOf(rows.filter((row) => row.service === service)),
      symbol: SYMBOLS[k % SYMBOLS.length],
    })),
  })
  const svg = chart.renderToSVGString()
  chart.dispose()
  return `${svg}\n`
}

function lineOf(steps: readonly ComparisonRow[]): object {
  const { service, release } = steps[0]!
  const data = steps.map(({ workload, rounds }) => [
    workload.rate,
    Math.min(LOST_MS, median(rounds.map(({ p99Ms }) => p99Ms))),
  ])
  return { type: 'line', name: release ?? service, symbolSize: 8, clip: false, data }
}
