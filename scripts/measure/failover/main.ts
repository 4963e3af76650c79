import { writeFile } from 'node:fs/promises'
import { availableParallelism, loadavg } from 'node:os'
import { Command, Option } from 'commander'
import { exitCodeOfSignal } from '../../../src/cli/exit-codes.js'
import { onEndSignal } from '../../../src/cli/process/signals.js'
import { countOption } from '../bench/count-option.js'
import { quantile } from '../bench/quantile.js'
import { type FailoverCluster, openCut, openFrozen, openKilled, openStopped } from './failover-cluster.js'
import { type FailoverTrial, runTrial } from './trial.js'

interface FailoverOptions {
  readonly trials: number
  readonly how?: FailureKind
  readonly secure?: boolean
  readonly json?: string
}

interface Failure {
  readonly open: (isSecure: boolean) => Promise<FailoverCluster>
  readonly measured: string
  readonly valueMs: (trial: FailoverTrial) => number
  readonly target: string
}

type FailureKind = 'killed' | 'frozen' | 'cut' | 'stopped'
const firstGrant = {
  measured: 'first grant',
  valueMs: ({ firstGrantMs }: FailoverTrial) => firstGrantMs,
} as const
const FAILURES: Readonly<Record<FailureKind, Failure>> = {
  killed: { open: openKilled, ...firstGrant, target: 'p50 ≤ 250, p99 ≤ 1000' },
  frozen: { open: openFrozen, ...firstGrant, target: 'p50 ≤ 1200, p99 ≤ 2000' },
  cut: { open: openCut, ...firstGrant, target: 'p50 ≤ 1200, p99 ≤ 2000' },
  stopped: {
    open: openStopped,
    measured: 'added latency',
    valueMs: ({ addedMs }) => addedMs,
    target: 'p99 ≤ 250, none failed',
  },
}
const FAILURE_KINDS = Object.keys(FAILURES) as FailureKind[]

const program = new Command('npm run failover --')
  .description(
    'Starts clusters of three real processes on this machine, with fsync, and measures how clients are affected when the ' +
      'leader is killed (kill -9), frozen (SIGSTOP), silently cut off from its peers and clients, or stopped gracefully ' +
      '(SIGTERM). Three clients, all connected to the leader, acquire and release locks all the time.',
  )
  .addOption(countOption('--trials <n>', 'per kind of failure; the targets are for 50', 50))
  .addOption(new Option('--how <how>', 'only this kind of failure').choices(FAILURE_KINDS))
  .option('--secure', 'with TLS')
  .option('--json <file>', 'also write the rows to this file, with the value of every trial')
  .addHelpText(
    'after',
    `
All values are in milliseconds, as clients measure them:
  first grant    from the failure to the first grant of a lock that was requested after it, at the fastest of the three
                 clients; "last client" is the same at the slowest one
  added latency  of the slowest acquire or release of an uncontended lock in the second after the signal, compared with
                 the median in the second before it
p50 and p99 are nearest ranks: with fewer than 100 trials, p99 is the maximum. A trial takes about four seconds.`,
  )
  .action(measure)

const interruption = new AbortController()
onEndSignal((signal) => interruption.abort(signal))
try {
  await program.parseAsync()
} catch (error) {
  if (!interruption.signal.aborted) throw error
  process.exitCode = exitCodeOfSignal(interruption.signal.reason)
}

async function measure({ trials, how, json, secure: isSecure = false }: FailoverOptions): Promise<void> {
  const rows = []
  for (const each of how === undefined ? FAILURE_KINDS : [how]) rows.push(await row(each, trials, isSecure))
  console.table(rows.map(({ eachMs: _, ...shown }) => shown))
  console.log(`load: average of the last minute, on ${availableParallelism()} processors`)
  if (json !== undefined) await writeFile(json, `${JSON.stringify(rows, undefined, 2)}\n`)
}

async function row(how: FailureKind, count: number, isSecure: boolean) {
  const { open, measured, valueMs, target } = FAILURES[how]
  await using cluster = await open(isSecure)
  const trials: FailoverTrial[] = []
  while (trials.length < count) {
    interruption.signal.throwIfAborted()
    const trial = await runTrial(cluster, trials.length, interruption.signal)
    for (const failure of trial.failures) console.error(`${how}: ${failure}`)
    trials.push(trial)
    if (process.stderr.isTTY) process.stderr.write(`\r${how}: ${trials.length} of ${count}\r`)
  }
  const eachMs = trials.map(valueMs).map(Math.round)
  const ascending = [...eachMs].sort((a, b) => a - b)
  return {
    leader: how,
    measured,
    trials: count,
    p50: quantile(ascending, 0.5),
    p99: quantile(ascending, 0.99),
    max: ascending.at(-1),
    target,
    'last client': Math.round(Math.max(...trials.map(({ lastGrantMs }) => lastGrantMs))),
    failed: trials.flatMap(({ failures }) => failures).length,
    load: loadavg()[0]!.toFixed(1),
    eachMs,
  }
}
