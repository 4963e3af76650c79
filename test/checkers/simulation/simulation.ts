import type { EntryCommands } from '../../../src/machine/commands/command.js'
import type { EntryResult } from '../../../src/machine/machine.js'
import { ANONYMOUS } from '../../../src/service/access/client-identity.js'
import { addressOf, ClientNetwork } from '../../../src/testing/simulated/client-network.js'
import { Paths, type Weather } from '../../../src/testing/simulated/paths.js'
import { PeerNetwork } from '../../../src/testing/simulated/peer-network.js'
import { Process } from '../../../src/testing/simulated/process.js'
import { Random } from '../../../src/testing/simulated/random.js'
import { SimulatedWorld } from '../../../src/testing/simulated/world.js'
import { wholeMachine } from '../../support/suites/whole-machine.js'
import { AccessChecks } from './access-checks.js'
import { type AdapterClient, startAdapterClients } from './adapter-clients.js'
import { Administrator } from './administrator.js'
import { UnaryCaller } from './caller.js'
import { Certificates, withCertificate } from './certificates.js'
import { Client, drawOptions } from './client.js'
import { ClientChecks } from './client-checks.js'
import { Cluster } from './cluster.js'
import { isAnnounced, isLed, isSettled } from './convergence.js'
import { Faults } from './faults.js'
import { History } from './history.js'
import {
  type Calm,
  checkDueInTime,
  checkLiveTime,
  checkNotEarlyInTrueTime,
  checkNotLate,
  checkSame,
  type Stamped,
} from './log-checks.js'
import { describeApplied, LogModel } from './log-model.js'
import { checkSameStates, describeMachine, MachineChecks } from './machine-checks.js'
import { Maintenance } from './maintenance.js'
import { NameReader } from './name-reader.js'
import type { SimulatedNode } from './node.js'
import { observeCalls } from './observed-calls.js'
import { Observer } from './observer.js'
import { type ClusterOperator, startOperators } from './operator.js'
import { INTEGRITY, type Seams, type SimulationOptions, type SimulationResult } from './options.js'
import { Participant } from './participant.js'
import { Payments } from './payments.js'
import { drawScenario, type Scenario } from './scenario.js'
import { ScheduleChecks } from './schedule-checks.js'
import { scheduleStory } from './schedule-stories.js'
import { PARTICIPANTS_NAMES, type Story, story } from './stories.js'
import {
  CLIENTS_DONE_WITHIN_MS,
  CLOSED_WITHIN_MS,
  EXPIRED_WITHIN_MS,
  INVARIANTS_EVERY_MS,
  LEADER_WITHIN_MS,
  OPERATORS_DONE_WITHIN_MS,
  REPAIRED_WITHIN_MS,
  SETTLING_MS,
  TIDIED_UP_WITHIN_MS,
  TIDY_WITHIN_MS,
  VISIT_WITHIN_MS,
} from './time-limits.js'
import { Upgrade } from './upgrade.js'
import { WallClocks } from './wall-clocks.js'

const PARTICIPANT_HOLD_MS = 30
/** The part of the runs in which clients have roles, and an access policy that changes. */
const WITH_ACCESS_CONTROL = 0.3
const FAIR: Weather = { latencyMs: 1, slowShare: 0 }

/** One cluster with its clients, from one seed: first faults, then a time without them, in which all promises are checked. */
export class Simulation {
  readonly #options: SimulationOptions
  readonly #seams: Seams
  readonly #random: Random
  readonly #world = new SimulatedWorld()
  readonly #history: History
  readonly #paths = new Paths()
  readonly #log: LogModel
  readonly #checks: ClientChecks
  readonly #access: AccessChecks
  readonly #payments: Payments
  readonly #schedules: ScheduleChecks
  readonly #wallClocks: WallClocks
  readonly #clientNetwork: ClientNetwork
  readonly #peers: PeerNetwork
  readonly #cluster: Cluster
  readonly #clients: Client[] = []
  readonly #callers: (UnaryCaller | AdapterClient)[] = []
  readonly #participants: readonly Participant[]
  readonly #observers: readonly Observer[]
  readonly #readers: NameReader[] = []
  readonly #administrator: Administrator | undefined
  readonly #operators: readonly ClusterOperator[]
  readonly #peerWeather: Weather
  readonly #clientWeather: Weather
  readonly #scenario: Scenario
  readonly #upgrade: Upgrade
  readonly #maintenance: Maintenance
  /** Clients that have been replaced. */
  readonly #past: Client[] = []
  #calm: Calm = { sinceMs: Number.POSITIVE_INFINITY, pausedMs: 0 }
  #ttlMsMax = 0
  #newest: Stamped = { at: 0, stamp: undefined }

  constructor(options: SimulationOptions) {
    this.#options = options
    this.#seams = { ...INTEGRITY, ...options.seams }
    this.#random = new Random(options.seed)
    this.#history = new History(this.#world, options.print)
    const [random, company, history] = [this.#random, new Random(options.seed, 1), this.#history]
    const scenario = drawScenario(random, company, new Random(options.seed, 3))
    this.#scenario = scenario
    this.#upgrade = new Upgrade(scenario.oldLevel, scenario.oldLevelShare * options.troubleMs)
    this.#log = new LogModel(scenario.tuning.workMax, this.#history.broken.bind(this.#history))
    this.#checks = new ClientChecks(this.#world, this.#log, this.#history)
    this.#payments = new Payments(this.#log, this.#history)
    this.#access = new AccessChecks(this.#log, this.#history)
    this.#wallClocks = new WallClocks(this.#world, new Random(options.seed, 6), this.#history)
    this.#schedules = new ScheduleChecks(this.#log, this.#history, this.#wallClocks)
    const [world, paths, certificates] = [this.#world, this.#paths, new Certificates()]
    ;[this.#peerWeather, this.#clientWeather] = [{ ...scenario.weather }, { ...scenario.weather }]
    this.#clientNetwork = new ClientNetwork({
      world,
      paths,
      random: random.fork(),
      weather: this.#clientWeather,
      fullSocketShare: 0.1,
      observe: observeCalls(world, this.#checks, this.#access),
      identityOf: (name) => withCertificate(this.#administrator?.identityOf(name) ?? { ...ANONYMOUS, name }),
    })
    this.#peers = new PeerNetwork({
      world,
      paths,
      random: random.fork(),
      weather: this.#peerWeather,
      wild: scenario.wild,
      tamper: this.#seams.tamper,
      certificateOf: certificates.of,
    })
    this.#cluster = new Cluster(scenario.nodes, {
      world,
      random: random.fork(),
      history: this.#history,
      peers: this.#peers,
      clients: this.#clientNetwork,
      certificates,
      tuning: scenario.tuning,
      hasPriorities: scenario.hasPriorities,
      firstAt: scenario.firstAt,
      wallClocks: this.#wallClocks,
      upgrade: this.#upgrade,
      busyness: scenario.busyness,
      syncMs: scenario.syncMs,
      createDisk: this.#seams.createDisk,
      machines: new MachineChecks(this.#history, scenario.firstAt),
      onApplied: (index, entry, applied) => this.#applied(index, entry, applied),
      onHeard: (term, ids) => this.#checks.renewals.heard(term, ids),
    })
    this.#administrator = this.#startAdministrator(new Random(options.seed, 2))
    this.#startNodesAndClients()
    const [surroundings, partsOf] = [{ world, history, cluster: this.#cluster }, this.#partsOf.bind(this)]
    this.#operators = startOperators(scenario, surroundings, random)
    this.#participants = this.#startParticipants(company, new Random(options.seed, 7))
    this.#observers = Array.from({ length: scenario.observers }, (_, k) => this.#startObserver(k, company))
    if (scenario.floodWorkers > 0) this.#startClient(scenario.floodWorkers)
    this.#callers.push(...startAdapterClients(scenario, partsOf, this.#seams, new Random(options.seed, 4)))
    const operator = this.#partsOf('maintainer', 0, new Random(options.seed, 5))
    this.#maintenance = new Maintenance({ ...operator, ...surroundings, paths, certificates })
  }

  async run(): Promise<SimulationResult> {
    this.#lookRegularly()
    const faults = this.#trouble()
    await this.#until(this.#options.troubleMs, () => false)
    if (this.#history.breach === undefined) {
      faults.end()
      this.#upgrade.finish()
      this.#wallClocks.correct()
      for (const weather of [this.#peerWeather, this.#clientWeather]) Object.assign(weather, FAIR)
      Object.assign(this.#scenario.wild ?? {}, { lost: 0, doubled: 0, belated: 0 })
      this.#history.note('all', 'faults are over')
      for (const operator of this.#operators) operator.finish()
      await this.#maintenance.demandBareMajority()
      await this.#peace(faults)
      this.#calm = { sinceMs: Number.POSITIVE_INFINITY, pausedMs: 0 }
      if (this.#operators.length > 0) await this.#maintenance.run()
    }
    return this.#result(faults)
  }

  #startNodesAndClients(): void {
    this.#history.note('seed', `${this.#options.seed}: ${JSON.stringify(this.#scenario)}`)
    for (const id of this.#cluster.ids) this.#cluster.start(id)
    for (let k = 0; k < this.#scenario.clients; k++) this.#startClient()
    for (let k = 0; k < this.#scenario.callers; k++) this.#startCaller()
  }

  #trouble(): Faults {
    return new Faults({
      world: this.#world,
      random: this.#random.fork(),
      history: this.#history,
      cluster: this.#cluster,
      paths: this.#paths,
      peers: this.#peers,
      weathers: [this.#peerWeather, this.#clientWeather],
      wild: this.#scenario.wild,
      clientNetwork: this.#clientNetwork,
      clients: () => this.#clients,
      holders: () => this.#checks.holders,
      replaceClient: (client) => this.#replaceClient(client),
      onAwake: (process) => this.#checks.awoke(process),
      pauseMs: this.#random.pick([300, 1_000, 3_000]),
      onlyStallsLeaders: this.#seams.onlyStallsLeaders,
    })
  }

  /** Without faults: everything must work again. */
  async #peace(faults: Faults): Promise<void> {
    await this.#demand('P10 availability: a leader', LEADER_WITHIN_MS, () => isLed(this.#cluster))
    await this.#tidyUp()
    // A probation may end at any time, and the checks that follow allow no election.
    for (const node of this.#members) node.ignorePriorities()
    await this.#until(SETTLING_MS, () => false)
    await this.#demand('P10 availability: a leader, still', LEADER_WITHIN_MS, () => isLed(this.#cluster))
    this.#calm = { sinceMs: this.#world.nowMs, pausedMs: 0 }
    const { elections } = this.#cluster.checks.counts
    const programs = [...this.#callers, ...this.#participants, ...this.#observers, ...this.#readers]
    const users = [...this.#clients, ...programs, this.#administrator].filter((user) => user !== undefined)
    for (const user of users) user.finish()
    await this.#demand('P10 availability: every call ends', CLIENTS_DONE_WITHIN_MS, () =>
      users.every((user) => user.idle),
    )
    await this.#demand('P9 linearizable reads: watches see all changes', CLIENTS_DONE_WITHIN_MS, () =>
      this.#clients.every((client) => client.isUpToDate),
    )
    await this.#demand(
      'P5 exactly once: no claim is left behind',
      TIDY_WITHIN_MS,
      () => this.#leftBehind() === undefined,
    )
    await this.#schedules.retire(this.#demand.bind(this), (story) =>
      this.#startParticipant('retirer', this.#random.fork(), story),
    )
    await this.#visitAll()
    const [mortal, ...others] = this.#clients
    let closed = 0
    for (const client of others) void client.close().then(() => closed++)
    await this.#demand('P10 availability: keepers close', CLOSED_WITHIN_MS, () => closed === others.length)
    // The session gets no further renewal: it must expire in time.
    mortal!.process.kill()
    this.#clientNetwork.gone(mortal!.process.name)
    const { tickMs, raft } = this.#scenario.tuning
    this.#calm = { ...this.#calm, pausedMs: faults.failTransfers(tickMs * raft.electionTicks) }
    await this.#demand('P7 honest TTL: sessions without renewals expire', EXPIRED_WITHIN_MS, () =>
      [...this.#log.everySession.values()].every(({ end }) => end !== undefined),
    )
    await this.#demand(
      'all members have the newest feature level, and registered disks',
      LEADER_WITHIN_MS,
      () => isAnnounced(this.#cluster),
    )
    await this.#demand(
      'cooldowns, suspensions and stored results end in time',
      EXPIRED_WITHIN_MS,
      () => !this.#log.nameAttributes.some(({ until }) => until < Number.POSITIVE_INFINITY),
    )
    await this.#demand(
      'P8 durability: all nodes apply the whole log, and no work is left',
      LEADER_WITHIN_MS,
      () => this.#members.every(({ replica }) => isSettled(this.#cluster) && !replica.machine.hasWorkLeft),
    )
    await this.#demand('P10 availability: new requests are accepted again', LEADER_WITHIN_MS, () =>
      this.#members.every(({ shortage }) => shortage === undefined),
    )
    if (this.#history.breach !== undefined) return
    this.#checkAtRest(elections)
    await this.#restartAll()
  }

  async #visitAll(): Promise<void> {
    // Sessions whose welcome came too late can fill a small heap until they expire.
    await this.#demand('P10 availability: a shortage ends', this.#ttlMsMax * 1.1, () =>
      this.#members.every(({ shortage }) => shortage === undefined),
    )
    let visited = false
    const visitor = this.#startClient(0, 4_000)
    void visitor.visitAll(VISIT_WITHIN_MS).then(() => {
      visited = true
    })
    await this.#demand(
      'P10 availability: every name can be locked',
      VISIT_WITHIN_MS + this.#ttlMsMax * 1.1,
      () => visited,
    )
  }

  /** Completes what operators have begun; then members can be changed once more. */
  async #tidyUp(): Promise<void> {
    const [operator] = this.#operators
    if (operator === undefined) return
    await this.#demand('P10 availability: operators get replies', OPERATORS_DONE_WITHIN_MS, () =>
      this.#operators.every((each) => each.idle),
    )
    await this.#demand(
      'P10 availability: nodes that have lost their disks have rejoined',
      REPAIRED_WITHIN_MS,
      () => this.#cluster.isRepaired,
    )
    let done = false
    void operator.tidyUp().then(() => {
      done = true
    })
    await this.#demand('P10 availability: members change', TIDIED_UP_WITHIN_MS, () => done)
  }

  /** The disks must contain the whole state of the nodes. */
  async #restartAll(): Promise<void> {
    const before = describeMachine(wholeMachine(this.#cluster.leader!.replica.machine), true)
    this.#peers.losesTransfers = false
    this.#cluster.restartAll()
    await this.#demand('P8 durability: the state is the same after a restart', LEADER_WITHIN_MS, () => {
      const isSame = (): boolean =>
        this.#members.every(({ replica }) => describeMachine(wholeMachine(replica.machine), true) === before)
      return isLed(this.#cluster) && isSettled(this.#cluster) && isSame()
    })
  }

  async #demand(what: string, withinMs: number, isDone: () => boolean): Promise<void> {
    if (this.#history.breach !== undefined) return
    const sinceMs = this.#world.nowMs
    await this.#until(withinMs, isDone)
    if (this.#history.breach !== undefined) return
    if (isDone()) this.#history.note('all', `${what}: after ${Math.round(this.#world.nowMs - sinceMs)} ms`)
    else this.#history.broken(what, { withinMs, sinceMs, leftBehind: this.#leftBehind() })
  }

  #until(withinMs: number, isDone: () => boolean): Promise<void> {
    return this.#world.run(this.#world.nowMs + withinMs, () => this.#history.breach !== undefined || isDone())
  }

  /** Programs that are started after the faults get the addresses of members: a removed node may not know that it was removed. */
  get #addresses(): readonly string[] {
    return this.#calm.sinceMs < Infinity
      ? this.#members.map(({ id }) => addressOf(id))
      : this.#cluster.addresses
  }

  get #members(): SimulatedNode[] {
    return this.#cluster.members ?? []
  }

  #leftBehind() {
    return this.#checks.leftBehind([...this.#past, ...this.#clients].flatMap(({ ended }) => ended))
  }

  #checkAtRest(elections: number): void {
    this.#cluster.checks.checkInvariants()
    checkSameStates(this.#members, this.#history)
    this.#schedules.compare(this.#cluster.leader!.replica.machine)
    if (this.#cluster.checks.counts.elections > elections)
      this.#history.broken('P10 availability: an election without faults', { elections })
    this.#cluster.checkBounds()
  }

  #applied(index: number, entry: EntryCommands, applied: EntryResult): void {
    const [log, { nowMs }] = [this.#log, this.#world]
    if (log.applied.has(index)) return checkSame(log, index, applied, this.#history)
    const times = log.write(index, nowMs, entry, applied)
    this.#history.note('log', `${index} at ${entry.at}: ${describeApplied(applied)}`)
    checkDueInTime(times, nowMs, this.#calm, this.#history)
    checkNotEarlyInTrueTime(times, nowMs, (id) => this.#checks.renewals.sentMsOf(id), this.#history)
    this.#checks.renewals.applied(entry)
    checkNotLate(times, this.#calm, this.#history)
    const stamped = { at: entry.at, stamp: this.#cluster.checks.stampOf(index) }
    const { tickMs, raft } = this.#scenario.tuning
    checkLiveTime(this.#newest, stamped, tickMs * raft.heartbeatTicks, this.#history)
    this.#newest = stamped
    for (const claim of times.granted) this.#checks.passedOn(claim)
    this.#access.applied(index, entry, applied)
    this.#upgrade.applied(nowMs, log)
    this.#schedules.onApplied()
  }

  #startClient(
    workers = this.#scenario.workload.workers,
    ttlMs = this.#random.pick([300, 600, 1_500, 4_000]),
  ): Client {
    const random = this.#random.fork()
    const name = `c${this.#past.length + this.#clients.length + 1}`
    const clockRate = this.#seams.clientClockRate(random)
    const busyness = this.#scenario.busyness
    const process = new Process(this.#world, name, random.fork(), { clockRate, busyness })
    this.#ttlMsMax = Math.max(this.#ttlMsMax, ttlMs)
    const client = new Client({
      ...this.#scenario.workload,
      workers,
      process,
      random,
      network: this.#clientNetwork,
      addresses: () => this.#addresses,
      names: this.#scenario.names,
      options: drawOptions(ttlMs, random),
      payments: this.#payments,
      log: this.#log,
      checks: this.#checks,
      history: this.#history,
    })
    this.#clients.push(client)
    return client
  }

  #startCaller(): void {
    const { names } = this.#scenario
    this.#callers.push(
      new UnaryCaller({
        ...this.#partsOf(`u${this.#callers.length + 1}`, 4_000, this.#random.fork()),
        names,
      }),
    )
  }

  #startParticipants(company: Random, hosts: Random): Participant[] {
    const start = (prefix: string, length: number, random: Random, told: Story): Participant[] =>
      Array.from({ length }, (_, k) => this.#startParticipant(`${prefix}${k + 1}`, random, told))
    const others = start('p', this.#scenario.participants, company, story)
    return [...others, ...start('h', hosts.integer(0, 3), hosts, scheduleStory(this.#schedules))]
  }

  #startParticipant(name: string, random: Random, story: Story): Participant {
    const parts = this.#partsOf(name, random.pick([1_000, 3_000]), random.fork())
    // They send many requests in one story. If they were as fast as other clients, most of the log would be theirs.
    const holdMs = Math.max(PARTICIPANT_HOLD_MS, parts.holdMs)
    return new Participant({ ...parts, holdMs, checks: this.#checks, story })
  }

  /** And someone who reads. Undefined: this run is without access control. */
  #startAdministrator(random: Random): Administrator | undefined {
    if (!random.chance(WITH_ACCESS_CONTROL)) return undefined
    const names = [...this.#scenario.names, ...PARTICIPANTS_NAMES]
    this.#readers.push(new NameReader({ ...this.#partsOf('r1', 0, random.fork()), names }))
    return new Administrator({ ...this.#partsOf('root', 0, random.fork()), names })
  }

  #startObserver(k: number, random: Random): Observer {
    const names = [...this.#scenario.names, ...PARTICIPANTS_NAMES]
    return new Observer({ ...this.#partsOf(`w${k + 1}`, 0, random.fork()), names })
  }

  /** For a program without our client. */
  #partsOf(name: string, ttlMs: number, random: Random) {
    const clockRate = this.#seams.clientClockRate(random)
    const { busyness, workload } = this.#scenario
    const process = new Process(this.#world, name, random.fork(), { clockRate, busyness })
    const addresses = (): readonly string[] => this.#cluster.addresses
    const [network, log, history] = [this.#clientNetwork, this.#log, this.#history]
    this.#ttlMsMax = Math.max(this.#ttlMsMax, ttlMs)
    return { process, random, network, addresses, ttlMs, holdMs: workload.holdMs, log, history }
  }

  #replaceClient(client: Client): void {
    const { process } = client
    this.#history.note(process.name, 'dies')
    process.kill()
    this.#checks.dead(process)
    this.#clientNetwork.gone(process.name)
    this.#past.push(...this.#clients.splice(this.#clients.indexOf(client), 1))
    this.#startClient()
  }

  #lookRegularly(): void {
    this.#world.plan(INVARIANTS_EVERY_MS, () => {
      this.#cluster.checks.checkInvariants()
      this.#lookRegularly()
    })
  }

  #result(faults: Faults): SimulationResult {
    const counts: Record<string, number> = {
      entries: this.#log.newestIndex,
      faults: faults.count,
      clockSteps: this.#wallClocks.steps,
      timesBeyond32Bits: Number(this.#log.at >= 2 ** 32),
      ...this.#checks.counts,
      ...this.#cluster.counts,
      ...this.#maintenance.counts,
      ...this.#cluster.checks.counts,
      ...this.#administrator?.counts,
      ...Object.fromEntries(this.#log.tally),
      expiries: [...this.#log.everySession.values()].filter(({ end }) => end === 'expired').length,
    }
    for (const user of [...this.#past, ...this.#clients, ...this.#operators, ...this.#observers])
      for (const [what, count] of Object.entries(user.counts)) counts[what] = (counts[what] ?? 0) + count
    return {
      seed: this.#options.seed,
      hash: this.#history.digest(),
      breach: this.#history.breach,
      simulatedMs: this.#world.nowMs,
      counts,
    }
  }
}
