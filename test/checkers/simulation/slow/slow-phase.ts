import { NOBODY, type NodeId, RAFT_DEFAULTS } from '../../../../raft/index.js'
import { connectWith } from '../../../../src/client/connect.js'
import type { Keeper } from '../../../../src/client/keeper.js'
import { APPLY_BUDGET } from '../../../../src/replica/applier.js'
import { PROPOSAL_LIMITS } from '../../../../src/replica/proposals/proposals.js'
import { ANONYMOUS } from '../../../../src/service/access/client-identity.js'
import { addressOf, ClientNetwork } from '../../../../src/testing/simulated/client-network.js'
import type { NodeTuning } from '../../../../src/testing/simulated/create-node.js'
import { Paths, type Weather } from '../../../../src/testing/simulated/paths.js'
import { PeerNetwork } from '../../../../src/testing/simulated/peer-network.js'
import { Process } from '../../../../src/testing/simulated/process.js'
import { Random } from '../../../../src/testing/simulated/random.js'
import { SimulatedWorld } from '../../../../src/testing/simulated/world.js'
import { Certificates } from '../certificates.js'
import { Cluster } from '../cluster.js'
import { isAnnounced, isLed } from '../convergence.js'
import { History } from '../history.js'
import { MachineChecks } from '../machine-checks.js'
import type { SimulatedNode } from '../node.js'
import { INTEGRITY, type SimulationOptions, type SimulationResult } from '../options.js'
import { LEADER_WITHIN_MS } from '../time-limits.js'
import { Upgrade } from '../upgrade.js'
import { ChangingVoters } from './changing-voters.js'
import {
  drawConditions,
  FAST_DISK,
  type FollowerFate,
  type LeaderFate,
  type SlowConditions,
} from './conditions.js'

const DEFAULT_TUNING: NodeTuning = {
  tickMs: 10,
  raft: RAFT_DEFAULTS,
  checkpointBytes: 8 * 1024 * 1024,
  applyBudget: APPLY_BUDGET,
  proposalLimits: PROPOSAL_LIMITS,
  heapBytes: Number.MAX_SAFE_INTEGER,
}
const SILENT = { info: () => undefined, warn: () => undefined }
const HOLDERS = 5
/** The holders begin at random moments of this time, so that their renewals are spread out. */
const WARM_UP_MS = 3_500
const REQUEST_WITHIN_MS = 10_000
/** Our clients repeat a read after this time. */
const READ_ATTEMPT_MS = 2_000
const REST_MS = 500
const CHANGE_WITHIN_MS = 120_000

/**
 * Demands progress while machines stay slow (P10). The bounds of that promise are for the default settings, so this phase has a
 * cluster of its own.
 */
export class SlowPhase {
  readonly #seed: number
  readonly #random: Random
  readonly #conditions: SlowConditions
  readonly #world = new SimulatedWorld()
  readonly #history: History
  readonly #peerWeather: Weather = { latencyMs: 0.3, slowShare: 0 }
  readonly #network: ClientNetwork
  readonly #cluster: Cluster
  readonly #counts = { slowRequests: 0, slowTerms: 0, slowVoterChanges: 0 }

  constructor({ seed, print }: Pick<SimulationOptions, 'seed' | 'print'>, conditions?: SlowConditions) {
    const random = new Random(seed, 6)
    const [world, paths, certificates] = [this.#world, new Paths(), new Certificates()]
    const history = new History(world, print)
    this.#seed = seed
    this.#random = random
    this.#history = history
    this.#conditions = conditions ?? drawConditions(random)
    this.#network = new ClientNetwork({
      ...{ world, paths, random: random.fork(), weather: { ...this.#peerWeather }, fullSocketShare: 0 },
      identityOf: () => ANONYMOUS,
    })
    const peers = new PeerNetwork({
      ...{ world, paths, random: random.fork(), weather: this.#peerWeather, wild: undefined },
      tamper: INTEGRITY.tamper,
      certificateOf: certificates.of,
    })
    this.#cluster = new Cluster(this.#conditions.machines.length, {
      ...{ world, random: random.fork(), history, peers, clients: this.#network, certificates },
      tuning: DEFAULT_TUNING,
      hasPriorities: false,
      upgrade: new Upgrade(0),
      busyness: 0,
      syncMs: FAST_DISK,
      createDisk: INTEGRITY.createDisk,
      machines: new MachineChecks(history),
      onApplied: (index, { commands }) => history.note('log', `${index}: ${commands.map(({ op }) => op)}`),
      onHeard: () => () => undefined,
    })
  }

  async run(): Promise<SimulationResult> {
    const { leaderFate, voterChange, machines, ttlMs, newTermsMax } = this.#conditions
    const cluster = this.#cluster
    for (const id of cluster.ids) cluster.start(id)
    await this.#until(LEADER_WITHIN_MS, () => isLed(cluster) && isAnnounced(cluster))
    const change = voterChange && new ChangingVoters(voterChange, cluster, (ms) => this.#sleep(ms))
    await this.#until(LEADER_WITHIN_MS, () => change?.prepare() ?? true)
    this.#startPrograms()
    // The slowness may begin at any point of the cycles of the programs.
    await this.#until(WARM_UP_MS + REST_MS + this.#random.between(0, 4 * REST_MS))
    // A session is steady from its first renewal on.
    if (this.#conditions.requestsWithinMs !== undefined) await this.#until(ttlMs / 2)
    const termBefore = this.#term
    this.#slowDown()
    if (leaderFate !== undefined)
      this.#world.plan(this.#random.between(0, ttlMs), () => this.#endLeadership(leaderFate))
    if (this.#conditions.followerFate !== undefined) await this.#loseFollower(this.#conditions.followerFate)
    if (change !== undefined) {
      await this.#until(this.#random.between(0, 10_000))
      void change.run(this.#random.pick(machines).syncMs).then(() => this.#counts.slowVoterChanges++)
      await this.#until(CHANGE_WITHIN_MS, () => this.#counts.slowVoterChanges > 0)
      if (this.#counts.slowVoterChanges === 0) this.#broken('a change of the voters completes', {})
    }
    await this.#until(ttlMs + (change === undefined ? 20_000 : 0))
    this.#counts.slowTerms = this.#term - termBefore
    if (this.#counts.slowTerms > newTermsMax) this.#broken('terms stop rising', this.#counts)
    cluster.checks.checkInvariants()
    return {
      seed: this.#seed,
      hash: this.#history.digest(),
      breach: this.#history.breach,
      simulatedMs: this.#world.nowMs,
      counts: this.#counts,
    }
  }

  get #term(): number {
    return Math.max(...this.#cluster.running.map(({ replica }) => replica.status.term))
  }

  // ---- the machines

  #slowDown(): void {
    const { machines, latencyMs } = this.#conditions
    const { ids, leader } = this.#cluster
    this.#history.note('all', `machines become slow: ${JSON.stringify(this.#conditions)}`)
    this.#peerWeather.latencyMs = latencyMs
    for (const [k, id] of [leader!.id, ...ids.filter((id) => id !== leader!.id)].entries()) {
      const { syncMs, pauseMs } = machines[k]!
      this.#cluster.setSyncMs(id, syncMs)
      const process = this.#cluster.node(id)?.process
      if (pauseMs > 0 && process !== undefined) void this.#keepPausing(process, pauseMs)
    }
  }

  async #keepPausing(process: Process, pauseMs: number): Promise<void> {
    for (;;) {
      await this.#sleep(this.#random.between(750, 1_250))
      process.stop()
      await this.#sleep(pauseMs)
      process.continue()
    }
  }

  #endLeadership(fate: LeaderFate): void {
    const { leader } = this.#cluster
    if (leader === undefined) return void this.#world.plan(REST_MS, () => this.#endLeadership(fate))
    this.#history.note('all', `the leader ${leader.id} is ${fate}`)
    if (fate === 'killed') this.#cluster.crash(leader.id)
    else if (fate === 'frozen') leader.process.stop()
    else if (fate === 'stopped') this.#cluster.stop(leader.id, () => undefined)
    else void this.#demand('a transfer', this.#transfer(leader))
  }

  /** Further holders connect to a follower when the disks are already slow, and that follower then leaves. */
  async #loseFollower(fate: FollowerFate): Promise<void> {
    const cluster = this.#cluster
    const follower = cluster.ids.findLast((id) => id !== cluster.leader!.id)!
    for (let k = 1; k <= HOLDERS; k++) void this.#hold(`late holder${k}`, [addressOf(follower)])
    await this.#until(this.#random.between(20_000, 30_000))
    this.#history.note('all', `the follower ${follower} is ${fate}`)
    if (fate === 'killed') cluster.crash(follower)
    else if (fate === 'stopped') cluster.stop(follower, () => undefined)
    else void this.#removeFollower(follower)
  }

  /** New sessions try the follower first, for as long as its removal takes. */
  async #removeFollower(follower: NodeId): Promise<void> {
    const { ids, leader } = this.#cluster
    const addresses = [follower, ...ids.filter((id) => id !== follower)].map(addressOf)
    let isOver = false
    const end = (): void => {
      isOver = true
    }
    leader!.membership.remove(follower).then(end, end)
    for (let k = 1; !isOver; k++, await this.#sleep(REST_MS))
      void this.#demand('a new session', this.#connect(`late visitor${k}`, addresses))
  }

  /** P7 limits the wait for a transferee that is much slower than the majority, so the operator may have to ask again. */
  async #transfer({ membership, replica }: SimulatedNode): Promise<void> {
    while (replica.status.role === 'leader')
      await membership.transfer(NOBODY).catch(() => this.#sleep(REST_MS))
  }

  // ---- the programs

  #startPrograms(): void {
    for (let k = 1; k <= HOLDERS; k++) void this.#hold(`holder${k}`)
    void this.#work()
    // The timeouts of these callers are shorter than an election on slow disks.
    const { leaderFate, followerFate, requestsWithinMs } = this.#conditions
    if ((leaderFate ?? followerFate ?? requestsWithinMs) !== undefined) return
    void this.#visit()
    for (const { id } of this.#cluster.running) void this.#read(id)
  }

  async #hold(name: string, addresses?: readonly string[]): Promise<void> {
    await this.#sleep(this.#random.between(0, WARM_UP_MS))
    const { signal } = await (await this.#connect(name, addresses)).lock(name)
    signal.addEventListener('abort', () => this.#broken('holders keep their locks', { name }))
  }

  async #work(): Promise<void> {
    const keeper = await this.#connect('worker')
    for (; ; await this.#sleep(REST_MS)) {
      const lock = await this.#demand('an acquire', keeper.lock('job'))
      await this.#demand('a release', lock.release())
    }
  }

  async #visit(): Promise<void> {
    for (let k = 1; ; k++) {
      const keeper = await this.#demand('a new session', this.#connect(`visitor${k}`))
      await Promise.all([keeper.close(), this.#sleep(4 * REST_MS)])
    }
  }

  async #read(id: NodeId): Promise<void> {
    const connector = this.#network.connector(this.#process(`reader${id}`))
    const read = (): Promise<unknown> =>
      connector.call(addressOf(id), 'getName', { name: 'job' }, READ_ATTEMPT_MS).catch(read)
    for (; ; await this.#sleep(4 * REST_MS)) await this.#demand('a read', read())
  }

  #connect(name: string, addresses?: readonly string[]): Promise<Keeper> {
    const process = this.#process(name)
    const { clock } = process
    const { ttlMs } = this.#conditions
    const connector = this.#network.connector(process)
    const ports = { clock, connector, random: this.#random.fork().next }
    return connectWith(ports, addresses ?? this.#cluster.running.map(({ id }) => addressOf(id)), {
      ttlMs,
      connectTimeoutMs: ttlMs / 2,
      logger: SILENT,
    })
  }

  #process(name: string): Process {
    return new Process(this.#world, name, this.#random.fork(), { clockRate: 1, busyness: 0 })
  }

  /** A request that fails or takes too long ends the phase, so the promise never rejects. */
  #demand<T>(what: string, request: Promise<T>): Promise<T> {
    const onFailed = (error: unknown): void => this.#broken(`${what} completes`, { error: String(error) })
    const limit = this.#world.plan(this.#conditions.requestsWithinMs ?? REQUEST_WITHIN_MS, () =>
      onFailed('no reply'),
    )
    return new Promise((resolve) => {
      request.then((result) => {
        limit.cancel()
        this.#counts.slowRequests++
        resolve(result)
      }, onFailed)
    })
  }

  #broken(demand: string, facts: object): void {
    this.#history.broken(`P10 availability on slow machines: ${demand}`, { ...facts, ...this.#conditions })
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#world.plan(ms, resolve))
  }

  #until(withinMs: number, isDone = (): boolean => false): Promise<void> {
    return this.#world.run(this.#world.nowMs + withinMs, () => this.#history.breach !== undefined || isDone())
  }
}
