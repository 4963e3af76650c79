import { count, table } from '../../../build/generate/markdown.js'
import {
  FEATURES,
  type Feature,
  INTERFACES,
  MANY_WORKERS,
  SCHEDULED_RUNS,
  WITH_ETCD,
  workerCountsOf,
  workloadOf,
} from '../interfaces/interfaces.js'
import type { InterfaceFigures } from '../interfaces/measure.js'
import { cpuOf, delayOf, rateOf, rowOf, shareOf, shareText } from '../interfaces/report.js'
import { format } from '../peers/report.js'

/** The Markdown for the marks that `--interfaces` can fill by itself. */
export const INTERFACE_TABLES: Readonly<
  Record<string, (figures: { interfaces: InterfaceFigures }) => string>
> = {
  'interface-versions': ({ interfaces }) => {
    const [many, one] = WITH_ETCD.map((workload) =>
      shareText(shareOf(interfaces, rowOf(interfaces, 'etcd', workload))),
    )
    return (
      `These figures are for ${interfaces.release}, on one machine with ${interfaces.cores} cores. ` +
      `With one worker, etcd's client reaches ${one} of the rate that it has against etcd. With ${WITH_ETCD[0]!.workers} workers, it reaches ${many}.`
    )
  },

  interfaces: ({ interfaces }) =>
    table(
      ['interface', ...Object.values(FEATURES), 'schedule, ms', 'CPU'],
      [
        ...Object.keys(INTERFACES).map((name) => {
          const lock = rowOf(interfaces, name, workloadOf('own', MANY_WORKERS))
          const runs = rowOf(interfaces, name, SCHEDULED_RUNS)
          return [name, ...cellsOf(interfaces, name), runs ? delayOf(runs) : '', lock ? cpuOf(lock) : '']
        }),
        ...peersIn(interfaces).map((name) => [`${name} itself`, ...cellsOf(interfaces, name), '', '']),
      ],
    ),

  commands: ({ interfaces: { commands } }) =>
    table(
      ['command', 'runtime', 'ms'],
      commands.map(({ command, runtime, ms }) => [`\`${command}\``, runtime, count(ms)]),
    ),
}

/** These other services have run in the same rounds as the interfaces. */
function peersIn({ rows }: InterfaceFigures): string[] {
  const { title } = workloadOf('own', MANY_WORKERS)
  return rows
    .filter((row) => row.workload.title === title && !(row.service in INTERFACES))
    .map(({ service }) => service)
}

function cellsOf(figures: InterfaceFigures, name: string): string[] {
  return (Object.keys(FEATURES) as Feature[]).map((feature) => cellOf(figures, name, feature))
}

function cellOf(figures: InterfaceFigures, name: string, feature: Feature): string {
  return workerCountsOf(feature)
    .reverse()
    .flatMap((workers) => rowOf(figures, name, workloadOf(feature, workers)) ?? [])
    .map((row) => (name === 'TypeScript' ? format(rateOf(row)) : shareText(shareOf(figures, row))))
    .join(' / ')
}
