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

/**
 * Receives the reply to a command once, synchronously when this node applies it. `queued` counts as a reply.
 */
export interface ReplyListener {
  onReply(reply: CommandReply): void
  /** True if the client has left, so that the command need not be resent. */
  readonly isGone: boolean
}

export interface ProposalsParts {
  readonly self: NodeId
  readonly replica: Replica
  readonly transport: Transport
  readonly clock: Clock
  /**
   * The number of the first command, at least 1. It is random, so that replies to an earlier process of this
   * node cannot match.
   */
  readonly firstNumber: number
  readonly limits: ProposalLimits
}

/** Sizes are weights as computed by `weightOf`. */
export interface ProposalLimits {
  /**
   * The limit for commands that have not been sent to the leader yet. Renewals have a separate limit of the
   * same size.
   */
  readonly heldBytesMax: number
  /**
   * The limit for commands that are sent but not yet applied. Renewals have a separate limit of the same
   * size.
   */
  readonly windowBytes: number
  /**
   * How long a renewal may wait to be batched with others: see `UnloggedRenewals`. The test kit sets it to 0.
   */
  readonly renewalWaitMsMax: number
}

/**
 * This is room for 65,536 small commands, which take a few seconds to commit. With garbage, they can take
 * three times this much memory.
 */
const HELD_BYTES_MAX = 32 * 1024 * 1024
/**
 * Unsent commands may fill only this share of the heap, which also needs room for the claims that they
 * become.
 */
const HELD_SHARE = 1 / 16

export const PROPOSAL_LIMITS: ProposalLimits = {
  heldBytesMax: HELD_BYTES_MAX,
  /**
   * This is room for 1,024 small commands, which a leader handles in about 25 ms. `SendWindow` shrinks it for
   * slower commands.
   */
  windowBytes: 512 * 1024,
  /** The wait must stay well below a client's timeout for a renewal, which is at most 500 ms. */
  renewalWaitMsMax: 200,
}

export function proposalLimits(heapLimitBytes: number): ProposalLimits {
  const heldBytesMax = Math.min(HELD_BYTES_MAX, Math.floor(heapLimitBytes * HELD_SHARE))
  return { ...PROPOSAL_LIMITS, heldBytesMax }
}

/**
 * No further command is added to a batch of this weight. Its encoding is far below the limit for peer
 * messages.
 */
const BATCH_WEIGHT = 64 * 1024
/**
 * Limits each queue's batches in flight while the state machine has work left over from earlier entries.
 * Every entry then does some of that work, so many tiny batches would take seconds to apply.
 */
export const BATCHES_MAX_WITH_WORK_LEFT = PROPOSAL_LIMITS.windowBytes / BATCH_WEIGHT
/** The batch size and the rate of encoded bytes while a checkpoint is overdue. Renewals are exempt. */
const PACED = { batchWeight: 16 * 1024, bytesPerMs: 1024 } as const
const REPEAT_MS = 1_000

interface Submitted {
  readonly command: Command
  readonly listener: ReplyListener
  readonly isWeightFinal: boolean
}

/** The waiting and in-flight commands of one priority, urgent or normal. */
interface SendQueue<Waiting = FairQueue<Submitted> | RenewalQueue<Submitted>> {
  readonly waiting: Waiting
  readonly window: SendWindow
  pendingBytes: number
  pendingBatches: number
  /** The queue sends nothing while this timer is set. */
  pause?: Timer | undefined
}

interface PendingBatch {
  readonly batch: ProposalBatch
  readonly queue: SendQueue
  readonly bytes: number
  readonly listeners: readonly ReplyListener[]
  sentAtMs: number
  /**
   * The batch is resent after this long without a reply. The time doubles with each attempt, because copies
   * slow the log further.
   */
  timeoutMs: number
}

/**
 * Sends the commands of this node's clients to the leader, which may be this node, and matches the replies to
 * their requests. Sessions take turns, so a busy one does not delay the others. A batch is resent, even to a
 * new leader, until this node has applied it or all its clients have left. That is safe because the state
 * machine performs each request once (P5).
 */
export class Proposals {
  readonly #parts: ProposalsParts
  #nextNumber: number
  readonly #urgent: SendQueue<RenewalQueue<Submitted>>
  readonly #normal: SendQueue<FairQueue<Submitted>>
  /** The queues in order of priority. */
  readonly #queues: readonly SendQueue[]
  #isFlushing = false
  #flushTimer: Timer | undefined
  /** The batches in flight, by the number of their first command, oldest first. */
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

  /** The approximate memory of all commands that have no reply yet. */
  get heldBytes(): number {
    return this.#queues.reduce((bytes, { waiting, pendingBytes }) => bytes + waiting.bytes + pendingBytes, 0)
  }

  /**
   * Queues a command. Returns false if the queue or the session's lane is full; the request may then be
   * retried unchanged.
   */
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

  /** Sends one of this node's own commands at once, in a batch of its own. */
  submitAlone(command: Command, listener: ReplyListener): void {
    if (!this.#stopped) this.#sendAlone(command, this.#batchOf([command]), listener)
  }

  /**
   * If this node leads, proposes the commands in one entry, ahead of all waiting batches. They are never
   * resent, and their replies are discarded.
   */
  proposeOnce(commands: readonly Command[]): void {
    this.#parts.replica.propose(this.#leaderOnlyBatch(commands))
  }

  /**
   * Proposes a command as the leader. If this node loses its leadership, the command is dropped and the
   * listener gets no reply.
   */
  proposeAsLeader(command: Command, listener: ReplyListener): void {
    this.#sendAlone(command, this.#leaderOnlyBatch([command]), listener)
  }

  /**
   * Proposes a peer's batch. If this node does not lead, the batch is dropped, and its origin will resend it.
   */
  onForwarded(batch: ProposalBatch): void {
    this.#parts.replica.propose(batch)
  }

  onApplied({ batches, tookMs }: AppliedEntry): void {
    for (const { batch, replies } of batches) {
      if (batch.origin === this.#parts.self) this.#onReplies(batch.first, replies, tookMs / batches.length)
    }
  }

  /**
   * Resends the pending batches, oldest first, because there may be a new leader. If this node is the leader,
   * it does so only once per term.
   */
  onStatus(status: Status): void {
    if (status.leader !== this.#parts.self) this.#dropLeaderBatches()
    if (status.leader === NOBODY || status.serving || status.term === this.#ledTerm) return
    if (status.leader === this.#parts.self) this.#ledTerm = status.term
    this.#repeat(() => true)
  }

  /** Resends all pending batches after a reconnection to the leader, because they may have been lost. */
  onConnected(peer: NodeId): void {
    if (peer === this.#parts.replica.status.leader) this.#repeat(() => true)
  }

  /**
   * Resends all pending batches, because a snapshot may have skipped their replies. The state machine then
   * returns the stored replies.
   */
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

  /** Sends batches until the time for this turn of the event loop is up, and continues in the next turn. */
  readonly #flush = (): void => {
    const { clock } = this.#parts
    const endMs = clock.nowMs() + TURN_BUDGET_MS
    do this.#isFlushing = this.#sendNext()
    while (this.#isFlushing && clock.nowMs() < endMs)
    if (this.#isFlushing) clock.after(0, this.#flush)
  }

  /** Sends one batch. Returns false if there is nothing to send, or too much is in flight. */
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

  /**
   * Sends a small batch and then pauses, because clients can fill the log faster than a large checkpoint lets
   * the node compact it.
   */
  #sendPaced(queue: SendQueue, roomBytes: number): void {
    const encodedBytes = this.#sendBatch(queue, Math.min(PACED.batchWeight, roomBytes))
    queue.pause = this.#parts.clock.after(Math.ceil(encodedBytes / PACED.bytesPerMs), () => {
      queue.pause = undefined
      this.#flushSoon()
    })
  }

  /**
   * Sends the next commands as a batch, and returns its encoded length. Commands that are dropped because
   * their client has left count towards `BATCH_COMMANDS_MAX`, so that each call stays short.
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

  /**
   * Creates a batch with a negative number. It is never forwarded, and is dropped if this node stops leading.
   */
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

  /**
   * Delivers the replies to a batch. A second copy of the batch in the log is ignored, because it is not
   * pending.
   */
  #onReplies(first: number, replies: readonly CommandReply[], tookMs: number): void {
    const pending = this.#pending.get(first)
    if (pending === undefined) return
    const { queue, bytes } = pending
    // Only the normal window adapts. Renewals are cheap, and must not be throttled for sharing an entry with
    // slow commands.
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

  /**
   * Leader-only batches must not outlive the leadership, or they would be applied after the next leader's
   * commands.
   */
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
        // A leader-only batch has no timeout: it cannot get lost, and a copy would be applied after later
        // commands.
        if (isOfLeader(pending.batch)) return false
        const due = nowMs - pending.sentAtMs > pending.timeoutMs - REPEAT_MS / 2
        if (due) pending.timeoutMs *= 2
        return due
      })
      if (this.#pending.size > 0 && !this.#stopped) this.#repeatLater()
    })
  }
}
