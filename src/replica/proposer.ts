import type { IgnoredRequest, LeaderRequest } from '../../raft/index.js'
import type { ReadonlyMachine } from '../machine/readonly-machine.js'
import { RESERVED_SESSIONS } from '../machine/sessions/session-uses.js'
import type { Clock } from '../platform/clock.js'
import { waitOf } from './batch-wait.js'
import { ClusterClock, TURN_MS_MAX } from './cluster-clock.js'
import { Inbox } from './inbox.js'
import { encodePayload } from './payload.js'
import type { ProposalBatch } from './ports/proposal-batch.js'

export interface ProposerParts {
  /** As of now. */
  readonly machine: () => ReadonlyMachine
  readonly clock: Clock
  readonly tickMs: number
  /** A change of the leader may delay an expiry by this much, in addition to 1 % of the time that was left (P7). */
  readonly failoverAllowanceMs: number
}

/** This part of the allowance is for the tick and the commit. The last time in the log may get as old as the rest. */
const COMMIT_MS = 50
/** The writes of Redis and etcd clients count their deadlines from the last time in the log, so it stays this recent for them. */
const ADAPTERS_UNLOGGED_MS = 200
/** The estimate of a commit's time follows a slow one at once, and keeps this part of itself at each faster one. */
const COMMIT_DECAY = 0.9

/** What the machine needs of the log, until it applies another entry. */
interface MachineNeeds {
  readonly at: number
  readonly hasWorkLeft: boolean
  /** It is infinite if the machine has none. */
  readonly deadline: number
  /** The last time in the log may get this old, in addition to 1 % of the time from it to the deadline. */
  readonly unloggedMs: number
}

/** With the batches in its payload, in case Raft ignores it. */
type Proposal = Extract<LeaderRequest, { kind: 'propose' }> & { readonly batches: readonly ProposalBatch[] }

const NONE: readonly Proposal[] = []

/** On a leader: combines waiting batches into entries, and stamps each with the cluster time. */
export class Proposer {
  readonly #parts: ProposerParts
  readonly #inbox = new Inbox()
  #clusterClock: ClusterClock | undefined
  /**
   * Caches what was read from the machine, until an entry is applied or this node stops leading. A snapshot also replaces the machine, but a
   * leader never installs one.
   */
  #needs: MachineNeeds | undefined
  /** The batches of each entry that Raft has ignored, oldest first. */
  #ignored: (readonly ProposalBatch[])[] = []
  #stampedAt = 0
  /** The cluster time of the last turn. */
  #at = 0
  /** From then on, the batches in the inbox need an entry of their own. Before, they only join one that is written anyway. */
  #inboxDueMs = Number.POSITIVE_INFINITY
  /** How long recent entries took from their proposal until they were applied. */
  #commitMs = 0
  clockLagMs = 0

  constructor(parts: ProposerParts) {
    this.#parts = parts
  }

  /** Returns whether `next` must be called soon. It need not if the batch was dropped, or waits longer than another one. */
  add(batch: ProposalBatch): boolean {
    if (!this.#inbox.push(batch)) return false
    const waitMs = waitOf(batch)
    const { clock, tickMs } = this.#parts
    // A leader that sleeps wakes up at a tick.
    const dueMs = waitMs === 0 ? 0 : clock.nowMs() + waitMs - this.#commitMs - tickMs
    if (dueMs > this.#inboxDueMs) return false
    this.#inboxDueMs = dueMs
    return true
  }

  /**
   * The entries to propose now. Call this in every turn while this node leads and serves, even if nothing may be proposed:
   * it advances the cluster time. Batches are proposed even if the machine is behind, so that renewals are in the log before
   * their deadlines. An empty entry is not: a machine that is behind does not know yet which deadlines have been moved.
   */
  next(mayPropose: boolean, isMachineBehind: boolean): readonly Proposal[] {
    const nowMs = this.#parts.clock.nowMs()
    const needs = this.#needs ?? this.#readNeeds()
    // By the time a leader serves, it has applied all of its log up to its term's no-op, so the machine has the last `at`.
    this.#clusterClock ??= new ClusterClock(needs.at, nowMs, this.#parts.tickMs)
    const at = Math.max(needs.at, this.#clusterClock.turn(nowMs))
    this.#at = at
    this.clockLagMs += this.#clusterClock.skippedMs
    if (!mayPropose) return NONE
    const gathered = this.#ignored
    this.#ignored = []
    const isDue =
      gathered.length > 0 || nowMs >= this.#inboxDueMs || (!isMachineBehind && this.#timeDue(at, needs))
    if (!isDue) return NONE
    if (!this.#inbox.isEmpty) gathered.push(...this.#inbox.takeEntries())
    this.#inboxDueMs = this.#inbox.isEmpty ? Number.POSITIVE_INFINITY : 0
    return gathered.length > 0
      ? gathered.map((batches) => this.#proposal(at, batches))
      : [this.#proposal(at, [])]
  }

  /**
   * For how many ticks `next` need not be called, at least 1. A stall adds the whole sleep to the cluster time, so that ends
   * well before the next deadline: a renewal may wait in a socket.
   */
  get quietTicks(): number {
    if (this.#clusterClock === undefined) return 1
    const needs = this.#needs ?? this.#readNeeds()
    if (needs.hasWorkLeft || this.#ignored.length > 0) return 1
    const { clock, tickMs } = this.#parts
    const inboxTicks = Math.ceil((this.#inboxDueMs - clock.nowMs()) / tickMs)
    const untilAt = Math.min(needs.deadline - TURN_MS_MAX - 1, this.#unloggedUntil(needs))
    return Math.max(1, Math.min(inboxTicks, Math.floor((untilAt - this.#at) / tickMs)))
  }

  /** The machine has applied an entry. */
  onApplied(): void {
    this.#needs = undefined
    if (this.#clusterClock === undefined) return
    this.#commitMs = Math.max(this.#at - this.#parts.machine().at, this.#commitMs * COMMIT_DECAY)
  }

  /** The next turn comes within this time. */
  onSleep(sleepMs: number): void {
    if (this.#clusterClock !== undefined) this.#clusterClock.sleepMs = sleepMs
  }

  /** The batches of these are proposed again before all later ones, and their time is not in the log. */
  onIgnored(ignored: readonly IgnoredRequest[]): void {
    const proposals = ignored.map(({ request }) => request).filter(isProposal)
    if (proposals.length === 0) return
    const nonEmpty = proposals.map(({ batches }) => batches).filter((batches) => batches.length > 0)
    this.#ignored = [...nonEmpty, ...this.#ignored]
    this.#stampedAt = 0
  }

  /** This node no longer leads. The waiting batches are repeated by their origins. */
  clear(): void {
    this.#clusterClock = undefined
    this.#needs = undefined
    this.#stampedAt = 0
    this.#ignored = []
    this.#inbox.clear()
    this.#inboxDueMs = Number.POSITIVE_INFINITY
  }

  /**
   * Whether to write an empty entry: because a deadline has passed, because the last time in the log is so old that a new leader, which continues
   * from it, would let sessions expire too late (P7), or because the last entry has left work to the next. Not if an entry that is
   * already proposed has a time at or after the deadline.
   */
  #timeDue(at: number, needs: MachineNeeds): boolean {
    // One entry after the other: the next continues where the machine is after this one.
    if (needs.hasWorkLeft) return this.#stampedAt <= needs.at && at > needs.at
    if (Math.max(needs.at, this.#stampedAt) >= needs.deadline) return false
    return at >= Math.min(needs.deadline, this.#unloggedUntil(needs))
  }

  #unloggedUntil({ at, deadline, unloggedMs }: MachineNeeds): number {
    const loggedAt = Math.max(at, this.#stampedAt)
    return loggedAt + unloggedMs + (deadline - loggedAt) / 100
  }

  #readNeeds(): MachineNeeds {
    const machine = this.#parts.machine()
    const { at, hasWorkLeft } = machine
    const hasAdapters = (machine.sessions.usages.get(RESERVED_SESSIONS.adapter.account)?.sessions ?? 0) > 0
    const unloggedMs = hasAdapters ? ADAPTERS_UNLOGGED_MS : this.#parts.failoverAllowanceMs - COMMIT_MS
    this.#needs = {
      at,
      hasWorkLeft,
      unloggedMs,
      deadline: machine.nextDeadline() ?? Number.POSITIVE_INFINITY,
    }
    return this.#needs
  }

  #proposal(at: number, batches: readonly ProposalBatch[]): Proposal {
    this.#stampedAt = at
    return { kind: 'propose', payload: encodePayload(at, batches), batches }
  }
}

function isProposal(request: LeaderRequest): request is Proposal {
  return 'batches' in request
}
