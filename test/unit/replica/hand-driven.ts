import assert from 'node:assert/strict'
import { pino } from 'pino'
import {
  type AppendEntries,
  type Message,
  type NodeId,
  RAFT_DEFAULTS,
  type RaftConfig,
  type Status,
} from '../../../raft/index.js'
import type { Directory } from '../../../src/cluster/membership/directory.js'
import type { DurableIndexGossip } from '../../../src/cluster/membership/durable-index-gossip.js'
import type { Fencing } from '../../../src/cluster/membership/fencing.js'
import type { MembershipService } from '../../../src/cluster/membership/membership.js'
import type { PeerHandlers } from '../../../src/cluster/transport/index.js'
import { FEATURE_LEVEL } from '../../../src/machine/cluster/feature-level.js'
import type { Command, CommandReply } from '../../../src/machine/commands/command.js'
import { DEFAULT_PRINCIPAL } from '../../../src/machine/commands/generated.js'
import type { Machine } from '../../../src/machine/machine.js'
import { TURN_BUDGET_MS } from '../../../src/platform/work-queue.js'
import { APPLY_BUDGET, type AppliedEntry, type ApplyBudget } from '../../../src/replica/applier.js'
import type { WrittenCheckpoint } from '../../../src/replica/checkpointer.js'
import type { Difference } from '../../../src/replica/divergence.js'
import type { ReplicaHandlers } from '../../../src/replica/handlers.js'
import { decodePayload, type Payload } from '../../../src/replica/payload.js'
import type { NodeDisk } from '../../../src/replica/ports/node-disk.js'
import type { ProposalBatch } from '../../../src/replica/ports/proposal-batch.js'
import type { PeerItem } from '../../../src/replica/ports/transport.js'
import {
  PROPOSAL_LIMITS,
  type ProposalLimits,
  type Proposals,
} from '../../../src/replica/proposals/proposals.js'
import type { Replica } from '../../../src/replica/replica.js'
import { createNode, type Node } from '../../../src/server/node.js'
import type { NodePorts } from '../../../src/server/node-inputs.js'
import type { Attachments } from '../../../src/service/attachments/attachments.js'
import { diskGauge } from '../../../src/service/reserves/gauges.js'
import type { Reserves } from '../../../src/service/reserves/reserves.js'
import type { ServedClients } from '../../../src/service/served-clients.js'
import { MemoryDisk } from '../../../src/testing/simulated/memory-disk.js'
import { FakeClock } from '../../support/fake-clock.js'
import { foundOn } from '../../support/suites/founded-cluster.js'
import { observeReplica } from '../../support/suites/observed-replica.js'
import { wholeMachine } from '../../support/suites/whole-machine.js'

export interface Circumstances {
  readonly id?: NodeId
  readonly voters?: readonly NodeId[]
  /** Its disk is empty, and so are those of the others: the cluster begins with it. */
  readonly isFounder?: boolean
  readonly tickMs?: number
  readonly checkpointBytes?: number
  readonly limits?: ProposalLimits
  readonly applyBudget?: Partial<ApplyBudget>
  /** For client requests in each turn of the event loop; with 0 a turn does one step. */
  readonly workBudgetMs?: number
  readonly raft?: Partial<RaftConfig>
  /** In [0, 1). */
  readonly random?: () => number
}

const CHECKPOINT_BYTES = 8 * 1024 * 1024
/** A node is low with less than this: on its disk, unless its checkpoints are of another size, and of its heap. */
export const RESERVE_BYTES = diskGauge(
  CHECKPOINT_BYTES,
  async () => 0,
  () => 0,
).reserveBytes
const silent = pino({ level: 'silent' })

/** Receives the items of a node. */
export interface HandNetwork {
  readonly clock: FakeClock
  send(from: NodeId, to: NodeId, item: PeerItem): void
  reachable(from: NodeId): ReadonlySet<NodeId>
}

/**
 * A node on a clock, a disk and a network that the test moves by hand, in a cluster that was founded long ago. Alone it elects
 * itself; in company the test speaks for the peers, or there is a `HandNetwork` with more of its kind.
 */
export class HandDrivenNode {
  readonly id: NodeId
  readonly clock: FakeClock
  readonly disk = new MemoryDisk({ sync: (done) => this.#sync(done), random: () => this.survives })
  /** Peers that can be reached, if there is no network. */
  readonly reached: Set<NodeId>
  /** The peers whose own connections this node does not accept. */
  readonly refused = new Set<number>()
  readonly sent: { readonly to: NodeId; readonly item: PeerItem }[] = []
  readonly roundTripsMs = new Map<NodeId, number>()
  readonly statuses: Status[] = []
  readonly fatal: unknown[] = []
  /** Peers whose streams it has ended. */
  readonly closed: { readonly peer: NodeId; readonly reason: string }[] = []
  readonly differences: Difference[] = []
  readonly forbidden: { readonly origin: NodeId; readonly op: string }[] = []
  /** The checkpoints on disk, in order. */
  readonly checkpoints: WrittenCheckpoint[] = []
  /** Called before the other parts of the node are notified of an entry or a status. */
  onApplied: (applied: AppliedEntry) => void = () => undefined
  onStatus: (status: Status) => void = () => undefined
  /** Called when a peer's snapshot is in place, before Raft is notified. */
  onRestored: () => void = () => undefined
  /** Awaited before a checkpoint is written. */
  onCheckpoint: () => Promise<void> = async () => undefined
  /** How many snapshots of peers were installed. */
  restored = 0
  /** How often the heap was told that its last measurement includes garbage. */
  forgottenMeasurements = 0
  diskStalled = false
  /** The disk is behind with the changes of the checkpoint in progress. */
  isDraftFull = false
  /** Free space on the disk. */
  freeBytes = Number.MAX_SAFE_INTEGER
  /** Free memory in its heap. It is near enough to the reserve that clients could use it up between two measurements. */
  freeHeapBytes = 1.25 * RESERVE_BYTES
  /** A write in progress survives a crash if this is below 0.5. */
  survives = 0
  isAlive = false
  #node!: Node
  #peers!: PeerHandlers
  readonly #circumstances: Circumstances
  readonly #network: HandNetwork | undefined
  #synced: (() => void)[] = []
  #fail: (error: Error) => void = () => undefined

  private constructor(circumstances: Circumstances, network: HandNetwork | undefined) {
    this.id = circumstances.id ?? 1
    this.clock = network?.clock ?? new FakeClock()
    this.#circumstances = circumstances
    this.#network = network
    this.reached = new Set(this.#voters.filter((id) => id !== this.id))
  }

  static async start(circumstances: Circumstances = {}, network?: HandNetwork): Promise<HandDrivenNode> {
    const node = new HandDrivenNode(circumstances, network)
    if (!circumstances.isFounder) await foundOn(node.disk, node.id, node.#voters)
    await node.boot()
    return node
  }

  /** Node 1 as a leader that serves. */
  static async leading(circumstances: Circumstances = {}): Promise<HandDrivenNode> {
    const node = await HandDrivenNode.start(circumstances)
    await node.clock.pass(5 * (circumstances.tickMs ?? 10))
    return node
  }

  get replica(): Replica {
    return this.#node.parts.replica
  }

  get raft(): Node['parts']['raft'] {
    return this.#node.parts.raft
  }

  get machine(): Machine {
    return wholeMachine(this.replica.machine)
  }

  get proposals(): Proposals {
    return this.#node.parts.proposals
  }

  get attachments(): Attachments {
    return this.#node.parts.attachments
  }

  get reserves(): Reserves {
    return this.#node.parts.reserves
  }

  get durableIndexGossip(): DurableIndexGossip {
    return this.#node.parts.durableIndexGossip
  }

  get membership(): MembershipService {
    return this.#node.parts.membership
  }

  get directory(): Directory {
    return this.#node.parts.directory
  }

  get fencing(): Fencing {
    return this.#node.parts.fencing
  }

  /** What it shows to Prometheus. */
  metrics(): Promise<string> {
    return this.#node.parts.metrics.registry.metrics()
  }

  get servedClients(): ServedClients {
    return this.#node.parts.servedClients
  }

  /** A new process on the same disk. */
  async boot(): Promise<void> {
    const { id } = this
    const settings = this.#circumstances
    this.#node = await createNode(
      {
        clusterId: 'test',
        self: id,
        nodes: this.#voters.map((voter) => ({ id: voter, peer: `n${voter}:2`, client: `n${voter}:1` })),
        joins: false,
        clientAddress: `n${id}:1`,
        raft: { ...RAFT_DEFAULTS, ...settings.raft },
        tickMs: settings.tickMs ?? 10,
        checkpointBytes: settings.checkpointBytes ?? CHECKPOINT_BYTES,
        applyBudget: { ...APPLY_BUDGET, ...settings.applyBudget },
        proposalLimits: settings.limits ?? PROPOSAL_LIMITS,
        metricsPrefixes: [],
        workBudgetMs: settings.workBudgetMs ?? TURN_BUDGET_MS,
      },
      this.#ports(),
    )
    this.isAlive = true
    // Tests count the entries that they cause, and each leader would add one for the wall clock.
    this.#node.parts.scheduler.stop()
    observeReplica(this.replica, (ofNode) => this.#observed(ofNode))
    await this.#node.start()
  }

  #observed(ofNode: ReplicaHandlers): ReplicaHandlers {
    return {
      ...ofNode,
      onApplied: (applied) => {
        this.onApplied(applied)
        ofNode.onApplied(applied)
      },
      onStatus: (status) => {
        this.statuses.push(status)
        this.onStatus(status)
        ofNode.onStatus(status)
      },
      onRestored: () => {
        this.restored++
        this.onRestored()
        ofNode.onRestored()
      },
      onDifference: (difference) => {
        this.differences.push(difference)
        ofNode.onDifference(difference)
      },
      onForbidden: (origin, op) => {
        this.forbidden.push({ origin, op })
        ofNode.onForbidden(origin, op)
      },
      onCheckpoint: (checkpoint) => {
        this.checkpoints.push(checkpoint)
        ofNode.onCheckpoint(checkpoint)
      },
    }
  }

  /** kill -9. */
  crash(): void {
    this.isAlive = false
    this.reserves.stop()
    this.proposals.stop()
    this.#node.parts.steadySessions.stop()
    this.#node.parts.unloggedRenewals.stop()
    void this.replica.stop()
    this.#synced = []
    this.disk.crash()
  }

  /** kill -9 and a new process. */
  async restart(): Promise<void> {
    this.crash()
    await this.boot()
  }

  receives(from: NodeId, item: PeerItem): void {
    this.#peers.onItem(from, item)
  }

  /** Completes the pending disk writes. */
  async sync(): Promise<void> {
    const synced = this.#synced
    this.#synced = []
    for (const done of synced) done()
    await this.clock.turn()
  }

  /** The write in progress fails, as when the disk is full. */
  async failWrite(error: Error): Promise<void> {
    this.#fail(error)
    await this.clock.turn()
  }

  hears(from: NodeId, ...messages: Message[]): void {
    for (const message of messages) this.replica.onRaftMessage(from, message)
  }

  /** Submits commands. The result gets the replies in the order in which they come. */
  submit(...commands: Command[]): CommandReply[] {
    const replies: CommandReply[] = []
    for (const command of commands) {
      this.proposals.submit(command, { isGone: false, onReply: (reply) => replies.push(reply) })
    }
    return replies
  }

  /** Batches forwarded since the last call, by the number of their first command. */
  takeForwarded(): { to: NodeId; first: number; count: number }[] {
    const batches = this.sent.flatMap(({ to, item }) =>
      item.kind === 'forward' ? [{ to, first: item.batch.first, count: item.batch.count }] : [],
    )
    this.sent.length = 0
    return batches
  }

  takeMessages(): { to: NodeId; message: Message }[] {
    const messages = this.sent.flatMap(({ to, item }) =>
      item.kind === 'raft' ? [{ to, message: item.message }] : [],
    )
    this.sent.length = 0
    return messages
  }

  /** Node 2 agrees to everything, until it gets no more messages. */
  async agree(): Promise<void> {
    await this.clock.turn()
    for (let asked = this.takeMessages(); asked.length > 0; asked = this.takeMessages()) {
      for (const { to, message } of asked) if (to === 2) this.hears(2, ...agreement(message))
      await this.clock.turn()
    }
  }

  /** The content of the entries on disk, without no-ops. */
  get logged(): { at: number; firsts: number[] }[] {
    return this.#payloads.map(({ at, batches }) => ({ at, firsts: batches.map(({ first }) => first) }))
  }

  /** The batches of all entries on disk. */
  get batches(): readonly ProposalBatch[] {
    return this.#payloads.flatMap(({ batches }) => batches)
  }

  get #payloads(): Payload[] {
    const { entries } = this.disk
    return entries.flatMap(({ payload }) => (payload.length > 0 ? [decodePayload(payload)] : []))
  }

  #failing(disk: NodeDisk): NodeDisk {
    const failure = new Promise<never>((_, reject) => {
      this.#fail = reject
    })
    failure.catch(() => undefined)
    const orFails = <T>(work: Promise<T>): Promise<T> => Promise.race([work, failure])
    const { log, records } = disk
    let isCheckpointing = false
    return {
      log: {
        load: () => log.load(),
        write: (write) => orFails(log.write(write)),
        compact: (start) => orFails(log.compact(start)),
        close: () => log.close(),
      },
      records: {
        start: () => records.start(),
        load: (take) => records.load(take),
        begin: (start) => {
          const draft = records.begin(start)
          const isFull = (): boolean => this.isDraftFull
          return {
            get isFull() {
              return isFull()
            },
            put: (changes) => draft.put(changes),
            write: async () => {
              isCheckpointing = true
              await this.onCheckpoint()
              await orFails(draft.write())
              isCheckpointing = false
            },
          }
        },
        openSnapshot: () => records.openSnapshot(),
        openStaging: (start) => records.openStaging(start),
      },
      load: (take) => disk.load(take),
      install: (staging) => {
        assert.equal(isCheckpointing, false, 'nothing else is in progress while a snapshot is installed')
        return orFails(disk.install(staging))
      },
      close: () => disk.close(),
    }
  }

  #sync(done: () => void): void {
    if (this.diskStalled) this.#synced.push(done)
    else done()
  }

  get #voters(): readonly NodeId[] {
    return this.#circumstances.voters ?? [1]
  }

  #ports(): NodePorts {
    const disk = this.disk.open()
    const freeHeapBytes = (): number => this.freeHeapBytes
    return {
      clock: this.clock,
      wallMs: () => 1,
      random: this.#circumstances.random ?? (() => 0),
      disk: this.#failing(disk),
      identity: disk.identity,
      directoryCheck: { watch: () => () => undefined },
      freeDiskBytes: async () => this.freeBytes,
      heap: {
        limitBytes: 2 * RESERVE_BYTES,
        get freeBytes() {
          return freeHeapBytes()
        },
        start: () => undefined,
        forgetMeasurement: () => void this.forgottenMeasurements++,
        stop: () => undefined,
      },
      transport: this.#transport(),
      createApi: (servedClients) => ({
        listen: async () => undefined,
        setServing: () => undefined,
        stop: async () => servedClients.stop(),
      }),
      logger: silent,
      onFatal: (error) => this.fatal.push(error),
    }
  }

  #transport(): NodePorts['transport'] {
    const network = this.#network
    const peers = this.#voters.filter((id) => id !== this.id)
    return {
      start: async (handlers) => {
        this.#peers = handlers
      },
      update: () => undefined,
      send: (to, item) => {
        if (network === undefined) this.sent.push({ to, item })
        else network.send(this.id, to, item)
      },
      closeInbound: (peer, reason) => this.closed.push({ peer, reason }),
      connected: () =>
        network?.reachable(this.id) ?? new Set([...this.reached].filter((id) => !this.refused.has(id))),
      roundTripsMs: () => this.roundTripsMs,
      levels: () =>
        new Map(
          [...peers, ...this.reached].filter((id) => !this.refused.has(id)).map((id) => [id, FEATURE_LEVEL]),
        ),
      fence: () => undefined,
      stop: async () => undefined,
    }
  }
}

function agreement(message: Message): Message[] {
  const { term } = message
  if (message.kind === 'request_vote')
    return [{ kind: 'request_vote_response', term, preVote: message.preVote, granted: true }]
  if (message.kind !== 'append_entries') return []
  const { prevIndex, entries, round } = message
  const index = prevIndex + entries.length
  return [{ kind: 'append_entries_response', term, accepted: true, index, hintIndex: 0, hintTerm: 0, round }]
}

export function open(key: number, ttlMs = 10_000): Command {
  return { op: 'openSession', key, ttlMs, label: '', principal: DEFAULT_PRINCIPAL }
}

export function keepAlive(session: number, key: number): Command {
  return { op: 'keepAlive', session, key }
}

/** Node 2 of three, the leader of this term, sends a heartbeat. */
export function heartbeat(term: number, commit = 0): AppendEntries {
  return { kind: 'append_entries', term, prevIndex: 0, prevTerm: 0, entries: [], commit, round: 0 }
}
