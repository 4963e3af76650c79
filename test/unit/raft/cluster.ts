import assert from 'node:assert/strict'
import type { LogIndex, LogStart, ReadResult, Write } from '../../../raft/index.js'
import {
  checkLog,
  type Entry,
  type HardState,
  type Input,
  type Message,
  NO_MEMBERS,
  type NodeId,
  type OutgoingMessage,
  type Output,
  RAFT_DEFAULTS,
  type RaftConfig,
  RaftNode,
  SafetyChecker,
} from '../../../raft/index.js'

export interface InFlight extends OutgoingMessage {
  readonly from: NodeId
}

/** To be sent once this write is on disk. */
interface HeldMessage {
  readonly write: number
  readonly outgoing: OutgoingMessage
}

/** A checkpoint of a state machine whose state is the list of all entries that were applied. */
export interface RaftCheckpoint {
  readonly start: LogStart
  readonly applied: readonly Entry[]
}

/** A checkpoint in transfer to a follower. */
export interface Snapshot {
  readonly from: NodeId
  readonly to: NodeId
  readonly checkpoint: RaftCheckpoint
}

/** Survives a crash. Changes are atomic and happen in order. */
export class RaftDisk {
  hardState: HardState = { term: 0, vote: 0 }
  start: LogStart
  checkpoint: RaftCheckpoint
  entries: Entry[] = []

  constructor(start: LogStart) {
    this.start = start
    this.checkpoint = { start, applied: [] }
  }

  perform(write: Write): void {
    if (write.hardState !== undefined) this.hardState = write.hardState
    if (write.truncateFrom !== undefined) this.entries.length = write.truncateFrom - this.start.index - 1
    this.entries.push(...write.entries)
    assert.equal(this.entries.at(-1)?.index ?? this.start.index, this.start.index + this.entries.length)
  }

  compact(start: LogStart): void {
    this.entries = this.entries.filter((entry) => entry.index > start.index)
    this.start = start
  }

  install(checkpoint: RaftCheckpoint): void {
    this.checkpoint = checkpoint
    this.start = checkpoint.start
    this.entries = []
  }
}

/** A node of the cluster: its disk, its process unless that is down, and the state of its driver. */
export class ClusterNode {
  readonly disk: RaftDisk
  node: RaftNode | undefined
  pending: Write[] = []
  held: HeldMessage[] = []
  newestWrite = 0
  /** Applied to this node's state machine, from index 1 on. */
  committed: Entry[] = []
  reads: ReadResult[] = []

  constructor(
    readonly id: NodeId,
    start: LogStart,
  ) {
    this.disk = new RaftDisk(start)
  }
}

export const SHORT_TIMEOUTS: Omit<RaftConfig, 'id'> = {
  ...RAFT_DEFAULTS,
  heartbeatTicks: 2,
  electionTicks: 10,
  disconnectTicks: 3,
}

/**
 * Real nodes with a simulated network and simulated disks. Nothing happens by itself: the test ticks, delivers, writes
 * and crashes. The invariants are checked after every step, over the whole history of the cluster.
 */
export class RaftCluster {
  checker: Pick<SafetyChecker, 'observe' | 'committed'> = new SafetyChecker()
  readonly members = new Map<NodeId, ClusterNode>()
  network: InFlight[] = []
  /** A node that may send any message. While it does, correct nodes may be reported for a leap of their term, too. */
  faulty: NodeId | undefined
  snapshots: Snapshot[] = []

  constructor(
    readonly ids: readonly NodeId[],
    readonly randomOf: (id: NodeId) => () => number,
    readonly settings: Omit<RaftConfig, 'id'> = SHORT_TIMEOUTS,
    /** The first voters. The other nodes run without knowing the members. */
    voters = ids,
  ) {
    const first = { voters, outgoing: [], learners: [] }
    for (const id of ids) {
      const config = voters.includes(id) ? first : NO_MEMBERS
      this.members.set(id, new ClusterNode(id, { index: 0, term: 0, config }))
      this.start(id)
    }
  }

  member(id: NodeId): ClusterNode {
    return this.members.get(id)!
  }

  get running(): ClusterNode[] {
    return [...this.members.values()].filter((member) => member.node !== undefined)
  }

  get leader(): NodeId | undefined {
    const leaders = this.running
      .map((member) => member.node!.status())
      .filter((status) => status.role === 'leader')
    return leaders.sort((a, b) => b.term - a.term)[0]?.id
  }

  start(id: NodeId): void {
    const member = this.member(id)
    const { hardState, start, entries, checkpoint } = member.disk
    const recovered = { hardState, start, entries: [...entries], appliedIndex: checkpoint.start.index }
    member.node = new RaftNode({ ...this.settings, id }, recovered, this.randomOf(id))
    member.committed = [...checkpoint.applied]
  }

  /** Power failure: writes in progress are lost, and messages that wait for them are never sent. */
  crash(id: NodeId): void {
    const member = this.member(id)
    Object.assign(member, {
      node: undefined,
      pending: [],
      held: [],
      newestWrite: 0,
      committed: [],
      reads: [],
    })
  }

  /**
   * Steps the node and collects its output. With `sendMax`, only that many messages are sent, as if it crashed then.
   */
  step(id: NodeId, inputs: readonly Input[], sendMax = Number.POSITIVE_INFINITY): Output {
    const member = this.member(id)
    const output = member.node!.step(inputs)
    if (this.faulty === undefined) assert.deepEqual(output.violations, [], 'no correct node is reported')
    const view = member.node!.view()
    checkLog(view)
    this.checker.observe(view, output)
    if (output.write !== undefined) {
      member.pending.push(output.write)
      member.newestWrite = output.write.id
    }
    member.held.push(...output.sendAfterWrite.map((outgoing) => ({ write: member.newestWrite, outgoing })))
    member.committed.push(...output.committed)
    member.reads.push(...output.reads)
    for (const to of output.snapshots)
      this.snapshots.push({ from: id, to, checkpoint: member.disk.checkpoint })
    this.#transmit(id, output.send.slice(0, sendMax))
    this.#release(member)
    return output
  }

  deliver(message: InFlight): void {
    if (this.member(message.to).node === undefined) return
    this.step(message.to, [{ kind: 'message', from: message.from, message: message.message as Message }])
  }

  /** The oldest pending write reaches the disk. With `report` false, the node crashes before it learns of that. */
  write(id: NodeId, report = true): void {
    const member = this.member(id)
    const write = member.pending.shift()
    if (write === undefined) return
    member.disk.perform(write)
    if (!report) return
    this.step(id, [{ kind: 'written', write: write.id }])
  }

  /** Writes a checkpoint, if the log up to there is on disk. */
  checkpoint(id: NodeId): void {
    const { node, disk, committed } = this.member(id)
    if (node!.view().persistedIndex < committed.length) return
    disk.checkpoint = { start: node!.startAt(committed.length), applied: [...committed] }
  }

  /**
   * Compacts the log up to `index`, if the checkpoint covers it. With `report` false, the node crashes before it learns
   * of that.
   */
  compact(id: NodeId, index: LogIndex, report = true): void {
    const { node, disk } = this.member(id)
    if (index <= disk.start.index || index > disk.checkpoint.start.index) return
    disk.compact(node!.startAt(index))
    if (report) this.step(id, [{ kind: 'compact', index }])
  }

  /** A snapshot has arrived. Pending writes are completed first; then it is installed if the node still accepts it. */
  install({ to, checkpoint }: Snapshot, report = true): boolean {
    const member = this.member(to)
    while (member.pending.length > 0) this.write(to)
    if (member.node?.canRestore(checkpoint.start) !== true) return false
    member.disk.install(checkpoint)
    member.committed = [...checkpoint.applied]
    if (report) this.step(to, [{ kind: 'restored', start: checkpoint.start }])
    return true
  }

  #transmit(from: NodeId, outgoing: readonly OutgoingMessage[]): void {
    for (const { to, message } of outgoing) this.network.push({ from, to, message })
  }

  #release(member: ClusterNode): void {
    const oldestPending = member.pending[0]?.id ?? Number.POSITIVE_INFINITY
    const ready = member.held.filter((held) => held.write < oldestPending)
    member.held = member.held.filter((held) => held.write >= oldestPending)
    this.#transmit(
      member.id,
      ready.map((held) => held.outgoing),
    )
  }
}

/** mulberry32, a small random number generator with a seed. */
export function seeded(seed: number): () => number {
  let state = seed >>> 0
  return () => {
    state = (state + 0x6d2b79f5) >>> 0
    let mixed = Math.imul(state ^ (state >>> 15), state | 1)
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61)
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32
  }
}
