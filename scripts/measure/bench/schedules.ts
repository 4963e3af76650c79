import { execFile } from 'node:child_process'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect, type Keeper } from '../../../src/client/index.js'
import { mainOf } from './command-start.js'
import { THIS_CHECKOUT } from './other-build.js'
import { connectAlone } from './own-connection.js'
import { quantile } from './quantile.js'

/** The schedules are spread over this many hosts. */
const HOSTS = 10
/** It is so long that no renewal enters the log while that is watched. */
const HOST_TTL_MS = 600_000
/** Each holds a lock meanwhile, with the shortest TTL for which no client may cost another its session. */
const HOLDERS = 20
const HOLDER_TTL_MS = 5_000
const LIMIT_MS = 120_000

export interface ScheduleBenchOptions {
  readonly schedules: number
  readonly nodes: number
  /** How long the log is watched, with and without waiting schedules. The single schedule has one run in each second of this time. */
  readonly measuredMs: number
}

/** Measures the delay of a single run, what waiting schedules add to the log, and many schedules that are due at once. */
export async function measureSchedules({ schedules, nodes, measuredMs }: ScheduleBenchOptions) {
  await using cluster = await LocalCluster.start({ nodes })
  await cluster.settled()
  await using keepers = new AsyncDisposableStack()
  const hosts = await Promise.all(
    Array.from({ length: HOSTS }, async () =>
      keepers.use(await connectAlone(cluster.addresses, HOST_TTL_MS)),
    ),
  )
  const entriesWithout = await entriesDuring(hosts[0]!, measuredMs)
  const singleRun = await delaysOfOne(hosts[0]!, Math.ceil(measuredMs / 1_000))
  await forgetSchedule(cluster, 'single')
  const errors: unknown[] = []
  const delays: number[] = []
  // There is time to make the offers, to watch the log, and to connect the holders.
  const due = new Date(Math.ceil((Date.now() + schedules + measuredMs + 5_000) / 1_000) * 1_000)
  const cron = `${due.getUTCSeconds()} ${due.getUTCMinutes()} ${due.getUTCHours()} * * *`
  for (let k = 0; k < schedules; k++)
    hosts[k % HOSTS]!.schedule(`bench/${k}`, { cron, onError: (error) => errors.push(error) }, () =>
      delays.push(Date.now() - due.getTime()),
    )
  // The requests of a session enter the log in order, so all its offers wait when this one is granted.
  await Promise.all(hosts.map((host, k) => host.withLock(`last/${k}`, () => undefined)))
  const entriesWith = await entriesDuring(hosts[0]!, measuredMs)

  const locks = await Promise.all(
    Array.from({ length: HOLDERS }, async (_, k) => {
      const holder = keepers.use(await connect(cluster.addresses, { ttlMs: HOLDER_TTL_MS }))
      return keepers.use(await holder.lock(`held/${k}`))
    }),
  )
  if (Date.now() >= due.getTime())
    throw new Error('the runs were due before all was set up; use a quiet machine')
  await until('all runs have begun', () => delays.length >= schedules)
  // A renewal that the runs have held up costs its lock only at the end of the TTL.
  await sleep(HOLDER_TTL_MS)
  if (errors.length > 0) throw new Error(`the hosts have got ${errors.length} errors, such as: ${errors[0]}`)
  delays.sort((a, b) => a - b)
  const lostLocks = locks.filter(({ state }) => state === 'lost').length
  return {
    singleRun: [singleRun],
    waiting: [{ schedules, seconds: measuredMs / 1_000, entriesWithout, entriesWith }],
    dueAtOnce: [
      {
        runs: delays.length,
        medianMs: quantile(delays, 0.5),
        lastMs: delays.at(-1)!,
        holders: HOLDERS,
        lostLocks,
      },
    ],
  }
}

/** The delays from the time of a run to the call of its work. The nodes have the clock of this machine too. */
async function delaysOfOne(host: Keeper, runs: number) {
  const delays: number[] = []
  await using _schedule = host.schedule(
    'single',
    { cron: '* * * * * *', onError: console.error },
    ({ due }) => delays.push(Date.now() - due!.getTime()),
  )
  await until('the single schedule has run', () => delays.length >= runs)
  delays.sort((a, b) => a - b)
  return { runs: delays.length, medianMs: quantile(delays, 0.5), longestMs: delays.at(-1)! }
}

/** Without a host, a schedule would still record a skipped run at each of its times. */
export async function forgetSchedule({ addresses }: LocalCluster, name: string): Promise<void> {
  const args = ['--connect', addresses, 'schedules', 'forget', name]
  await promisify(execFile)(process.execPath, [mainOf(THIS_CHECKOUT), ...args])
}

async function entriesDuring(keeper: Keeper, durationMs: number): Promise<number> {
  // Earlier requests, such as releases, have entered the log by then.
  await sleep(1_000)
  const before = (await keeper.status()).commitIndex
  await sleep(durationMs)
  return (await keeper.status()).commitIndex - before
}

async function until(what: string, isSo: () => boolean): Promise<void> {
  const untilMs = Date.now() + LIMIT_MS
  while (!isSo()) {
    if (Date.now() > untilMs) throw new Error(`it took too long until ${what}`)
    await sleep(100)
  }
}
