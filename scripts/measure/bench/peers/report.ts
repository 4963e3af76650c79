import { table } from '../../../build/generate/markdown.js'
import { type ComparisonRow, isWithinCapacity } from './compare.js'
import {
  FIRST_CYCLES,
  LATE_MS,
  LOSS_PERCENT_MAX,
  LOST_MS,
  type Measurement,
  TIMER_SLACK_MS,
  WINDOW_MS,
} from './figures.js'
import type { Workload } from './workloads.js'

const THREE_DIGITS = new Intl.NumberFormat('en-US', { maximumSignificantDigits: 3 })
const CPUS = ['leaderCpu', 'followerCpu', 'clientCpu'] as const

export type RoundFigure = Exclude<keyof Measurement, 'windows'>

/** `first`: the row of Lockkeeper for the same workload. */
type ReportCell = (row: ComparisonRow, first: ComparisonRow) => string

interface ReportTable {
  readonly shows: (workload: Workload) => boolean
  readonly columns: Readonly<Record<string, ReportCell>>
  readonly legend: string
}

const TIMES = { p50: medianOf('p50Ms'), p99: medianOf('p99Ms'), max: medianOf('maxMs') }
const TIMES_AT_RATE = { ...TIMES, lateness: mediansOf('latenessP50Ms', 'latenessP99Ms') }

const USAGE = { 'CPU %': mediansOf(...CPUS), MiB: mediansOf('leaderMiB', 'leaderResidentMiB') }
const USAGE_LEGEND = 'CPU: percent of a core of leader / follower / client.'
const LOSS_LEGEND = `loss: cycles that had not succeeded ${format(LOST_MS)} ms after they were due.`

const TABLES: readonly ReportTable[] = [
  {
    shows: ({ rate, cycle, syncMs }) => rate === undefined && cycle !== 'handover' && !syncMs,
    columns: {
      'cycles/s': medianOf('cyclesPerSecond'),
      range: rangeOf('cyclesPerSecond'),
      ratio: ratioOf('cyclesPerSecond'),
      ...TIMES,
      'p50 ratio': ratioOf('p50Ms'),
      failed: medianOf('failed'),
      CPU: cpuPerCycles,
      MiB: USAGE.MiB,
    },
    legend: 'CPU: ms per 1,000 cycles of leader / follower / client.',
  },
  {
    shows: ({ newNodesAfter, workers, roundTripMs, syncMs }) =>
      newNodesAfter !== undefined && workers === 1 && !roundTripMs && !syncMs,
    columns: { p50: medianOf('firstP50Ms'), range: rangeOf('firstP50Ms'), ratio: ratioOf('firstP50Ms') },
    legend: `Of the first ${format(FIRST_CYCLES)} cycles of a round.`,
  },
  {
    shows: ({ steps, agedBy, rate }) => steps === 'rates' || (agedBy !== undefined && Boolean(rate)),
    columns: {
      'loss %': medianOf('lossPercent'),
      ...TIMES_AT_RATE,
      'p99 range': rangeOf('p99Ms'),
      'p99 ratio': ratioOf('p99Ms'),
      'client %': medianOf('clientShare'),
      ...USAGE,
      'MiB ratio': ratioOf('leaderMiB'),
    },
    legend: `${LOSS_LEGEND} ${USAGE_LEGEND}\nclient %: its share of the CPU time of the client and all servers.`,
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
    shows: ({ workers }) => workers === 0,
    columns: {
      live,
      ...USAGE,
      'CPU ratio': ratioOf('leaderCpu'),
      'follower ratio': ratioOf('followerCpu'),
      'GB/day': rangeOf('gigabytesPerDay'),
    },
    legend: `live: sessions at the end. ${USAGE_LEGEND} GB/day: written to the disk, for each node.`,
  },
  {
    shows: ({ steps }) => steps === 'sessions',
    columns: {
      live,
      'cycles/s': medianOf('cyclesPerSecond'),
      'loss %': medianOf('lossPercent'),
      ...TIMES_AT_RATE,
      ...USAGE,
    },
    legend: `live: sessions at the end. ${LOSS_LEGEND} ${USAGE_LEGEND}`,
  },
  {
    shows: ({ syncMs }) => syncMs !== undefined,
    columns: { live, cycles: medianOf('slowCycles'), outage: medianOf('outageMs') },
    legend:
      'live: holders that have kept their locks. cycles: of one worker. outage: the longest time without a grant.',
  },
  {
    shows: ({ killsLeader = false }) => killsLeader,
    columns: {
      'cycles/s': medianOf('cyclesPerSecond'),
      outage: medianOf('outageMs'),
      ...TIMES_AT_RATE,
      failed: byWindow('failed'),
      late: byWindow('late'),
      'p99 by window': byWindow('p99Ms'),
    },
    legend:
      `Cycles at a fixed rate, in each window of ${WINDOW_MS / 1_000} s after the kill. ` +
      `late: not finished ${LATE_MS} ms after they were due.\noutage: from the kill to the next grant, in ms.`,
  },
]

const LEGEND = `Figures are the medians of the rounds. A ratio is the first service's figure divided by this one's, in the same round.
Times are in ms. At a fixed rate, they count from the wake-up of an idle worker, and from the due time if the worker was behind.
lateness: p50 / p99 of those wake-ups. The times include any lateness beyond ${TIMER_SLACK_MS} ms. A cycle that failed or never ran counts as ∞.
MiB: RssAnon / VmRSS, summed over the processes of the leader.`

/** In Markdown. */
export function comparisonReport(rows: readonly ComparisonRow[]): string {
  const tables = TABLES.flatMap(({ shows, columns, legend }) => {
    const shown = rows.filter(({ workload }) => shows(workload))
    const lines = shown.map((row) => {
      const first = shown.find(({ workload }) => workload === row.workload)!
      const cells = Object.values(columns).map((cell) => (row.rounds.length > 0 ? cell(row, first) : '–'))
      return [row === first ? row.workload.title : '', row.service, ...cells]
    })
    return lines.length > 0 ? [table(['workload', 'service', ...Object.keys(columns)], lines), legend] : []
  })
  const failures = rows
    .filter(({ failure }) => failure !== undefined)
    .map(
      ({ service, workload, rounds }) =>
        `Failed in round ${rounds.length + 1}: ${service}, ${workload.title}.`,
    )
  const releases = [...new Set(rows.flatMap(({ release }) => release ?? []))].join(', ')
  return [
    releases,
    LEGEND,
    ...tables,
    ...capacities(rows, 'rates'),
    ...capacities(rows, 'sessions'),
    ...failures,
  ].join('\n\n')
}

export function format(value: number): string {
  return Number.isNaN(value) ? '–' : THREE_DIGITS.format(value)
}

/** Of the values that were measured. */
export function median(values: readonly number[]): number {
  const ascending = values.filter((value) => !Number.isNaN(value)).sort((a, b) => a - b)
  if (ascending.length === 0) return Number.NaN
  const middle = (ascending.length - 1) / 2
  return (ascending[Math.floor(middle)]! + ascending[Math.ceil(middle)]!) / 2
}

function capacities(rows: readonly ComparisonRow[], kind: Workload['steps']): string[] {
  const steps = rows.filter(({ workload }) => workload.steps === kind)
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

function medianOf(figure: RoundFigure): ReportCell {
  return ({ rounds }) => format(median(rounds.map((round) => round[figure])))
}

function mediansOf(...figures: readonly RoundFigure[]): ReportCell {
  return (row, first) => figures.map((figure) => medianOf(figure)(row, first)).join(' / ')
}

function live({ rounds }: ComparisonRow): string {
  return median(rounds.map(({ liveSessions }) => liveSessions)).toLocaleString('en-US')
}

function byWindow(figure: 'failed' | 'late' | 'p99Ms'): ReportCell {
  return ({ rounds }) =>
    rounds[0]!.windows
      .map((_, k) => format(median(rounds.map(({ windows }) => windows[k]![figure]))))
      .join(' / ')
}

function rangeOf(figure: RoundFigure): ReportCell {
  return ({ rounds }) => {
    const values = rounds.map((round) => round[figure])
    return `${format(Math.min(...values))}–${format(Math.max(...values))}`
  }
}

function ratioOf(figure: RoundFigure): ReportCell {
  return (row, first) => {
    const ratios = row.rounds
      .slice(0, first.rounds.length)
      .map((round, k) => first.rounds[k]![figure] / round[figure])
    return row === first || ratios.length === 0 ? '' : median(ratios).toFixed(2)
  }
}

function cpuPerCycles({ rounds }: ComparisonRow): string {
  // A percent of a core is 10 ms per second.
  return CPUS.map((cpu) =>
    format(median(rounds.map((round) => (10 * round[cpu] * 1_000) / round.cyclesPerSecond))),
  ).join(' / ')
}
