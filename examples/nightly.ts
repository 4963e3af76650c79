/**
 * Cron on two hosts: one of them runs the job once per period, whatever their clocks show. If a host fails, the other one continues.
 *
 *     node dist/examples/nightly.js host-a 2000
 *     node dist/examples/nightly.js host-b 2000          on another host, or in another terminal
 *
 * The second argument is the period in milliseconds, a day by default. Nodes: LOCKKEEPER_ADDRESSES, host:port with commas.
 */
import { hostname } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, releaseOnShutdown, type ScheduledRun } from 'lockkeeper'

const ADDRESSES = process.env.LOCKKEEPER_ADDRESSES ?? '127.0.0.1:7101,127.0.0.1:7102,127.0.0.1:7103'
const DAY_MS = 86_400_000

const [host = hostname(), period = String(DAY_MS)] = process.argv.slice(2)
const everyMs = Number(period)

// If a host fails during a run, the cluster notices that after the TTL.
const keeper = await connect(ADDRESSES, { ttlMs: 3_000, label: host })
const options = {
  every: `${everyMs}ms` as const,
  // A report is safe to write twice, so another host repeats a run that was interrupted.
  strict: false,
  // A run that hangs is aborted, and does not prevent the run of tomorrow.
  atMost: `${everyMs / 2}ms` as const,
  // If a host fails during a run, another host starts the next one, but not before the work of the first can have ended.
  atLeast: `${everyMs / 4}ms` as const,
  onError: (error: unknown) => console.error(`${host}: ${error}`),
}
keeper.schedule('nightly', options, writeReport)
console.log(`${host} waits for its turn`)

// A run in progress may finish. If it gives up at its signal instead, another host repeats it.
releaseOnShutdown(keeper)
// With a listener of its own, the program ends with the exit code 0, and not by the signal.
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => keeper.close())

/** The job. `signal` is aborted if the run was lost, takes too long or outlasts a shutdown. */
async function writeReport({ token, signal }: ScheduledRun): Promise<void> {
  console.log(`${host} begins with token ${token}`)
  await sleep(everyMs / 10, undefined, { signal })
  console.log(`${host} has written the report`)
}
