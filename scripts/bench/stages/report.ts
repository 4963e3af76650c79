import { format, markdown } from '../peers/report.js'
import { CPU_PARTS, type CpuParts } from './cpu-parts.js'
import type { Trace } from './trace.js'

/** In Markdown, with a column for each workload. */
export function traceReport(traces: readonly Trace[]): string {
  const traced = traces.filter(({ acquires }) => acquires > 0)
  const sampled = traces.filter(({ cpu }) => cpu.length > 0)
  return [
    ...(traced.length > 0
      ? [stageTable(traced), 'The time since the stage before, as p50 / p99 in ms.']
      : []),
    ...(sampled.length > 0 ? [cpuTable(sampled), 'Percent of a core of leader / follower / client.'] : []),
  ].join('\n\n')
}

function stageTable(traces: readonly Trace[]): string {
  const ms = (us: number): string => (us < 10_000 ? (us / 1_000).toFixed(2) : format(us / 1_000))
  const lines = traces[0]!.stages.flatMap(({ stage }, k) => {
    const rows = traces.map(({ stages }) => stages[k]!)
    const cells = rows.map(({ p50Us, p99Us }) => (Number.isNaN(p50Us) ? '' : `${ms(p50Us)} / ${ms(p99Us)}`))
    return cells.some(Boolean) ? [[stage, ...cells]] : []
  })
  return table('stage', traces, lines)
}

function cpuTable(traces: readonly Trace[]): string {
  const line = (title: string, percentOf: (parts: CpuParts) => number): string[] => [
    title,
    ...traces.map(({ cpu }) => {
      const [client = 0, leader = 0, ...followers] = cpu.map(percentOf)
      return [leader, sum(followers) / followers.length, client].map((each) => each.toFixed(1)).join(' / ')
    }),
  ]
  const lines = CPU_PARTS.map((part) => line(part, (parts) => parts[part] ?? 0))
  return table('part', traces, [...lines, line('total', (parts) => sum(Object.values(parts)))])
}

function table(title: string, traces: readonly Trace[], lines: readonly string[][]): string {
  const speeds = traces.map(({ measurement }) => format(measurement.cyclesPerSecond))
  return markdown(
    [title, ...traces.map(({ workload }) => workload.title)],
    [...lines, ['cycles/s', ...speeds]],
  )
}

function sum(values: readonly number[]): number {
  return values.reduce((total, each) => total + each, 0)
}
