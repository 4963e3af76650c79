import { spawnSync } from 'node:child_process'
import { setTimeout as sleep } from 'node:timers/promises'
import { usageOf } from '../../scripts/measure/bench/peers/process-usage.js'
import { eventually } from '../cluster/harness/eventually.js'
import { PREVIOUS, ReleasedBuild } from '../cluster/harness/released-build.js'
import { seeded } from '../raft/cluster.js'
import { ChaosCluster, type ChaosHost } from './chaos-cluster.js'
import { type ChaosFault, CRASHES, FAULTS_OF_ALL, faultLasts, INTERRUPTIONS } from './faults.js'
import { judge } from './judge.js'
import { connectLibraries } from './libraries.js'
import { descriptorsOf, withChildren } from './processes.js'
import { ChaosWorkers } from './workers.js'

const PROGRESS_MS_MAX = 120_000
const CLIENT_PAUSE_EVERY_MS = 12_000

export interface ChaosSettings {
  readonly minutes: number
  readonly nodes: number
  readonly seed: number
  readonly folder: string
}

/** Rejects if a promise is broken. The history is judged even if the run has failed for another reason. */
export async function runChaos({ minutes, nodes, seed, folder }: ChaosSettings): Promise<void> {
  await using previous = await ReleasedBuild.of(PREVIOUS.commit)
  await using cluster = new ChaosCluster(folder)
  await cluster.found(nodes, previous.main)
  const random = seeded(seed + 1)
  const workers = new ChaosWorkers(await connectLibraries(cluster, random), random)
  try {
    const nemesis = new Nemesis(cluster, workers, seeded(seed), performance.now() + minutes * 60_000)
    await Promise.all([nemesis.disturbNodes(), nemesis.pauseClients()])
    console.log(`${nemesis.faults} faults are over.`)
    const { length } = workers.holds
    await eventually(
      'each library takes each name',
      PROGRESS_MS_MAX,
      () => workers.haveAllHeldSince(length) || undefined,
    ).catch((cause) => {
      throw new Error(`there is no progress; the last errors are:\n${[...workers.errors].join('\n')}`, {
        cause,
      })
    })
    await workers.stop()
    await eventually(
      'nothing is held',
      PROGRESS_MS_MAX,
      async () => (await cluster.operate('locks --json')) === '' || undefined,
    )
    console.log('Each library has taken each name again, and nothing is left held.')
  } finally {
    void workers.stop()
    console.log(await judge(workers.holds, folder))
    for (const library of workers.libraries) await library[Symbol.asyncDispose]()
  }
}

class Nemesis {
  faults = 0

  constructor(
    readonly cluster: ChaosCluster,
    readonly workers: ChaosWorkers,
    readonly random: () => number,
    readonly endMs: number,
  ) {}

  /** Each fault comes at least once. After the first two, the first node never crashes, so that a leak in it would show. */
  async disturbNodes(): Promise<void> {
    const repeated = Object.entries({ ...INTERRUPTIONS, ...CRASHES })
    for (const fault of [...Object.entries(FAULTS_OF_ALL), ...repeated]) await this.#cause(...fault)
    while (performance.now() < this.endMs) await this.#cause(...this.#anyOf(repeated))
    await this.cluster.whole()
  }

  async pauseClients(): Promise<void> {
    const { libraries, random } = this.workers
    const processes = libraries.filter(({ driver }) => driver !== undefined)
    for (let turn = 0; performance.now() + CLIENT_PAUSE_EVERY_MS < this.endMs; turn++) {
      await sleep(CLIENT_PAUSE_EVERY_MS)
      const { name, driver } = processes[turn % processes.length]!
      this.#report(`pause of the ${name} client`)
      driver!.signal('SIGSTOP')
      await faultLasts(random())
      driver!.signal('SIGCONT')
    }
  }

  async #cause(name: string, fault: ChaosFault): Promise<void> {
    const { cluster, workers, random } = this
    const { length } = workers.holds
    await eventually(
      'locks are granted',
      PROGRESS_MS_MAX,
      () => workers.holds.length > length + 5 || undefined,
    )
    const leader = await cluster.whole()
    const hosts = cluster.hosts.slice(name in CRASHES ? 1 : 0)
    const other = this.#anyOf(hosts)
    const victim = random() < 0.5 && hosts.includes(leader) ? leader : other
    this.#report(
      `${name} (${victim === leader ? 'leader' : 'follower'} ${victim.node.id}); node 1 has ${resourcesOf(cluster.hosts[0]!)}`,
    )
    await fault(cluster, victim, random())
  }

  #report(fault: string): void {
    this.faults++
    console.log(
      `${(performance.now() / 1_000).toFixed(0).padStart(5)} s, ${this.workers.holds.length} holds: ${fault}`,
    )
  }

  #anyOf<T>(items: readonly T[]): T {
    return items[Math.floor(this.random() * items.length)]!
  }
}

function resourcesOf({ node, data }: ChaosHost): string {
  const { memoryMiB } = usageOf([node.pid!])[0]!
  const descriptors = withChildren(node.pid!).flatMap(descriptorsOf).length
  const diskKiB = Number.parseInt(spawnSync('du', ['-sk', data], { encoding: 'utf8' }).stdout, 10)
  return `${Math.round(memoryMiB)} MiB of RssAnon, ${descriptors} descriptors, ${diskKiB} KiB on disk`
}
