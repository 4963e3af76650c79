import { isDeepStrictEqual } from 'node:util'
import { isJoint, type LogIndex, membersOf, type NodeId, type Status } from '../../../raft/index.js'
import { FencedOffError } from '../../../src/cluster/membership/fencing.js'
import { CannotRejoinError } from '../../../src/cluster/recovery/next-incarnation.js'
import type { Hello } from '../../../src/cluster/transport/hello.js'
import type { EntryCommands } from '../../../src/machine/commands/command.js'
import type { EntryResult } from '../../../src/machine/machine.js'
import { incarnationOf, numberOf } from '../../../src/platform/member-id.js'
import type { PeerItem } from '../../../src/replica/ports/transport.js'
import type { RenewalAnswer } from '../../../src/replica/renewals/steady-sessions.js'
import { addressOf, type ClientNetwork } from '../../../src/testing/simulated/client-network.js'
import type { NodeTuning } from '../../../src/testing/simulated/create-node.js'
import {
  type DiskChange,
  FullDiskError,
  type MemoryDisk,
  type MemoryDiskOptions,
} from '../../../src/testing/simulated/memory-disk.js'
import { hostOf } from '../../../src/testing/simulated/peer-link.js'
import type { PeerNetwork } from '../../../src/testing/simulated/peer-network.js'
import { DRIFT_MAX, Process } from '../../../src/testing/simulated/process.js'
import type { Random } from '../../../src/testing/simulated/random.js'
import { peerAddressOf, type SimulatedTransport } from '../../../src/testing/simulated/simulated-transport.js'
import type { SimulatedWorld } from '../../../src/testing/simulated/world.js'
import type { Certificates } from './certificates.js'
import {
  copyOf,
  type DiskCopy,
  type DiskLoss,
  emptyDisk,
  endOf,
  isWronglyAccepted,
  knows,
  otherMembers,
} from './disk-loss.js'
import type { History } from './history.js'
import type { MachineChecks } from './machine-checks.js'
import { type SimulatedNode, startNode } from './node.js'
import { NodeChecks } from './node-checks.js'
import { Repairs } from './repairs.js'
import type { CrashPoint, Effect, Site, SyncMs } from './site.js'
import type { Upgrade } from './upgrade.js'
import type { WallClocks } from './wall-clocks.js'

export interface ClusterParts {
  readonly world: SimulatedWorld
  readonly random: Random
  readonly history: History
  readonly peers: PeerNetwork
  readonly clients: ClientNetwork
  readonly certificates: Certificates
  readonly tuning: NodeTuning
  /** Each start of a node draws another priority. */
  readonly hasPriorities: boolean
  /** See `Scenario`. By default it is 0. */
  readonly firstAt?: number
  readonly upgrade: Upgrade
  readonly busyness: number
  /** For every disk that no fault slows down. */
  readonly syncMs: SyncMs
  /** Without them, all nodes have the true time of day. */
  readonly wallClocks?: WallClocks
  readonly createDisk: (options: MemoryDiskOptions) => MemoryDisk
  readonly machines: MachineChecks
  readonly onApplied: (index: number, entry: EntryCommands, applied: EntryResult) => void
  readonly onHeard: (term: number, sessions: readonly number[]) => RenewalAnswer
}

const ROWS_PER_CHUNK = 8
/** Long enough for all peers that know of the lost disk to report it first. */
const FENCED_OFF_LOOK_MS = 5_000
/** The part of the log that stays behind a checkpoint, and what is added until the next one. */
const KEPT_INTERVALS_MAX = 10
/** The log grows by this much while a slow disk writes a checkpoint. */
const SLOW_DISK_BYTES = 16_000

/** The nodes of a cluster, which crash, restart, are added and removed. */
export class Cluster {
  readonly checks: NodeChecks
  readonly #founders: readonly NodeId[]
  readonly #parts: ClusterParts
  readonly #sites = new Map<NodeId, Site>()
  readonly #repairs: Repairs
  /** Nodes that have lost their disks, and do not know their next incarnation yet. */
  #startingOver = 0
  /** The number of disks so far. */
  #disks = 0
  readonly counts = {
    checkpoints: 0,
    crashesAtPoint: 0,
    stoppedByFullDisk: 0,
    rollbacks: 0,
    emptied: 0,
    /** Nodes that rejoined as their next incarnation. */
    rejoined: 0,
  }

  constructor(size: number, parts: ClusterParts) {
    this.#parts = parts
    this.#founders = Array.from({ length: size }, (_, k) => k + 1)
    this.checks = new NodeChecks({
      ...parts,
      sites: this.#sites,
      founders: this.#founders,
      onFatal: (id, error) => this.#fatal(id, error),
    })
    this.#repairs = new Repairs({ network: parts.clients, leader: () => this.elected?.id })
    for (const id of this.#founders) this.#sites.set(id, this.#build(id, false))
  }

  /** All existing nodes, running or not, members or not. */
  get ids(): NodeId[] {
    return [...this.#sites.values()].flatMap(({ id, gone }) => (gone ? [] : [id]))
  }

  /** Where clients can look for nodes. */
  get addresses(): string[] {
    return this.ids.map(addressOf)
  }

  get running(): SimulatedNode[] {
    return [...this.#sites.values()].flatMap(({ node }) => (node === undefined ? [] : [node]))
  }

  /**
   * The members according to the leader, except those that are gone. Undefined while there is no leader, the members change, or
   * one of them is not running.
   */
  get members(): SimulatedNode[] | undefined {
    const status = this.leader?.replica.status
    if (status === undefined || !status.configCommitted || isJoint(status.config)) return undefined
    const living = membersOf(status.config).filter((id) => !this.isGone(id))
    const nodes = this.running.filter(({ id }) => living.includes(id))
    return nodes.length === living.length ? nodes : undefined
  }

  node(id: NodeId): SimulatedNode | undefined {
    return this.#sites.get(id)!.node
  }

  /** Its disk no longer exists. */
  isGone(id: NodeId): boolean {
    const { gone, loss } = this.#sites.get(id)!
    return gone || loss !== undefined
  }

  isUp(id: NodeId): boolean {
    return this.#sites.get(id)!.process !== undefined
  }

  /** The leader of the newest term, if it serves. */
  get leader(): SimulatedNode | undefined {
    return this.#newest(({ serving }) => serving)
  }

  /** The leader of the newest term, even if it does not serve yet. */
  get elected(): SimulatedNode | undefined {
    return this.#newest(({ role }) => role === 'leader')
  }

  /** Creates a machine with an empty disk, for a node that joins. */
  build(): NodeId {
    const id = Math.max(...[...this.#sites.keys()].map(numberOf)) + 1
    this.#sites.set(id, this.#build(id, true))
    this.start(id)
    return id
  }

  /** Destroys the machine and its disk. */
  scrap(id: NodeId): void {
    this.#parts.history.note(hostOf(id), 'is scrapped')
    this.crash(id)
    this.#sites.get(id)!.gone = true
  }

  /** The number of the disk that its machine has now. */
  diskOf(id: NodeId): number {
    return this.#sites.get(id)!.disk.facts.disk
  }

  /** The disk as it would be after a power cut at this moment. */
  copyDisk(id: NodeId): DiskCopy {
    return copyOf(this.#sites.get(id)!.disk)
  }

  /**
   * The node crashes, and starts with an earlier copy of its disk (fault 26). Returns false, and does nothing, unless all
   * other members run, know that it had more, and have it as a member.
   */
  rollBack(id: NodeId, copy: DiskCopy): boolean {
    const others = this.#otherMembers(id)
    const { configIndex = 0 } = this.leader?.replica.status ?? {}
    if (others === undefined || configIndex > endOf(copy)) return false
    const knownIndex = Math.min(...others.map((other) => this.node(other)?.durableIndexes.get(id) ?? 0))
    if (knownIndex <= endOf(copy)) return false
    this.#parts.history.note(hostOf(id), `had ${knownIndex}, and is put back to ${endOf(copy)}`)
    this.#lose(id, 'rolled back', others, knownIndex, copy)
    this.start(id)
    this.counts.rollbacks++
    return true
  }

  /**
   * The node crashes, and its disk is empty (fault 17). Returns false, and does nothing, unless the others, running or not, have
   * the number of its disk on theirs. If its configuration named no other node, it would found another cluster.
   */
  empty(id: NodeId): boolean {
    const others = this.#founders.join() === `${id}` ? undefined : this.#otherMembers(id)
    const registration = this.checks.registrationOf(id)
    const isKnownTo = (other: NodeId): boolean => knows(this.#sites.get(other)!.disk, id, registration)
    if (others?.every(isKnownTo) !== true) return false
    this.#parts.history.note(hostOf(id), 'loses its disk')
    this.#lose(id, 'emptied', others, 0, emptyDisk(++this.#disks))
    this.counts.emptied++
    return true
  }

  /** Starts a new process, with random numbers of its own. */
  start(id: NodeId): void {
    const site = this.#sites.get(id)!
    if (site.process !== undefined || site.gone) return
    for (const other of this.#sites.values()) if (other !== site) this.#forgotten(other, id)
    const { world, random, history, peers, clients, tuning, busyness } = this.#parts
    const { clockRate, disk } = site
    const process = new Process(world, hostOf(id), random.fork(), { clockRate, busyness })
    site.process = process
    history.note(hostOf(id), `starts with ${disk.entries.length} entries`)
    const onSent = ({ kind }: PeerItem): void =>
      this.#crashIfDue(site, kind.startsWith('snapshot') ? 'snapshot' : 'send')
    const onAccepted = (hello: Hello): void => this.#accepted(id, hello)
    const transport: SimulatedTransport = peers.createTransport(id, disk.facts.disk, process, {
      onSent,
      onAccepted,
    })
    const own = random.fork()
    const named = site.joins ? [id] : this.#founders
    startNode({
      self: id,
      nodes: named.map((node) => ({ id: node, peer: peerAddressOf(node), client: addressOf(node) })),
      joins: site.joins,
      process,
      disk,
      transport,
      clients,
      random: own,
      tuning,
      preference: this.#parts.hasPriorities ? { priority: random.integer(0, 3), roundMs: 50 } : undefined,
      observer: this.checks,
      upgrade: this.#parts.upgrade,
      firstAt: this.#parts.firstAt ?? 0,
      wallMs: this.#parts.wallClocks?.of(id) ?? (() => Date.UTC(2026, 0, 1) + Math.floor(world.nowMs)),
    }).then(
      (node) => {
        // It has crashed meanwhile, because its disk was full.
        if (site.process !== process) return
        site.node = node
        // A real node reads its incarnation from its disk, so an emptied one does not know that it was rejoining.
        if (incarnationOf(id) > 0 && site.loss?.how !== 'emptied') void this.#rejoin(site, process)
        this.#watchFencedOff(node)
      },
      (error: unknown) => this.#fatal(id, error),
    )
  }

  /** Both kill -9 and a power cut: what was not synced may be lost. */
  crash(id: NodeId): void {
    const site = this.#sites.get(id)!
    if (site.process === undefined) return
    this.#parts.history.note(hostOf(id), 'crashes')
    site.process.kill()
    site.disk.crash()
    this.#gone(site)
  }

  /** Crashes the node at this point. Stays set if the node crashes for other reasons before. */
  crashAt(id: NodeId, crashPoint: CrashPoint): void {
    this.#sites.get(id)!.crashPoint = crashPoint
  }

  /** SIGTERM: transfers leadership, sends clients away and completes the write in progress. `then` is called when the process has ended. */
  stop(id: NodeId, then: () => void): void {
    const site = this.#sites.get(id)!
    const { node } = site
    if (node === undefined || site.stopping || !node.process.awake) return
    this.#parts.history.note(hostOf(id), 'stops in order')
    site.stopping = true
    const ended = (): void => {
      if (site.node !== node) return
      this.#parts.history.note(hostOf(id), 'has stopped')
      node.process.kill()
      this.#gone(site)
      then()
    }
    node.stop().then(ended, (error: unknown) => this.#fatal(id, error))
  }

  /** Every node that has lost its disk has rejoined as its next incarnation, or was removed. */
  get isRepaired(): boolean {
    return (
      this.#startingOver === 0 && ![...this.#sites.values()].some((site) => site.isRejoining && !site.gone)
    )
  }

  /** No more faults: every node runs from now on. */
  settle(): void {
    for (const site of this.#sites.values()) {
      site.crashPoint = undefined
      if (site.stopping) this.crash(site.id)
      this.start(site.id)
    }
  }

  /** What other files leave free of the disk from now on. With 0 the node can't write, and stops itself. */
  setFreeDiskBytes(id: NodeId, freeBytes = Number.MAX_SAFE_INTEGER): void {
    this.#sites.get(id)!.disk.freeBytes = freeBytes
  }

  /** Valid until the next call. */
  setSyncMs(id: NodeId, syncMs: SyncMs = this.#parts.syncMs): void {
    this.#sites.get(id)!.syncMs = syncMs
  }

  /** To be called after a pause: the size of the disks must depend on the state, not on its history. */
  checkBounds(): void {
    const { history, tuning } = this.#parts
    const max = KEPT_INTERVALS_MAX * tuning.checkpointBytes + SLOW_DISK_BYTES
    for (const { id } of this.members ?? []) {
      const { disk } = this.#sites.get(id)!
      const bytes = disk.entries.reduce((sum, { payload }) => sum + payload.length, 0)
      if (bytes > max) history.broken('the log stays bounded', { node: id, bytes, max })
    }
  }

  /** All nodes at once, as after a power cut. */
  restartAll(): void {
    for (const id of this.ids) this.crash(id)
    for (const id of this.ids) this.start(id)
  }

  /** A process that was killed in the middle of a step may fail because its surroundings are gone. */
  #fatal(id: NodeId, error: unknown): void {
    if (!this.isUp(id)) return
    if (error instanceof FencedOffError && this.#sites.get(id)!.loss !== undefined)
      return void this.#startOver(id)
    if (error instanceof FullDiskError) {
      this.counts.stoppedByFullDisk++
      return this.crash(id)
    }
    this.#parts.history.broken('invariant: a node stopped', { node: id, error })
  }

  /** The machine gets an empty disk, unless an operator has removed its node meanwhile. */
  async #startOver(id: NodeId): Promise<void> {
    const { world, random, history, busyness } = this.#parts
    const { clockRate } = this.#sites.get(id)!
    this.scrap(id)
    this.#startingOver++
    const process = new Process(world, hostOf(id), random.fork(), { clockRate, busyness })
    try {
      const { nodeId, votes } = await this.#repairs.nextIncarnation(id, process)
      history.note(hostOf(id), `restarts as member ${nodeId}`)
      this.#sites.set(nodeId, { ...this.#build(nodeId, true), clockRate, votes, isRejoining: true })
      this.start(nodeId)
    } catch (error) {
      if (!(error instanceof CannotRejoinError)) throw error
      history.note(hostOf(id), `stays out: ${error.message}`)
    }
    process.kill()
    this.#startingOver--
  }

  async #rejoin(site: Site, process: Process): Promise<void> {
    const { id, votes, disk } = site
    const outcome = await this.#repairs.rejoin(id, votes, () => disk.facts.wasMember, process)
    this.#parts.history.note(hostOf(id), `member ${id}: ${outcome}`)
    if (outcome === 'runs elsewhere')
      this.#parts.history.broken('P10 availability: a real node takes itself for a copy', { id })
    if (outcome === 'rejoined' && site.isRejoining) this.counts.rejoined++
    site.isRejoining = false
  }

  /** Too few peers may remember the disk of a node. If the others have a leader, its disk is considered lost all the same. */
  #watchFencedOff(node: SimulatedNode): void {
    node.process.clock.after(FENCED_OFF_LOOK_MS, () => {
      const { leader } = this
      if (node.isFencedOff && leader !== undefined && leader !== node) node.othersLead()
      else this.#watchFencedOff(node)
    })
  }

  #otherMembers(id: NodeId): NodeId[] | undefined {
    const leader = this.leader?.replica.status
    // A frozen leader goes on serving by its own account, while the others replace it and change the members.
    const isCurrent = this.checks.configurations.every((config) => isDeepStrictEqual(config, leader?.config))
    return isCurrent ? otherMembers(id, leader, (other) => this.isGone(other)) : undefined
  }

  #lose(
    id: NodeId,
    how: DiskLoss['how'],
    others: readonly NodeId[],
    knownIndex: LogIndex,
    now: DiskCopy,
  ): void {
    const site = this.#sites.get(id)!
    this.crash(id)
    for (const { loss } of this.#sites.values()) loss?.knownBy.delete(id)
    site.loss = { how, before: this.copyDisk(id), knownBy: new Set(others), knownIndex, isReported: false }
    Object.assign(site.disk, copyOf(now))
  }

  /**
   * A process of `peer` begins. It only remembers what is in its log. So a machine that was rolled back, and does not know it yet,
   * is destroyed: the product requires this of everybody who restores a disk from a copy.
   */
  #forgotten({ id, loss, gone }: Site, peer: NodeId): void {
    if (loss?.how !== 'rolled back' || gone) return
    if (loss.isReported) loss.knownBy.delete(peer)
    else this.scrap(id)
  }

  /** A node that was rolled back, but received all that it is known to have had before it connects, has lost nothing that matters. */
  #accepted(host: NodeId, hello: Hello): void {
    const { from } = hello
    const node = this.node(host)
    if (node !== undefined) this.#parts.certificates.checkAccepted(node, from, this.#parts.history)
    const { loss } = this.#sites.get(from)!
    if (loss?.knownBy.has(host) !== true) return
    if (isWronglyAccepted(loss, hello, host, node?.view().config))
      this.#parts.history.broken('P8 durability: a node that has lost its disk is accepted', { host, hello })
    this.#parts.world.plan(0, () => this.scrap(from))
  }

  #newest(which: (status: Status) => boolean): SimulatedNode | undefined {
    let newest: SimulatedNode | undefined
    for (const { node } of this.#sites.values()) {
      if (node === undefined || !which(node.replica.status)) continue
      if (node.replica.status.term > (newest?.replica.status.term ?? 0)) newest = node
    }
    return newest
  }

  #crashIfDue(site: Site, effect: Effect): void {
    const { crashPoint } = site
    if (crashPoint?.effect !== effect || --crashPoint.count > 0) return
    this.#parts.history.note(hostOf(site.id), `crashes in the middle of: ${effect}`)
    this.counts.crashesAtPoint++
    site.crashPoint = undefined
    this.crash(site.id)
    crashPoint.then()
  }

  #gone(site: Site): void {
    site.stopping = false
    site.node = undefined
    site.process = undefined
    this.#parts.peers.gone(site.id)
    this.#parts.clients.gone(hostOf(site.id))
  }

  #build(id: NodeId, joins: boolean): Site {
    const random = this.#parts.random.fork()
    const sync = (done: () => void, what: DiskChange): void => {
      const site = this.#sites.get(id)!
      const { syncMs, process } = site
      this.#parts.world.plan(random.between(syncMs.min, syncMs.max), () => process?.take(done))
      if (what === 'checkpoint') this.counts.checkpoints++
      this.#crashIfDue(site, what)
    }
    const disk = this.#parts.createDisk({ sync, random: random.next, rowsPerChunk: ROWS_PER_CHUNK })
    Object.assign(disk, emptyDisk(++this.#disks))
    return {
      id,
      joins,
      gone: false,
      votes: true,
      isRejoining: false,
      disk,
      clockRate: 1 + random.between(-DRIFT_MAX, DRIFT_MAX),
      syncMs: this.#parts.syncMs,
      crashPoint: undefined,
      stopping: false,
      loss: undefined,
      node: undefined,
      process: undefined,
    }
  }
}
