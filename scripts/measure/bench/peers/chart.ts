import { init } from 'echarts'
import type { ComparisonRow } from './compare.js'
import { format, median } from './report.js'

const COLORS = ['#1f6feb', '#d97706', '#15803d', '#9ca3af', '#4b5563', '#7c3aed']
const PANEL = { width: 440, height: 150 }

/** In SVG: cycles per second, with a panel for each workload at full speed. */
export function comparisonChart(all: readonly ComparisonRow[]): string {
  const rows = all.filter(({ workload, rounds }) => workload.rate === undefined && rounds.length > 0)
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
