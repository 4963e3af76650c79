import { existsSync } from 'node:fs'
import { exitCodeOfSignal } from '../../src/cli/exit-codes.js'
import { isFree } from '../../src/cli/local-cluster/free-ports.js'
import { LocalCluster, type LocalClusterOptions } from '../../src/cli/local-cluster/local-cluster.js'
import { DEFAULT_ADDRESSES } from '../../src/cli/options.js'
import { onEndSignal } from '../../src/cli/process/signals.js'
import { messageOf } from '../../src/platform/error-message.js'
import { parseAddress } from '../../src/platform/net/address.js'
import { showNextSteps } from './next-steps.js'
import { withParticipants } from './participants.js'
import { expect, print, Reporter, style } from './reporter.js'
import { DemoScenario } from './scenario.js'

const FAILED = 1
const LOG_LINES = 6

const keepsRunning = process.argv.includes('--keep')
const isSecure = process.argv.includes('--secure')
const interruption = new AbortController()
onEndSignal((signal) => interruption.abort(signal))
// The reader of a pipe has ended, as in `scripts/quickstart | head`.
process.stdout.on('error', () => interruption.abort('SIGPIPE'))
process.exit(await run())

async function run(): Promise<number> {
  const reporter = new Reporter(interruption.signal)
  const cluster = await LocalCluster.create({
    isSecure,
    ...(keepsRunning ? await defaultAddresses() : {}),
  })
  // The workers and the commands that are shown read this variable.
  process.env.LOCKKEEPER_TLS = cluster.tls
  let exitCode = 0
  try {
    print(style('bold', 'Lockkeeper demo: the holder of a lock freezes, and the leader is killed'))
    await withParticipants(reporter, cluster, (participants) =>
      new DemoScenario(reporter, participants).run(),
    )
    if (keepsRunning) await untilInterrupted(reporter, cluster)
  } catch (error) {
    if (interruption.signal.aborted) exitCode = exitCodeOfSignal(interruption.signal.reason)
    else exitCode = printFailure(error, cluster)
  } finally {
    await cluster.stop()
  }
  const isGone = cluster.nodes.every(({ isRunning }) => !isRunning) && !existsSync(cluster.directory)
  expect(isGone, 'all processes and files are gone', cluster.directory)
  // The terminal has printed "^C" on this line.
  if (interruption.signal.aborted) print('')
  reporter.report('All processes are stopped, and their files are removed.')
  if (exitCode === 0 && !keepsRunning)
    print('\nTo try the cluster yourself, keep it running: scripts/quickstart --keep')
  return exitCode
}

/** With these, the examples in the README work as they are. Empty if a port is in use. */
async function defaultAddresses(): Promise<LocalClusterOptions> {
  const areFree = await Promise.all(DEFAULT_ADDRESSES.map((address) => isFree(parseAddress(address)!.port)))
  return areFree.every(Boolean) ? { clientAddresses: DEFAULT_ADDRESSES } : {}
}

async function untilInterrupted(reporter: Reporter, cluster: LocalCluster): Promise<void> {
  showNextSteps(await reporter.step('there is a leader', () => cluster.leader()), cluster)
  const { signal } = interruption
  if (!signal.aborted) await new Promise((resolve) => signal.addEventListener('abort', resolve))
}

/** Prints the error and the ends of the nodes' logs to stderr. Returns the exit code. */
function printFailure(error: unknown, { nodes }: LocalCluster): number {
  const logs = nodes.map((node) => {
    const lines = node.output().trimEnd().split('\n').slice(-LOG_LINES)
    return `\nThe last lines of the log of node ${node.id}:\n${lines.join('\n')}`
  })
  process.stderr.write(`\n${messageOf(error)}\n${logs.join('\n')}\n`)
  return FAILED
}
