import { type Cells, table } from '../../../build/generate/markdown.js'
import type { ComparisonRow } from '../peers/compare.js'
import type { Measurement } from '../peers/figures.js'
import { format, median } from '../peers/report.js'
import type { Workload } from '../peers/workloads.js'
import {
  type InterfaceName,
  MANY_WORKERS,
  SCHEDULED_RUNS,
  WITH_ETCD,
  WITH_ZOOKEEPER,
  workloadOf,
} from './interfaces.js'
import type { InterfaceFigures } from './measure.js'

const [MANY, ONE] = [workloadOf('own', MANY_WORKERS), workloadOf('own', 1)]
const COMMAND_TARGET = 3
/** A path should reach at least this share of the rate of TypeScript, or of the peer in its workload. */
const TARGETS: readonly (readonly [InterfaceName, Workload, share: number])[] = [
  ['Python, threads', MANY, 0.45],
  ['Python, asyncio', MANY, 0.45],
  ['Python, threads', ONE, 0.8],
  ['Python, asyncio', ONE, 0.8],
  ['JSON', MANY, 0.4],
  ['JSON', ONE, 0.55],
  ['etcd', WITH_ETCD[0]!, 1],
  ['etcd', WITH_ETCD[1]!, 0.7],
  ['Redis', MANY, 0.7],
  ['Redis', ONE, 0.8],
  ['TypeScript', WITH_ZOOKEEPER, 1.3],
]
const WITH_PEERS = [...WITH_ETCD, WITH_ZOOKEEPER].map(({ title }) => title)
const LEGEND =
  "A share is the rate divided by that of TypeScript, or of the other service, in the same round. CPU is in µs for a cycle, of the client / the leader's gateway / its core."

/** In Markdown. */
export function interfacesReport(figures: InterfaceFigures): string {
  const rates = figures.rows.filter(({ workload }) => workload.cycle !== 'schedule')
  const delays = figures.rows.filter(({ workload }) => workload.cycle === 'schedule')
  const lines = rates.map((row, k) => [
    row.workload === rates[k - 1]?.workload ? '' : row.workload.title,
    row.service,
    format(rateOf(row)),
    shareText(shareOf(figures, row)),
    cpuOf(row),
  ])
  const targets = TARGETS.map(([name, workload, target]): Cells => {
    const row = rowOf(figures, name, workload)
    const base = baseOf(figures, workload)?.service ?? 'a peer'
    return [
      `${name}: ${workload.title}`,
      `rate of ${base}`,
      shareText(shareOf(figures, row)),
      `≥ ${target}`,
      cpuOf(row),
    ]
  })
  return [
    table(['workload', 'interface', 'cycles/s', 'share', 'CPU'], lines),
    table(
      [SCHEDULED_RUNS.title, 'delay in ms'],
      delays.map((row) => [row.service, delayOf(row)]),
    ),
    table(['path', 'divided by', 'result', 'target', 'CPU'], [...targets, commandTarget(figures)]),
    LEGEND,
    ...figures.failures,
  ].join('\n\n')
}

export function rowOf(
  { rows }: Pick<InterfaceFigures, 'rows'>,
  name: string,
  { title }: Workload,
): ComparisonRow | undefined {
  return rows.find(({ service, workload }) => service === name && workload.title === title)
}

export function rateOf(row: ComparisonRow | undefined): number {
  return medianOf(row, ({ cyclesPerSecond }) => cyclesPerSecond)
}

/** In whole ms, because the clock of TypeScript's driver has no smaller steps. */
export function delayOf(row: ComparisonRow): string {
  return format(Math.round(medianOf(row, ({ p50Ms }) => p50Ms)))
}

export function shareOf(figures: InterfaceFigures, row: ComparisonRow | undefined): number {
  const base = row && baseOf(figures, row.workload)
  return medianOf(row, (round, k) => round.cyclesPerSecond / (base?.rounds[k]?.cyclesPerSecond ?? Number.NaN))
}

export function shareText(share: number): string {
  if (Number.isNaN(share)) return '–'
  return share < 0.01 ? share.toPrecision(1) : share.toFixed(2)
}

export function cpuOf(row: ComparisonRow | undefined): string {
  const parts = [
    ({ clientCpu }: Measurement) => clientCpu,
    ({ gatewayCpu }: Measurement) => gatewayCpu,
    ({ leaderCpu, gatewayCpu }: Measurement) => leaderCpu - gatewayCpu,
  ]
  // A percent of a core is 10,000 µs in each second.
  return parts
    .map((part) =>
      format(Math.round(medianOf(row, (round) => (10_000 * part(round)) / round.cyclesPerSecond))),
    )
    .join(' / ')
}

function baseOf(figures: InterfaceFigures, workload: Workload): ComparisonRow | undefined {
  if (!WITH_PEERS.includes(workload.title)) return rowOf(figures, 'TypeScript', workload)
  return figures.rows.filter((row) => row.workload.title === workload.title)[1]
}

function medianOf(row: ComparisonRow | undefined, figure: (round: Measurement, k: number) => number): number {
  return median(row?.rounds.map(figure) ?? [])
}

/** The first command has run on the Node.js of the PATH. */
function commandTarget({ commands }: InterfaceFigures): Cells {
  const [{ command, runtime, ms }] = commands as [(typeof commands)[number]]
  const etcdctlMs = commands.find((each) => each.command.startsWith('etcdctl'))?.ms ?? Number.NaN
  return [
    `${command}, ${runtime}, ${ms} ms`,
    'time of etcdctl',
    shareText(ms / etcdctlMs),
    `≤ ${COMMAND_TARGET}`,
    '',
  ]
}
