import { NOBODY, type NodeId, type Status } from '../../../raft/index.js'
import { FairQueue } from '../../collections/fair-queue.js'
import type { Command, CommandReply } from '../../machine/commands/command.js'
import type { Clock, Timer } from '../../platform/clock.js'
import { TURN_BUDGET_MS } from '../../platform/work-queue.js'
import type { AppliedEntry } from '../applier.js'
import { mayGainWeight, traitsOf, weightOf } from '../command-traits/command-traits.js'
import { groupOf } from '../command-traits/lanes.js'
import { encodeCommands } from '../payload.js'
import { BATCH_COMMANDS_MAX, isOfLeader, type ProposalBatch } from '../ports/proposal-batch.js'
import type { Transport } from '../ports/transport.js'
import type { Replica } from '../replica.js'
import { queuesAfterHandover, SHARE_BATCH_MS } from './handover.js'
import { RenewalQueue } from './renewal-queue.js'
import { SendWindow } from './send-window.js'

/** Gets the reply to a command, once, synchronously when this node has applied it. `queued` is such a reply, too. */
export interface ReplyListener {
  onReply(reply: CommandReply): void
  /** True when the client has left: the command need not be repeated. */
  readonly isGone: boolean
}

export interface ProposalsParts {
  readonly self: NodeId
  readonly replica: Replica
  readonly transport: Transport
  readonly clock: Clock
  /** Number of the first command, from 1. Random, so that a reply to an earlier process of this node is not taken for one to this process. */
  readonly firstNumber: number
  readonly limits: ProposalLimits
}

/** The bytes are measured by `weightOf`. */
export interface ProposalLimits {
  /** This limits the commands that wait here and have not been sent to the leader yet. Renewals have as much again. */
  readonly heldBytesMax: number
  /** This limits the commands that have been sent and not yet applied. Renewals have as much again, so that neither kind keeps the other out. */
  readonly windowBytes: number
  /** How long a renewal may wait for others: see `UnloggedRenewals`. It is 0 where time does not pass by itself. */
  readonly renewalWaitMsMax: number
}

/**
 * This is room for 65,536 small commands, which take a few seconds to commit. With the garbage around them, the process grows by up to three times
 * as much.
 */
const HELD_BYTES_MAX = 32 * 1024 * 1024
/** The commands that wait become claims, and a small heap needs its room for those. */
const HELD_SHARE = 1 / 16

export const PROPOSAL_LIMITS: ProposalLimits = {
  heldBytesMax: HELD_BYTES_MAX,
  /** This is room for 1,024 small commands, which a leader takes within some 25 ms. For slower ones, see `SendWindow`. */
  windowBytes: 512 * 1024,
  /** Clients suspect a node that leaves a renewal unanswered for a tenth of the TTL, or for 500 ms. */
  renewalWaitMsMax: 200,
}

/** Returns the limits for a node with this much heap. */
export function proposalLimits(heapLimitBytes: number): ProposalLimits {
  const heldBytesMax = Math.min(HELD_BYTES_MAX, Math.floor(heapLimitBytes * HELD_SHARE))
  return { ...PROPOSAL_LIMITS, heldBytesMax }
}

/** A batch of this size takes no further command. Encoded, it is far below the limit for a message to a peer. */
const BATCH_WEIGHT = 64 * 1024
/**
 * While the machine has work left, each queue has at most as many batches in flight as full ones would fill a window. Each entry then does some of
 * that work, so a window of single commands would take seconds to apply.
 */
export const BATCHES_MAX_WITH_WORK_LEFT = PROPOSAL_LIMITS.windowBytes / BATCH_WEIGHT
/** While a checkpoint is overdue, a node sends small batches, and only this much, encoded. Renewals are exempt. */
const PACED = { batchWeight: 16 * 1024, bytesPerMs: 1024 } as const
/** How often to look for batches that may have been lost. */
const REPEAT_MS = 1_000

interface Submitted {
  readonly command: Command
  readonly listener: ReplyListener
  readonly isWeightFinal: boolean
}

/** The commands of one kind: those that wait to be sent, and how much is in flight. */
interface SendQueue<Waiting = FairQueue<Submitted> | RenewalQueue<Submitted>> {
  readonly waiting: Waiting
  readonly window: SendWindow
  pendingBytes: number
  pendingBatches: number
  /** Set while it may not send. */
  pause?: Timer | undefined
}

interface PendingBatch {
  readonly batch: ProposalBatch
  readonly queue: SendQueue
  /** Counted in `pendingBytes` of the queue. */
  readonly bytes: number
  readonly listeners: readonly ReplyListener[]
  sentAtMs: number
  /** Without a reply for this long, the batch is sent again. Doubles each time: copies make a slow log slower. */
  timeoutMs: number
}

/**
 * Sends the commands of this node's clients to the leader, which may be this node, and finds the request for each reply. Sessions take turns, so
 * a busy one does not delay the others. At most `windowBytes` of each queue are in flight, which also limits the work of one turn of the event loop.
 * A batch is sent again, also to the next leader, until its replies appear in the log of this node. That is safe because the state machine performs
 * each request once (P5).
 */
export class Proposals {
  readonly #parts: ProposalsParts
  #nextNumber: number
  readonly #urgent: SendQueue<RenewalQueue<Submitted>>
  readonly #normal: SendQueue<FairQueue<Submitted>>
  /** The first of these that has something to send, and room for it, sends. */
  readonly #queues: readonly SendQueue[]
  #isFlushing = false
  #flushTimer: Timer | undefined
  /** By the number of the first command, in the order in which they were sent. */
  readonly #pending = new Map<number, PendingBatch>()
  #repeatTimer: Timer | undefined
  #stopped = false
  #ledTerm = 0

  constructor(parts: ProposalsParts) {
    this.#parts = parts
    this.#nextNumber = parts.firstNumber
    const { heldBytesMax, windowBytes } = parts.limits
    const queueOf = <Waiting>(waiting: Waiting): SendQueue<Waiting> => ({
      waiting,
      window: new SendWindow(windowBytes),
      pendingBytes: 0,
      pendingBatches: 0,
    })
    this.#urgent = queueOf(new RenewalQueue<Submitted>(heldBytesMax))
    this.#normal = queueOf(new FairQueue<Submitted>(heldBytesMax))
    this.#queues = [this.#urgent, this.#normal]
  }

  /** All commands without a reply take about this many bytes. */
  get heldBytes(): number {
    return this.#queues.reduce((bytes, { waiting, pendingBytes }) => bytes + waiting.bytes + pendingBytes, 0)
  }

  /** Returns false if too much waits here, or in the lane of this session. Nothing was taken then, and the request may be repeated as it is. */
  submit(command: Command, listener: ReplyListener): boolean {
    if (this.#stopped) return false
    const { replica, clock } = this.#parts
    const { machine } = replica
    const traits = traitsOf(command)
    const lane = traits.lane(command, machine)
    const bytes = weightOf(command, machine)
    const submitted = { command, listener, isWeightFinal: !mayGainWeight(command, machine) }
    const isTaken = traits.isUrgent(command)
      ? this.#urgent.waiting.push(groupOf(lane, machine), lane, submitted, bytes)
      : this.#normal.waiting.push(lane, submitted, bytes)
    if (!isTaken || this.#isFlushing) return isTaken
    if (queuesAfterHandover(command, machine))
      this.#flushTimer ??= clock.after(SHARE_BATCH_MS, () => this.#flushSoon())
    else this.#flushSoon()
    return true
  }

  /** Sends a command of this node itself at once, in a batch of its own. */
  submitAlone(command: Command, listener: ReplyListener): void {
    if (!this.#stopped) this.#sendAlone(command, this.#batchOf([command]), listener)
  }

  /**
   * Adds commands to the log of this node, if it leads, in one entry and ahead of all that wait: never repeated, here or
   * elsewhere, and nobody waits for the replies.
   */
  proposeOnce(commands: readonly Command[]): void {
    this.#parts.replica.propose(this.#leaderOnlyBatch(commands))
  }

  /** Adds a command to the log of this node while it leads. If it stops leading, the command is forgotten and the reply never comes. */
  proposeAsLeader(command: Command, listener: ReplyListener): void {
    this.#sendAlone(command, this.#leaderOnlyBatch([command]), listener)
  }

  /** Takes a batch from a peer. If this node does not lead, the batch is dropped, and its origin will learn who leads. */
  onForwarded(batch: ProposalBatch): void {
    this.#parts.replica.propose(batch)
  }

  onApplied({ batches, tookMs }: AppliedEntry): void {
    for (const { batch, replies } of batches) {
      if (batch.origin === this.#parts.self) this.#onReplies(batch.first, replies, tookMs / batches.length)
    }
  }

  /**
   * There may be a new leader: all pending batches are sent to it, oldest first. It keeps them until it is ready.
   * If this node leads, it needs its batches only once in a term.
   */
  onStatus(status: Status): void {
    if (status.leader !== this.#parts.self) this.#dropLeaderBatches()
    if (status.leader === NOBODY || status.serving || status.term === this.#ledTerm) return
    if (status.leader === this.#parts.self) this.#ledTerm = status.term
    this.#repeat(() => true)
  }

  /** The stream to a peer is open again; what was in flight to it may have been lost. */
  onConnected(peer: NodeId): void {
    if (peer === this.#parts.replica.status.leader) this.#repeat(() => true)
  }

  /** This node has skipped entries, and the replies in them. If the commands are sent again, the machine returns the stored replies. */
  onRestored(): void {
    this.#repeat(() => true)
  }

  stop(): void {
    this.#stopped = true
    this.#repeatTimer?.cancel()
    this.#flushTimer?.cancel()
    this.#normal.pause?.cancel()
  }

  #flushSoon(): void {
    if (this.#isFlushing) return
    this.#isFlushing = true
    this.#flushTimer?.cancel()
    this.#flushTimer = undefined
    this.#parts.clock.soon(this.#flush)
  }

  /** Sends batches for as long as a turn of the event loop has time, and continues in the next. */
  readonly #flush = (): void => {
    const { clock } = this.#parts
    const endMs = clock.nowMs() + TURN_BUDGET_MS
    do this.#isFlushing = this.#sendNext()
    while (this.#isFlushing && clock.nowMs() < endMs)
    if (this.#isFlushing) clock.after(0, this.#flush)
  }

  /** Returns false when there is nothing to send, or too much is in flight. */
  #sendNext(): boolean {
    const next = this.#queues.find((queue) => !queue.waiting.isEmpty && this.#hasRoom(queue))
    if (this.#stopped || next === undefined) return false
    const roomBytes = next.window.bytes - next.pendingBytes
    if (next === this.#normal && this.#parts.replica.isCheckpointOverdue) this.#sendPaced(next, roomBytes)
    else this.#sendBatch(next, Math.min(BATCH_WEIGHT, roomBytes))
    return true
  }

  #hasRoom({ window, pendingBytes, pendingBatches, pause }: SendQueue): boolean {
    if (pendingBytes >= window.bytes || pause !== undefined) return false
    return pendingBatches < BATCHES_MAX_WITH_WORK_LEFT || !this.#parts.replica.machine.hasWorkLeft
  }

  /** Clients can write the log faster than a large checkpoint lets the node drop it. */
  #sendPaced(queue: SendQueue, roomBytes: number): void {
    const encodedBytes = this.#sendBatch(queue, Math.min(PACED.batchWeight, roomBytes))
    queue.pause = this.#parts.clock.after(Math.ceil(encodedBytes / PACED.bytesPerMs), () => {
      queue.pause = undefined
      this.#flushSoon()
    })
  }

  /**
   * Looks at a limited number of commands, and drops those of clients that have left: so a step is short even if all have.
   * Returns the length of the batch, encoded.
   */
  #sendBatch(queue: SendQueue, roomBytes: number): number {
    const commands: Command[] = []
    const listeners: ReplyListener[] = []
    const { machine } = this.#parts.replica
    let bytes = 0
    for (let looked = 0; looked < BATCH_COMMANDS_MAX && bytes < roomBytes; looked++) {
      const taken = queue.waiting.take()
      if (taken === undefined) break
      const { command, listener, isWeightFinal } = taken.item
      if (listener.isGone && traitsOf(command).isDroppable(command)) continue
      commands.push(command)
      listeners.push(listener)
      bytes += isWeightFinal ? taken.bytes : weightOf(command, machine)
      if (!isWeightFinal && traitsOf(command).isClaimUnknown(command, machine)) break
    }
    if (commands.length === 0) return 0
    const batch = this.#batchOf(commands)
    this.#track(queue, batch, listeners, bytes)
    return batch.commands.length
  }

  #sendAlone(command: Command, batch: ProposalBatch, listener: ReplyListener): void {
    const queue = traitsOf(command).isUrgent(command) ? this.#urgent : this.#normal
    this.#track(queue, batch, [listener], weightOf(command, this.#parts.replica.machine))
  }

  #batchOf(commands: readonly Command[]): ProposalBatch {
    const first = this.#nextNumber
    this.#nextNumber += commands.length
    return { origin: this.#parts.self, first, count: commands.length, commands: encodeCommands(commands) }
  }

  /** A negative number marks such a batch. It is never forwarded, and is dropped if this node stops leading. */
  #leaderOnlyBatch(commands: readonly Command[]): ProposalBatch {
    const batch = this.#batchOf(commands)
    return { ...batch, first: -batch.first }
  }

  #track(queue: SendQueue, batch: ProposalBatch, listeners: readonly ReplyListener[], bytes: number): void {
    const pending = { queue, batch, bytes, listeners, sentAtMs: 0, timeoutMs: REPEAT_MS }
    queue.pendingBytes += bytes
    queue.pendingBatches++
    this.#pending.set(batch.first, pending)
    this.#send(pending)
    this.#repeatLater()
  }

  #send(pending: PendingBatch): void {
    const { batch } = pending
    const { replica, transport, self, clock } = this.#parts
    const { leader } = replica.status
    pending.sentAtMs = clock.nowMs()
    if (leader === self) replica.propose(batch)
    else if (isOfLeader(batch)) this.#drop(batch.first, pending)
    else if (leader !== NOBODY) transport.send(leader, { kind: 'forward', batch })
  }

  /** A batch that is in the log twice settles once: the second time it is not pending any more. */
  #onReplies(first: number, replies: readonly CommandReply[], tookMs: number): void {
    const pending = this.#pending.get(first)
    if (pending === undefined) return
    const { queue, bytes } = pending
    // Renewals are cheap, and keep their whole window when they share an entry with slow commands.
    if (queue === this.#normal) queue.window.onApplied(bytes, queue.pendingBytes, tookMs)
    this.#drop(first, pending)
    pending.listeners.forEach((listener, k) => {
      const reply = replies[k]
      if (reply !== undefined) listener.onReply(reply)
    })
  }

  #drop(first: number, pending: PendingBatch): void {
    this.#pending.delete(first)
    pending.queue.pendingBytes -= pending.bytes
    pending.queue.pendingBatches--
    if (this.#queues.some(({ waiting }) => !waiting.isEmpty)) this.#flushSoon()
  }

  /** Another leader would apply them after its own commands. */
  #dropLeaderBatches(): void {
    for (const [first, pending] of this.#pending) if (isOfLeader(pending.batch)) this.#drop(first, pending)
  }

  #repeat(isDue: (pending: PendingBatch) => boolean): void {
    for (const [first, pending] of this.#pending) {
      if (pending.listeners.every((listener) => listener.isGone)) this.#drop(first, pending)
      else if (isDue(pending)) this.#send(pending)
    }
  }

  #repeatLater(): void {
    this.#repeatTimer ??= this.#parts.clock.after(REPEAT_MS, () => {
      this.#repeatTimer = undefined
      const nowMs = this.#parts.clock.nowMs()
      this.#repeat((pending) => {
        // A leader's own batches are not lost on the way; a copy would be applied after its later commands.
        if (isOfLeader(pending.batch)) return false
        const due = nowMs - pending.sentAtMs > pending.timeoutMs - REPEAT_MS / 2
        if (due) pending.timeoutMs *= 2
        return due
      })
      if (this.#pending.size > 0 && !this.#stopped) this.#repeatLater()
    })
  }
}
