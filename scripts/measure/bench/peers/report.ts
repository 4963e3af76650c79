import { quantile } from '../quantile.js'
import { type ComparisonRow, isWithinCapacity } from './compare.js'
import { LATE_MS, LOSS_PERCENT_MAX, LOST_MS, type Measurement, WINDOW_MS } from './figures.js'
import type { Workload } from './workloads.js'

const THREE_DIGITS = new Intl.NumberFormat('en-US', { maximumSignificantDigits: 3 })
const CPUS = ['leaderCpu', 'followerCpu', 'clientCpu'] as const

/** `first`: the row of Lockkeeper for the same workload. */
type ReportCell = (row: ComparisonRow, first: ComparisonRow) => string

interface ReportTable {
  readonly shows: (workload: Workload) => boolean
  readonly columns: Readonly<Record<string, ReportCell>>
  readonly legend: string
}

const TIMES = { p50: medianOf('p50Ms'), p99: medianOf('p99Ms'), max: medianOf('maxMs') }

const TABLES: readonly ReportTable[] = [
  {
    shows: ({ rate, cycle }) => rate === undefined && cycle !== 'handover',
    columns: {
      'cycles/s': medianOf('cyclesPerSecond'),
      range,
      ratio,
      ...TIMES,
      failed: medianOf('failed'),
      CPU: cpuPerCycles,
      MiB: medianOf('leaderMiB'),
    },
    legend:
      'Medians of the rounds. ratio: cycles/s of Lockkeeper divided by those of the service, in the same round. ' +
      'Times are those of a cycle, in ms.\nCPU: ms per 1,000 cycles of leader / follower / client. MiB: memory of the leader.',
  },
  {
    shows: ({ cycle }) => cycle === 'hot',
    columns: { p50: medianOf('handoverP50Ms'), p99: medianOf('handoverP99Ms') },
    legend: 'From the call of a release until the next holder has its grant, in ms.',
  },
  {
    shows: ({ cycle }) => cycle === 'handover',
    columns: TIMES,
    legend: 'From the call of a release until the waiter has its grant, in ms.',
  },
  {
    shows: ({ idleSessions }) => idleSessions !== undefined,
    columns: {
      live: ({ rounds }) => median(rounds.map(({ liveSessions }) => liveSessions)).toLocaleString('en-US'),
      'cycles/s': medianOf('cyclesPerSecond'),
      'loss %': medianOf('lossPercent'),
      ...TIMES,
      'CPU %': (row, first) => CPUS.map((cpu) => medianOf(cpu)(row, first)).join(' / '),
      MiB: medianOf('leaderMiB'),
    },
    legend:
      `live: sessions at the end. loss: cycles at a fixed rate that had not succeeded ${format(LOST_MS)} ms after they were due.\n` +
      'CPU: percent of a core of leader / follower / client.',
  },
  {
    shows: ({ killsLeader = false }) => killsLeader,
    columns: {
      'cycles/s': medianOf('cyclesPerSecond'),
      outage: medianOf('outageMs'),
      ...TIMES,
      failed: byWindow('failed'),
      late: byWindow('late'),
    },
    legend:
      `Cycles at a fixed rate, in each window of ${WINDOW_MS / 1_000} s after the kill. ` +
      `late: not finished ${LATE_MS} ms after they were due.\noutage: from the kill to the next grant, in ms.`,
  },
]

/** In Markdown. */
export function comparisonReport(rows: readonly ComparisonRow[]): string {
  const tables = TABLES.flatMap(({ shows, columns, legend }) => {
    const shown = rows.filter(({ workload }) => shows(workload))
    const lines = shown.map((row) => {
      const first = shown.find(({ workload }) => workload === row.workload)!
      const cells = Object.values(columns).map((cell) => (row.rounds.length > 0 ? cell(row, first) : '–'))
      return [row === first ? row.workload.title : '', row.service, ...cells]
    })
    return lines.length > 0 ? [markdown(['workload', 'service', ...Object.keys(columns)], lines), legend] : []
  })
  const failures = rows
    .filter(({ failure }) => failure !== undefined)
    .map(
      ({ service, workload, rounds }) =>
        `Failed in round ${rounds.length + 1}: ${service}, ${workload.title}.`,
    )
  return [...tables, ...capacities(rows), ...failures].join('\n\n')
}

export function format(value: number): string {
  return Number.isFinite(value) ? THREE_DIGITS.format(value) : '–'
}

/** Of the values that were measured. */
export function median(values: readonly number[]): number {
  const ascending = values.filter(Number.isFinite).sort((a, b) => a - b)
  return ascending.length > 0 ? quantile(ascending, 0.5) : Number.NaN
}

function capacities(rows: readonly ComparisonRow[]): string[] {
  const steps = rows.filter(({ workload }) => workload.hasSteps)
  return [...new Set(steps.map(({ service }) => service))].map((service) => {
    const own = steps.filter((row) => row.service === service)
    const over = own.findIndex((row) => !isWithinCapacity(row))
    const capacity =
      over < 0
        ? `at least ${own.at(-1)!.workload.title}`
        : (own[over - 1]?.workload.title ?? 'below the first step')
    return `Capacity of ${service}, with all sessions live and at most ${LOSS_PERCENT_MAX} % loss: ${capacity}.`
  })
}

function markdown(head: readonly string[], lines: readonly string[][]): string {
  const widths = head.map((title, k) => Math.max(title.length, ...lines.map((line) => line[k]!.length)))
  return [head, widths.map((width) => '-'.repeat(width)), ...lines]
    .map((line) => `| ${line.map((cell, k) => cell.padEnd(widths[k]!)).join(' | ')} |`)
    .join('\n')
}

function medianOf(figure: Exclude<keyof Measurement, 'windows'>): ReportCell {
  return ({ rounds }) => format(median(rounds.map((round) => round[figure])))
}

function byWindow(figure: 'failed' | 'late'): ReportCell {
  return ({ rounds }) =>
    rounds[0]!.windows.map((_, k) => median(rounds.map(({ windows }) => windows[k]![figure]))).join(', ')
}

function range({ rounds }: ComparisonRow): string {
  const rates = rounds.map(({ cyclesPerSecond }) => cyclesPerSecond)
  return `${format(Math.min(...rates))}–${format(Math.max(...rates))}`
}

function ratio(row: ComparisonRow, first: ComparisonRow): string {
  const ratios = row.rounds
    .slice(0, first.rounds.length)
    .map(({ cyclesPerSecond }, k) => first.rounds[k]!.cyclesPerSecond / cyclesPerSecond)
  return row === first || ratios.length === 0 ? '' : median(ratios).toFixed(2)
}

function cpuPerCycles({ rounds }: ComparisonRow): string {
  // A percent of a core is 10 ms per second.
  return CPUS.map((cpu) =>
    format(median(rounds.map((round) => (10 * round[cpu] * 1_000) / round.cyclesPerSecond))),
  ).join(' / ')
}
