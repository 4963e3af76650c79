import { type Cells, count, table } from '../../../build/generate/markdown.js'
import { type ComparisonRow, isWithinCapacity } from '../peers/compare.js'
import { format, median, type RoundFigure } from '../peers/report.js'
import { WORKLOADS } from '../peers/workloads.js'
import { FENCE_TABLES } from './fence-tables.js'
import { INTERFACE_TABLES } from './interface-tables.js'
import type { PageFigures } from './measurements.js'
import { AT_FULL_SPEED, LANGUAGE_TABLES, RATIO_TABLES } from './ratio-tables.js'

type ComparisonRows = readonly ComparisonRow[]

const TWO = ['Lockkeeper', 'etcd']
const THREE = [...TWO, 'ZooKeeper']

/** The Markdown for each mark in the pages. */
export const PAGE_TABLES: Readonly<Record<string, (figures: PageFigures) => string>> = {
  ...FENCE_TABLES,
  ...INTERFACE_TABLES,
  ...LANGUAGE_TABLES,
  ...RATIO_TABLES,

  headlines: ({ comparisons: { failover, aged } }) => {
    const rows = [
      ['ms without a grant after the leader is killed, at 500 cycles/s', ...ranges(failover, 'outageMs')],
      [
        'MiB of an aged leader at 100 cycles/s, without mapped files',
        ...ranges(only(aged, 'aged'), 'leaderMiB'),
      ],
    ]
    return table(
      ['', ...TWO],
      rows.map((row) => row.slice(0, 1 + TWO.length)),
    )
  },

  versions: ({ cores, comparisons: { speed } }) => {
    const releases = new Intl.ListFormat('en').format(only(speed, '1').map(({ release }) => release!))
    return `The figures are for ${releases}. The nodes and the clients share one machine with ${cores} cores.`
  },

  speed: ({ comparisons: { speed } }) =>
    table(
      ['', ...THREE, 'Lockkeeper ÷ etcd, by round'],
      Object.entries(AT_FULL_SPEED).map(([name, title]) => [
        `cycles/s of ${title}`,
        ...medians(only(speed, name), 'cyclesPerSecond'),
        ratios(only(speed, name)),
      ]),
    ),

  aged: ({ comparisons: { aged } }) =>
    table(
      ['', ...TWO],
      [
        ['p50 / p99 in ms at 100 cycles/s', ...medians(only(aged, 'aged'), 'p50Ms', 'p99Ms')],
        ["the leader's MiB at 100 cycles/s", ...memory(only(aged, 'aged'))],
        ["the leader's MiB with 1,000 idle sessions", ...memory(only(aged, 'aged-idle-1000'))],
        ["the leader's MiB with 256 clients at full speed", ...memory(only(aged, 'aged-256x256'))],
      ],
    ),

  sweep: ({ comparisons: { speed } }) => {
    const services = [...new Set(speed.map(({ service }) => service))]
    const rates = [...new Set(speed.flatMap(({ workload }) => workload.rate ?? []))]
    const cell = (rate: number, service: string): Cells => {
      const row = speed.find((each) => each.service === service && each.workload.rate === rate)
      if (row === undefined) return ['']
      return isWithinCapacity(row) ? medians([row], 'p50Ms', 'p99Ms') : ['saturated']
    }
    const rows = rates.map((rate) => [count(rate), ...services.flatMap((service) => cell(rate, service))])
    return table(['cycles/s', ...THREE], rows)
  },

  clients: ({ comparisons: { redisClient, queued } }) =>
    table(
      ['with Lockkeeper', 'compared with', 'ratio of cycles/s, by round'],
      [
        ['256 workers on one ioredis client', 'one Redis with `appendfsync always`', ratios(redisClient)],
        ['one worker with `waitForRelease: false`', 'one that waits for its releases', ratios(queued)],
      ],
    ),

  idle: ({ comparisons: { idle } }) =>
    table(
      ['sessions', 'service', 'GB a day for each node', '% of a core, leader / follower'],
      idle.map((row) => [
        count(row.workload.idleSessions!),
        row.service === 'lockkeeper' ? 'Lockkeeper' : row.service,
        ...gigabytes([row]),
        ...medians([row], 'leaderCpu', 'followerCpu'),
      ]),
    ),

  capacity: ({ reconnect: { opened, reconnected, reconnectedMs, locksLost } }) =>
    table(
      ['sessions', 'sessions that move', 'seconds until all have moved', 'locks lost'],
      [[count(opened), count(reconnected), format(reconnectedMs / 1_000), count(locksLost)]],
    ),

  failover: ({ comparisons: { failover } }) =>
    table(
      ['ms', ...TWO, "Lockkeeper with etcd's client"],
      [
        ['without a grant', ...medians(failover, 'outageMs')],
        ['p50 / p99 of a cycle', ...medians(failover, 'p50Ms', 'p99Ms')],
      ],
    ),

  failures: ({ failovers }) =>
    table(
      ['the leader is', 'ms of', 'median', 'worst', 'failed requests'],
      failovers.map(({ leader, measured, p50, max, failed }) => [
        leader,
        measured,
        ...[p50, max, failed].map(count),
      ]),
    ),

  'slow-disks': ({ comparisons: { slowDisks } }) =>
    table(
      ['', ...TWO],
      [
        ['holders that keep their locks', ...ranges(slowDisks, 'liveSessions')],
        ['cycles of the worker', ...ranges(slowDisks, 'slowCycles')],
      ],
    ),

  distance: ({ comparisons: { distance } }) =>
    table(['ms', ...TWO], [['p50 / p99 of a cycle of one worker', ...medians(distance, 'p50Ms', 'p99Ms')]]),
}

function only(rows: ComparisonRows, name: string): ComparisonRows {
  return rows.filter(({ workload }) => workload.title === WORKLOADS[name]!.title)
}

function medianIn({ rounds }: ComparisonRow, figure: RoundFigure): number {
  return median(rounds.map((round) => round[figure]))
}

/** One cell for each row. */
function medians(rows: ComparisonRows, ...figures: readonly RoundFigure[]): Cells {
  return rows.map((row) => figures.map((figure) => format(medianIn(row, figure))).join(' / '))
}

/** One cell for each row, from its lowest round to its highest. */
function ranges(rows: ComparisonRows, figure: RoundFigure, textOf = format): Cells {
  return rows.map(({ rounds }) => {
    const values = rounds.map((round) => round[figure])
    return [...new Set([Math.min(...values), Math.max(...values)].map(textOf))].join(' to ')
  })
}

function memory(rows: ComparisonRows): Cells {
  return medians(rows, 'leaderMiB', 'leaderResidentMiB')
}

/** The writes are those of the whole device, so a smaller figure is noise. */
function gigabytes(rows: ComparisonRows): Cells {
  return ranges(rows, 'gigabytesPerDay', (value) => (value < 0.1 ? 'below 0.1' : value.toFixed(1)))
}

/** The range of the first service's rate, divided by that of the second in the same round. */
function ratios([first, second]: ComparisonRows): string {
  const each = first!.rounds.map((round, k) => round.cyclesPerSecond / second!.rounds[k]!.cyclesPerSecond)
  return `${Math.min(...each).toFixed(2)} to ${Math.max(...each).toFixed(2)}`
}
