import {
  type Entry,
  type FollowerProgress,
  type IgnoredReason,
  type IgnoredRequest,
  type Input,
  isValidConfiguration,
  type LeaderRequest,
  type LogIndex,
  type LogStart,
  type MemberSet,
  type Message,
  type NodeId,
  type OutgoingMessage,
  type Output,
  type RaftNode,
  type Status,
} from '../../raft/index.js'
import type { Machine } from '../machine/machine.js'
import type { ReadonlyMachine } from '../machine/readonly-machine.js'
import type { Clock } from '../platform/clock.js'
import { WorkQueue } from '../platform/work-queue.js'
import { Applier, type ApplyBudget } from './applier.js'
import { Checkpointer } from './checkpointer.js'
import { ConfirmedReads } from './confirmed-reads.js'
import { DiskQueue } from './disk-queue.js'
import { DivergenceDetector } from './divergence.js'
import { isReportedChange, type ReplicaHandlers } from './handlers.js'
import { Lag } from './lag.js'
import { LogWindow } from './log-window.js'
import { payloadProblem } from './payload.js'
import type { NodeDisk } from './ports/node-disk.js'
import type { ProposalBatch } from './ports/proposal-batch.js'
import type { Backup } from './ports/snapshot.js'
import type { DigestItem, SnapshotItem, Transport } from './ports/transport.js'
import { Proposer } from './proposer.js'
import { RaftSender } from './raft-sender.js'
import { Resignation } from './resignation.js'
import { SnapshotInstaller } from './snapshot-installer.js'
import { SnapshotReceiver } from './snapshot-receiver.js'
import { SnapshotSender } from './snapshot-sender.js'
import { Ticker } from './ticker.js'

export interface ReplicaParts {
  readonly raft: RaftNode
  /** The state machine must have applied the log up to the commit index of `raft`: see `recover`. */
  readonly machine: Machine
  readonly disk: NodeDisk
  readonly transport: Transport
  readonly clock: Clock
  readonly tickMs: number
  /** The growth of the log between two checkpoints. */
  readonly checkpointBytes: number
  readonly applyBudget: ApplyBudget
}

const NO_COMMANDS = new Uint8Array(0)
/** Raft need not list the committed entries, because the applier reads them from the log. */
const STEP = { listsCommitted: false } as const

/**
 * The loop that drives Raft. It collects the inputs of one turn of the event loop, steps Raft once, and
 * carries out the effects. It never blocks: while a write is in flight, messages are handled and proposals
 * accumulate for the next entry.
 */
export class Replica {
  readonly lag: Lag
  /** `machine` is omitted, so that it can be freed when a snapshot replaces it. */
  readonly #parts: Omit<ReplicaParts, 'machine'>
  readonly #disk: DiskQueue
  readonly #checkpoints: Checkpointer
  readonly #sender: SnapshotSender
  readonly #receiver: SnapshotReceiver
  readonly #raftSender: RaftSender
  readonly #reads: ConfirmedReads
  readonly #divergence: DivergenceDetector
  readonly #applier: Applier
  #ticker: Ticker | undefined
  #handlers: ReplicaHandlers | undefined
  #status: Status
  #inputs: Input[] = []
  readonly #proposer: Proposer
  /** For each request, the callback to call if Raft ignores it. */
  readonly #onIgnored = new WeakMap<LeaderRequest, (reason: IgnoredReason) => void>()
  #turnDue = false
  /** True while the remaining committed entries wait for a later turn of the event loop. */
  #applyPaused = false
  #stopped = false
  readonly #resignation: Resignation
  readonly #installer: SnapshotInstaller

  constructor({ machine, ...parts }: ReplicaParts) {
    this.#parts = parts
    const { raft, disk, transport, clock, checkpointBytes, applyBudget } = parts
    this.#status = raft.status()
    this.lag = new Lag(clock, () => this.#applier.index)
    this.#proposer = new Proposer({ ...parts, machine: () => this.#applier.machine })
    const onFailed = (error: unknown): void => this.#fail(error)
    this.#disk = new DiskQueue(disk.log, clock, {
      send: (messages) => this.#send(messages),
      onWritten: (write, tookMs) => {
        this.#handlers?.onLogWritten(tookMs)
        this.#input({ kind: 'written', write })
      },
      onFailed,
    })
    const logWindow = new LogWindow({
      raft,
      intervalBytes: checkpointBytes,
      followers: () => this.#followersInReach(),
      oldestSnapshot: () => this.#sender.oldestIndex,
    })
    const checkpointerParts = { disk, intervalBytes: checkpointBytes, clock }
    this.#checkpoints = new Checkpointer(machine, checkpointerParts, {
      current: () => ({
        machine: this.#applier.machine,
        start: this.#parts.raft.startAt(this.appliedIndex),
      }),
      logStart: (index) => logWindow.startFor(index),
      onCompacted: (index) => this.#input({ kind: 'compact', index }),
      onWritten: (checkpoint) => this.#handlers?.onCheckpoint(checkpoint),
      onFailed,
    })
    const onEnded = (peer: NodeId): void => this.#input({ kind: 'snapshot_ended', peer })
    this.#sender = new SnapshotSender(disk.records, transport, clock, { onEnded, onFailed })
    this.#installer = this.#createInstaller()
    this.#receiver = new SnapshotReceiver(disk.records, transport, {
      commitIndex: () => this.#status.commitIndex,
      install: (staging) => this.#installer.install(staging),
      onFailed,
    })
    this.#resignation = new Resignation(parts, (to, onIgnored) => this.transferTo(to, onIgnored))
    this.#raftSender = new RaftSender(transport, clock)
    this.#reads = new ConfirmedReads(new WorkQueue(clock))
    this.#divergence = new DivergenceDetector({
      self: raft.view().id,
      members: () => this.#status.config,
      send: (to, item) => transport.send(to, item),
      onDifference: (difference) => this.#handlers?.onDifference(difference),
    })
    const divergence = this.#divergence
    const index = this.#status.commitIndex
    this.#applier = new Applier(
      { machine, index, raft, clock, budget: applyBudget, divergence },
      {
        onApplied: (applied) => this.#handlers?.onApplied(applied),
        onForbidden: (origin, op) => this.#handlers?.onForbidden(origin, op),
        onReplaced: () => this.#handlers?.onRestored(),
        onEntryDone: (entry, isFirstOfTerm) => this.#onEntryDone(entry, isFirstOfTerm),
      },
    )
  }

  /** Raft's status, except that a leader is `serving` only once its state machine has applied its no-op. */
  get status(): Status {
    return this.#status
  }

  get appliedIndex(): LogIndex {
    return this.#applier.index
  }

  /**
   * True once the state machine has applied an entry of the current term, and so everything committed in
   * earlier terms. Until then, its state may be arbitrarily old.
   */
  get hasAppliedTerm(): boolean {
    return this.#applier.term === this.#status.term
  }

  /** The replicated state, as applied here so far. Reads are linearizable after `confirmRead`. */
  get machine(): ReadonlyMachine {
    return this.#applier.machine
  }

  get isCheckpointOverdue(): boolean {
    return this.#checkpoints.isOverdue
  }

  /** How long the current write to the log has taken so far; 0 if there is none. */
  get writingForMs(): number {
    return this.#disk.writingForMs
  }

  get slowWriteMs(): number | undefined {
    return this.#disk.slowWriteMs
  }

  /** The total time that the cluster clock has not counted, because this process stalled while it led. */
  get clockLagMs(): number {
    return this.#proposer.clockLagMs
  }

  /**
   * Estimates the cluster time, in whole ms, from the last applied entry. The leader's exact time is
   * `freshClusterTime`.
   */
  clusterNow(): number {
    return this.machine.at + Math.floor(this.#parts.clock.nowMs() - this.#applier.appliedAtMs)
  }

  /**
   * Returns the current cluster time, from which a deadline may count. This node must be the serving leader.
   */
  freshClusterTime(): number {
    // Wake the replica's loop, so that it recomputes its sleep from the new time.
    this.#turnSoon()
    return this.#proposer.turn()
  }

  /** Call this before the transport delivers anything. */
  start(handlers: ReplicaHandlers): void {
    const { clock, tickMs } = this.#parts
    this.#handlers = handlers
    this.#ticker = new Ticker(clock, tickMs, () => {
      this.#takeTicks()
      this.#turnSoon()
    })
    this.#ticker.wakeWithin(1)
  }

  /** If this node leads, it hands over to an eligible, connected follower: see `Resignation`. */
  transferLeadership(isEligible: (peer: NodeId) => boolean = () => true): Promise<void> {
    return this.#resignation.begin(this.#followersInReach().filter(({ id }) => isEligible(id)))
  }

  /**
   * Begins a change of members. `status` shows when it is done. If Raft ignores the request, `onIgnored` is
   * called.
   */
  reconfigure(target: MemberSet, onIgnored: (reason: IgnoredReason) => void): void {
    this.#request({ kind: 'reconfigure', target, payload: NO_COMMANDS }, onIgnored)
  }

  /**
   * Begins to transfer leadership to this voter. `status` shows when it is done. If it fails, at once or
   * later, `onIgnored` is called.
   */
  transferTo(to: NodeId, onIgnored: (reason: IgnoredReason) => void): void {
    this.#request({ kind: 'transfer', to }, onIgnored)
  }

  progress(): readonly FollowerProgress[] {
    return this.#parts.raft.progress()
  }

  /**
   * Begins a round of heartbeats, and calls `onRefused` if that fails. While this node leads, the returned
   * function lists the followers that have responded.
   */
  probeFollowers(onRefused: () => void): () => readonly NodeId[] {
    const { raft } = this.#parts
    const round = raft.heartbeatRound()
    this.confirmRead((isConfirmed) => isConfirmed || onRefused())
    return () => raft.respondersAfter(round)
  }

  /** Resolves when all writes have ended. */
  async stop(): Promise<void> {
    this.#stopped = true
    this.#ticker?.stop()
    this.#raftSender.flush()
    this.#reads.refuseAll()
    this.#sender.stop()
    await Promise.all([this.#receiver.stop(), this.#checkpoints.stop(), this.#disk.flush()])
  }

  /**
   * Passes a peer's message to Raft. A message with an unreadable entry is refused, because with that entry
   * in its log this node could not even restart.
   */
  onRaftMessage(from: NodeId, message: Message): void {
    const entries = message.kind === 'append_entries' ? message.entries : []
    for (const { payload } of entries) {
      const problem = payloadProblem(payload)
      if (problem !== undefined) return this.#parts.transport.closeInbound(from, problem)
    }
    if (message.kind === 'append_entries') this.lag.onCommitted(message.commit)
    if (message.kind === 'read_index') this.#raftSender.onRequest(from)
    this.#input({ kind: 'message', from, message })
  }

  onSnapshotItem(from: NodeId, item: SnapshotItem): void {
    if (this.#stopped) return
    if (item.kind === 'snapshot_want') this.#sender.onWanted(from, item.index, item.sequence)
    else if (item.kind === 'snapshot_chunk') this.#receiver.onChunk(from, item.index, item.data)
    else if (isValidConfiguration(item.start.config)) this.#receiver.onOffer(from, item.start)
    else this.#parts.transport.closeInbound(from, 'it offered a snapshot with invalid members')
  }

  onDigest(from: NodeId, item: DigestItem): void {
    if (this.#stopped) return
    try {
      this.#divergence.onReported(from, item)
    } catch (error) {
      this.#fail(error)
    }
  }

  onDisconnected(peer: number): void {
    this.#input({ kind: 'disconnected', peer })
  }

  /**
   * Proposes a batch if this node leads. Only `onApplied` confirms success; until then the caller must resend
   * the batch, here or to the next leader.
   */
  propose(batch: ProposalBatch): void {
    this.#raftSender.onRequest(batch.origin)
    if (this.#status.role === 'leader' && this.#proposer.add(batch)) this.#turnSoon()
  }

  /**
   * Calls back with true once this node has applied everything that was committed at the time of the call
   * (P9, thesis §6.4), or with false if no leader could confirm the read.
   */
  confirmRead(callback: (confirmed: boolean) => void): void {
    if (this.#stopped) callback(false)
    else this.#input({ kind: 'read_index', id: this.#reads.add(callback) })
  }

  /**
   * Calls back with the read index once a majority has answered a round of heartbeats begun after this call,
   * or with 0 if this node has lost its leadership. Unlike `confirmRead`, the callback does not queue behind
   * other reads.
   */
  confirmLeadership(callback: (index: LogIndex) => void): void {
    if (this.#stopped) return callback(0)
    const { term } = this.#status
    // A read index alone does not prove leadership, because a deposed leader has its successor confirm its
    // reads.
    const isOwn = (): boolean => this.#status.serving && this.#status.term === term
    this.#input({ kind: 'read_index', id: this.#reads.addUrgent((index) => callback(isOwn() ? index : 0)) })
  }

  /**
   * Opens a snapshot with at least everything applied so far. The caller must close its source. If this node
   * stops or installs a peer's snapshot, this call and later reads of chunks reject.
   */
  async openBackup(): Promise<Backup> {
    return await this.#checkpoints.backup()
  }

  /** Writes a checkpoint before an orderly stop, unless that takes too long. Never rejects. */
  async checkpoint(): Promise<void> {
    if (!this.#stopped) await this.#checkpoints.writeFinal()
  }

  #followersInReach(): FollowerProgress[] {
    const connected = this.#parts.transport.connected()
    return this.progress().filter(({ id, inSnapshot }) => connected.has(id) && !inSnapshot)
  }

  #input(input: Input): void {
    if (this.#stopped) return
    if (this.#inputs.length === 0) this.#takeTicks()
    this.#inputs.push(input)
    this.#turnSoon()
  }

  #request(request: LeaderRequest, onIgnored: (reason: IgnoredReason) => void): void {
    if (this.#stopped) return onIgnored('not_leader')
    this.#onIgnored.set(request, onIgnored)
    this.#input(request)
  }

  #turnSoon(): void {
    if (this.#turnDue || this.#stopped) return
    this.#turnDue = true
    this.#parts.clock.soon(this.#turn)
  }

  #takeTicks(): void {
    const ticks = this.#ticker?.take() ?? []
    if (!this.#installer.isInstalling) this.#inputs.push(...ticks)
  }

  readonly #turn = (): void => {
    this.#turnDue = false
    if (this.#stopped || this.#installer.isInstalling) return
    try {
      if (this.#status.serving) this.#propose()
      const inputs = this.#inputs
      this.#inputs = []
      if (inputs.length > 0) this.#carryOut(this.#parts.raft.step(inputs, STEP))
      if (!this.#applyPaused && this.#applier.isBehind) this.#apply()
      if (this.#applier.term === 0) this.#confirmCheckpoint()
      this.#sleep()
    } catch (error) {
      this.#fail(error)
    }
  }

  /** Sets the ticker so that an idle node wakes up only when something is due. */
  #sleep(): void {
    if (this.#ticker === undefined || this.#stopped) return
    const ticks = this.#parts.raft.quietTicks()
    if (this.#status.role !== 'leader') return this.#ticker.wakeWithin(ticks)
    this.#ticker.wakeWithin(Math.min(ticks, this.#proposer.quietTicks))
    this.#proposer.onSleep(this.#ticker.sleepMs)
  }

  /**
   * Applies committed entries within the budget, and leaves the rest for a later turn, so that peers'
   * messages are handled meanwhile.
   */
  #apply(): void {
    this.#applier.apply()
    this.#proposer.onApplied()
    this.#disk.setPaused(this.#applier.isFarBehind)
    if (!this.#status.serving && this.#status.role === 'leader') this.#updateStatus(this.#parts.raft.status())
    this.#reads.onApplied(this.appliedIndex)
    this.#handlers?.onProgress()
    if (!this.#applier.isBehind) return
    this.#applyPaused = true
    this.#parts.clock.after(0, () => {
      this.#applyPaused = false
      this.#turnSoon()
    })
  }

  /**
   * Lets a restarted node set `hasAppliedTerm` from its checkpoint, if the leader has committed nothing
   * since. In an idle cluster, the node would otherwise wait in vain for an entry.
   */
  #confirmCheckpoint(): void {
    if (this.appliedIndex === 0 || this.appliedIndex !== this.lag.committed) return
    this.#applier.onCheckpointCurrent(this.#parts.raft.startAt(this.appliedIndex).term)
    if (this.hasAppliedTerm) this.#handlers?.onTermApplied()
  }

  #carryOut(output: Output): void {
    const { transport } = this.#parts
    this.#send(output.send)
    this.#disk.push(output.write, output.sendAfterWrite)
    this.#updateStatus(output.status)
    if (output.ignored.length > 0) this.#ignored(output.ignored)
    for (const { from, message } of output.violations) transport.closeInbound(from, message)
    this.#applier.onCommitted(output.status.commitIndex)
    if (output.reads.length > 0) this.#reads.resolve(output.reads, this.appliedIndex)
    for (const peer of output.snapshots) void this.#sender.send(peer)
    const { commitIndex, persistedIndex } = this.#parts.raft.view()
    if (output.status.serving) this.lag.onCommitted(commitIndex)
    this.#checkpoints.onPersisted(persistedIndex)
    this.#handlers?.onStepped(Math.min(commitIndex, persistedIndex))
  }

  #send(messages: readonly OutgoingMessage[]): void {
    for (const { to, message } of messages) this.#raftSender.send(to, message)
  }

  #updateStatus(raftStatus: Status): void {
    const before = this.#status
    const isBehindTerm = raftStatus.serving && this.#applier.term !== raftStatus.term
    const status = isBehindTerm ? { ...raftStatus, serving: false } : raftStatus
    this.#status = status
    if (before.role === 'leader' && status.role !== 'leader') this.#loseLeadership()
    if (!isReportedChange(before, status)) return
    // Followers must learn at once that a new term or a change of members is committed.
    this.#raftSender.flush()
    this.#handlers?.onStatus(status)
  }

  #loseLeadership(): void {
    this.#proposer.clear()
    this.#sender.stop()
    this.#resignation.end()
  }

  #ignored(ignored: readonly IgnoredRequest[]): void {
    if (this.#status.role === 'leader') this.#proposer.onIgnored(ignored)
    for (const { request, reason } of ignored) this.#onIgnored.get(request)?.(reason)
    if (ignored.some(({ reason }) => reason === 'transfer_failed')) this.#resignation.end()
  }

  /**
   * Proposes the waiting batches once the disk is free, so the slower a write is, the larger the next entry.
   *
   * If the disk counts as slow, batches are proposed at once, so that followers can write them without
   * waiting for this node's write to end.
   */
  #propose(): void {
    const mayPropose = (this.#disk.isSlow || !this.#disk.busy) && !this.#status.transferring
    const proposals = this.#proposer.next(mayPropose, this.#applier.isBehind)
    // Proposals go first, because Raft would ignore them after a transfer of leadership in the same step.
    if (proposals.length > 0) this.#inputs.unshift(...proposals)
  }

  #onEntryDone(entry: Entry, isFirstOfTerm: boolean): void {
    if (isFirstOfTerm && this.hasAppliedTerm) this.#handlers?.onTermApplied()
    this.#checkpoints.onApplied(entry, this.machine, this.#disk.isSlow)
  }

  #createInstaller(): SnapshotInstaller {
    return new SnapshotInstaller({
      ...this.#parts,
      checkpoints: this.#checkpoints,
      machine: () => this.#applier.machine,
      isStopped: () => this.#stopped,
      finishWrites: () => this.#finishWrites(),
      onReplaced: (machine, start) => this.#onReplaced(machine, start),
      onEnded: this.#turn,
    })
  }

  /**
   * Waits until the disk is idle. This takes a loop, because reporting a finished write to Raft may cause
   * another write.
   */
  async #finishWrites(): Promise<void> {
    do {
      await this.#disk.flush()
      const isWritten = ({ kind }: Input): boolean => kind === 'written'
      const written = this.#inputs.filter(isWritten)
      this.#inputs = this.#inputs.filter((input) => !isWritten(input))
      if (written.length > 0) this.#carryOut(this.#parts.raft.step(written, STEP))
    } while (this.#disk.busy && !this.#stopped)
  }

  #onReplaced(machine: Machine, start: LogStart): void {
    this.#applier.onRestored(machine, start)
    this.#inputs.unshift({ kind: 'restored', start })
    this.#reads.onApplied(this.appliedIndex)
    if (this.#stopped) return
    this.#handlers?.onRestored()
    this.#handlers?.onProgress()
  }

  #fail(error: unknown): void {
    if (this.#stopped) return
    void this.stop()
    this.#handlers?.onFatal(error)
  }
}
