import { execFile } from 'node:child_process'
import { resolve } from 'node:path'
import { promisify } from 'node:util'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { THIS_CHECKOUT } from './other-build.js'
import { median } from './peers/report.js'

export const COMMAND_RUNS = 15
const RUN_MS_MAX = 30_000
const JOB = ['lock', 'a', '--', 'true']

type TimedCommand = readonly [program: string, ...args: string[]]

export interface CommandTime {
  readonly command: string
  readonly runtime: string
  /** The median time from its start to its end. */
  readonly ms: number
}

/**
 * Times a command that takes a lock from one node. An empty Node.js, the build in `against` and `etcdctl`, if that is
 * installed, take turns with it.
 */
export async function measureCommandStart(runs: number, against?: string): Promise<CommandTime[]> {
  await using cluster = await LocalCluster.start({ nodes: 1 })
  // Settings such as NODE_EXTRA_CA_CERTS would slow the start of every Node.js.
  const env = {
    PATH: process.env.PATH,
    LOCKKEEPER_ADDRESSES: cluster.addresses,
    ETCDCTL_ENDPOINTS: cluster.addresses,
  }
  const run = async ([program, ...args]: TimedCommand): Promise<string> =>
    (await promisify(execFile)(program, args, { env, timeout: RUN_MS_MAX })).stdout.trim()

  const entries: { command: string; runtime: string; words: TimedCommand; times: number[] }[] = []
  const enter = (command: string, runtime: string, ...words: TimedCommand): void =>
    void entries.push({ command, runtime, words, times: [] })
  const node = process.execPath
  const runtime = `Node.js ${process.versions.node}`
  enter(`lockkeeper ${JOB.join(' ')}`, runtime, node, mainOf(THIS_CHECKOUT), ...JOB)
  if (against !== undefined) enter(against, runtime, node, mainOf(against), ...JOB)
  enter('node /dev/null', runtime, node, '/dev/null')
  if (await run(['sh', '-c', 'command -v etcdctl || true']))
    enter(`etcdctl ${JOB.join(' ')}`, 'Go', 'etcdctl', ...JOB)

  for (let round = 0; round < runs; round++)
    for (const { words, times } of entries) {
      const beganMs = performance.now()
      await run(words)
      times.push(performance.now() - beganMs)
    }
  return entries.map(({ command, runtime, times }) => ({ command, runtime, ms: Math.round(median(times)) }))
}

export function mainOf(checkout: string): string {
  return resolve(checkout, 'dist/src/cli/main.js')
}
