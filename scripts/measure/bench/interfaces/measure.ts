/** Times each feature through each interface on one cluster. A driver keeps running between its rounds, so that it stays warm. */
import { availableParallelism } from 'node:os'
import { LocalCluster } from '../../../../src/cli/local-cluster/local-cluster.js'
import { version } from '../../../../src/platform/version.js'
import { COMMAND_RUNS, type CommandTime, measureCommandStart } from '../command-start.js'
import { HeldLocks } from '../held-locks.js'
import { withKeepers } from '../load.js'
import type { ComparisonRow } from '../peers/compare.js'
import type { Deployment, LockService } from '../peers/system.js'
import { etcd } from '../peers/systems/etcd.js'
import { deploymentOf } from '../peers/systems/lockkeeper.js'
import { zookeeper } from '../peers/systems/zookeeper.js'
import { type Entrant, Turns, type TurnTimes } from '../peers/turns.js'
import { FIXTURE, SCHEDULE, WORKLOADS, type Workload } from '../peers/workloads.js'
import { forgetSchedule } from '../schedules.js'
import {
  type DrivenInterface,
  type Feature,
  INTERFACES,
  LARGE_STATE,
  MANY_WORKERS,
  ON_EMPTY_STATE,
  ON_LARGE_STATE,
  SCHEDULED_RUNS,
  WITH_ETCD,
  WITH_ZOOKEEPER,
  workloadOf,
} from './interfaces.js'

export interface InterfaceTimes extends TurnTimes {
  /** The workloads that have a target get this many rounds, and the others one. */
  readonly rounds: number
  readonly commandRuns: number
  /** A round of scheduled runs lasts this long, and has one run in each second. */
  readonly scheduleMs: number
}

export interface InterfaceFigures {
  readonly release: string
  readonly cores: number
  /** The service of a row is an interface, or the release of a peer. */
  readonly rows: readonly ComparisonRow[]
  readonly commands: readonly CommandTime[]
  readonly failures: readonly string[]
}

export const INTERFACE_TIMES: InterfaceTimes = {
  firstWarmUpMs: 2_500,
  warmUpMs: 400,
  measuredMs: 800,
  rounds: 3,
  commandRuns: COMMAND_RUNS,
  scheduleMs: 5_000,
}
/** A host makes its offer in this time. */
const SCHEDULE_WARM_UP_MS = 1_000
/** The JIT compilers of ZooKeeper's three servers take this many times as long as one driver. */
const ZOOKEEPER_WARM_UPS = 5

/** A workload that fails is listed in `failures`, and the run goes on. */
export async function measureInterfaces(
  times: InterfaceTimes,
  onProgress: (text: string) => void,
): Promise<InterfaceFigures> {
  await using turns = new Turns(times, onProgress)
  const commands = await measureCommandStart(times.commandRuns)
  await measureOnCluster(turns, times)
  const release = `Lockkeeper ${version} on Node.js ${process.versions.node}`
  return { release, cores: availableParallelism(), rows: turns.rows, commands, failures: turns.failures }
}

async function measureOnCluster(turns: Turns, times: InterfaceTimes): Promise<void> {
  const programs = new Map<string, Deployment['driver']>()
  for (const [name, { driver }] of Object.entries(INTERFACES))
    await turns.attempt(name, async () => void programs.set(name, driver()))
  await using cluster = await LocalCluster.start({ hasRedis: true })
  const entrants = Object.entries<DrivenInterface>(INTERFACES).flatMap(([name, each]) => {
    const program = programs.get(name)
    const addresses = cluster[each.port ?? 'clientAddresses']
    return program ? [{ ...each, name, deployment: deploymentOf(cluster, program, addresses) }] : []
  })
  const named = (wanted: string): Entrant[] => entrants.filter(({ name }) => name === wanted)
  const runAll = async (
    workloads: readonly Workload[],
    roundsOfLock: number,
    etcdItself: readonly Entrant[] = [],
  ): Promise<void> => {
    for (const workload of workloads) {
      const able = entrants.filter(
        ({ features, startsProcesses }) =>
          features.includes(workload.cycle as Feature) && !(startsProcesses && workload.workers > 1),
      )
      const peers = able.some(({ name }) => name === 'etcd') ? etcdItself : []
      await turns.run(
        workload,
        [...able, ...peers],
        workload.cycle === 'own' && !workload.nameBytes ? roundsOfLock : 1,
      )
    }
  }
  await withKeepers(cluster.addresses, 1, async (keepers) => {
    const names = Array.from({ length: FIXTURE.count }, (_, k) => `${FIXTURE.prefix}${k}`)
    await Promise.all(names.map((name) => keepers[0]!.lock(name)))
    for (const entrant of entrants)
      if (!entrant.startsProcesses) await turns.warmUp(entrant, workloadOf('own', MANY_WORKERS))
    {
      await using running = new AsyncDisposableStack()
      const peers = await startPeer(etcd, 1, turns, running)
      for (const peer of peers) await turns.attempt(peer.name, () => putFixture(peer))
      await runAll(ON_EMPTY_STATE, times.rounds, peers)
      for (const workload of WITH_ETCD) await turns.run(workload, [...named('etcd'), ...peers], times.rounds)
    }
    {
      await using running = new AsyncDisposableStack()
      const both = [
        ...named('TypeScript'),
        ...(await startPeer(zookeeper, ZOOKEEPER_WARM_UPS, turns, running)),
      ]
      for (const each of both) await turns.warmUp(each, WITH_ZOOKEEPER)
      await turns.run(WITH_ZOOKEEPER, both, times.rounds)
    }
    await measureScheduledRuns(
      cluster,
      entrants.filter(({ hostsSchedules }) => hostsSchedules),
      turns,
      times,
    )
    await new HeldLocks(keepers).growTo(LARGE_STATE)
    await runAll(ON_LARGE_STATE, 1)
    await turns[Symbol.asyncDispose]()
  })
}

/** The result is empty if the peer has failed to start. */
async function startPeer(
  service: LockService,
  warmUps: number,
  turns: Turns,
  running: AsyncDisposableStack,
): Promise<Entrant[]> {
  const started: Entrant[] = []
  await turns.attempt(`the peer that needs ${service.packages.join(' and ')}`, async () => {
    const deployment = running.use(await service.start((address) => address))
    const peer = { name: deployment.release!, deployment }
    running.defer(() => turns.stop(peer))
    for (let k = 0; k < warmUps; k++) await turns.warmUp(peer, WORKLOADS['256']!)
    started.push(peer)
  })
  return started
}

/** The cycle `read` gets this key. */
async function putFixture({ deployment }: Entrant): Promise<void> {
  const [leader] = await deployment.servers()
  const body = JSON.stringify({ key: btoa(FIXTURE.name), value: btoa('value') })
  const reply = await fetch(`http://${leader!.address}/v3/kv/put`, { method: 'POST', body })
  if (!reply.ok) throw new Error(await reply.text())
}

async function measureScheduledRuns(
  cluster: LocalCluster,
  hosts: readonly Entrant[],
  turns: Turns,
  { rounds, scheduleMs }: InterfaceTimes,
): Promise<void> {
  for (let round = 0; round < rounds; round++)
    for (const host of hosts) {
      await turns.run(SCHEDULED_RUNS, [host], 1, { warmUpMs: SCHEDULE_WARM_UP_MS, measuredMs: scheduleMs })
      await turns.attempt(`${host.name} (forgetting its schedule)`, () =>
        forgetSchedule(cluster, SCHEDULE.name),
      )
    }
}
