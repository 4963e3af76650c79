import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { usageOf } from '../../scripts/measure/bench/peers/process-usage.js'
import { Segment } from '../../src/storage/log/segment.js'
import { eventually } from '../support/harness/eventually.js'
import type { ChaosCluster, ChaosHost } from './chaos-cluster.js'
import { CRASHES, FAULTS_OF_ALL, faultLasts, INTERRUPTIONS, SLOWDOWNS } from './faults.js'
import { TTL_MS } from './libraries.js'
import { descriptorsOf, withChildren } from './processes.js'
import { type ChaosWorkers, PROGRESS_MS_MAX } from './workers.js'

const FAULTS = { ...FAULTS_OF_ALL, ...INTERRUPTIONS, ...SLOWDOWNS, ...CRASHES }
const REPEATED = Object.keys({ ...INTERRUPTIONS, ...SLOWDOWNS, ...CRASHES })
/** These lose no disk, so a cluster must survive each of them during any other fault. */
const OVERLAPPING = [...Object.keys(INTERRUPTIONS), 'kill']
const CALM_EVERY_ROUNDS = 25

/** Causes faults in rounds. A round begins with a whole cluster, and has up to two faults of nodes and a paused client. */
export class Nemesis {
  faults = 0
  calmPhases = 0
  #rounds = 0
  readonly #oldestSegments = new Set<string>()

  constructor(
    readonly cluster: ChaosCluster,
    readonly workers: ChaosWorkers,
    readonly random: () => number,
  ) {}

  /** How often the first node has deleted the oldest file of its log. */
  get compactions(): number {
    return this.#oldestSegments.size - 1
  }

  /** Each fault comes at least once. After the first two, the first node never crashes, so that a leak in it would show. */
  async run(minutes: number, afterRound: () => Promise<void>): Promise<void> {
    const endMs = performance.now() + minutes * 60_000
    for (const name of Object.keys(FAULTS_OF_ALL)) await this.#cause(name, await this.#recovered())
    while (this.#rounds < REPEATED.length || performance.now() < endMs) {
      await this.#round(REPEATED[this.#rounds] ?? this.#anyOf(REPEATED))
      await afterRound()
    }
    await this.#recovered()
  }

  async #round(name: string): Promise<void> {
    const round = this.#rounds++
    if (round % CALM_EVERY_ROUNDS === 0) await this.#calm()
    const leader = await this.#recovered()
    const victim = this.#victimOf(name, leader)
    const faults = [this.#cause(name, victim)]
    if (round % 2 === 1) {
      const second = this.#anyOf(OVERLAPPING)
      const other = this.#victimOf(second, leader, victim)
      faults.push(sleep(this.random() * 1_000).then(() => this.#cause(second, other)))
    }
    if (round % 3 === 0) faults.push(this.#pauseClient(round / 3))
    await Promise.all(faults)
  }

  async #calm(): Promise<void> {
    await this.#recovered()
    // A session can still expire because of the last fault.
    await sleep(TTL_MS)
    this.#report(`no fault; node 1 has ${resourcesOf(this.cluster.hosts[0]!)}`)
    await this.workers.holdUndisturbed()
    this.calmPhases++
  }

  /** Resolves with the leader's host. */
  async #recovered(): Promise<ChaosHost> {
    const { cluster, workers } = this
    const { length } = workers.holds
    await eventually(
      'locks are granted',
      PROGRESS_MS_MAX,
      () => workers.holds.length > length + 5 || undefined,
    )
    const leader = await cluster.whole()
    cluster.assertNoBypass()
    this.#oldestSegments.add((await Segment.list(join(cluster.hosts[0]!.data, 'db')))[0]!.path)
    return leader
  }

  #victimOf(fault: string, leader: ChaosHost, taken?: ChaosHost): ChaosHost {
    const hosts = this.cluster.hosts.slice(fault in CRASHES ? 1 : 0).filter((host) => host !== taken)
    const other = this.#anyOf(hosts)
    return this.random() < 0.5 && hosts.includes(leader) ? leader : other
  }

  #cause(name: string, victim: ChaosHost): Promise<void> {
    this.faults++
    this.#report(`${name} (node ${victim.node.id})`)
    return FAULTS[name]!(this.cluster, victim, this.random())
  }

  async #pauseClient(turn: number): Promise<void> {
    const processes = this.workers.libraries.filter(({ driver }) => driver !== undefined)
    const { name, driver } = processes[turn % processes.length]!
    this.faults++
    this.#report(`pause of the ${name} client`)
    driver!.signal('SIGSTOP')
    await faultLasts(this.random())
    driver!.signal('SIGCONT')
  }

  #report(text: string): void {
    const seconds = (performance.now() / 1_000).toFixed(0).padStart(5)
    console.log(`${seconds} s, round ${this.#rounds}, ${this.workers.holds.length} holds: ${text}`)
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
