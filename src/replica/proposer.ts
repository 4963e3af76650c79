import type { IgnoredRequest, LeaderRequest } from '../../raft/index.js'
import type { ReadonlyMachine } from '../machine/readonly-machine.js'
import type { Clock } from '../platform/clock.js'
import { ClusterClock, TURN_MS_MAX } from './cluster-clock.js'
import { Inbox } from './inbox.js'
import { encodePayload } from './payload.js'
import type { ProposalBatch } from './ports/proposal-batch.js'

export interface ProposerParts {
  /** Returns the present machine. */
  readonly machine: () => ReadonlyMachine
  readonly clock: Clock
  readonly tickMs: number
}

/**
 * A new leader continues from the last time in the log. That may get this old, plus 1 % of the time until the next deadline, which leaves 50 ms
 * of the bound in P7 for a commit. The writes of Redis and etcd clients count their limit from it, and the sessions of their adapters have deadlines.
 */
const UNLOGGED_MS = 200
/** While a claim is held or waits, the time is logged at least this often. Otherwise a change of the leader would reset for how long it has been held. */
const WITH_CLAIMS_UNLOGGED_MS = 60_000

/** What the machine needs of the log, until it applies another entry. */
interface MachineNeeds {
  readonly at: number
  readonly hasWorkLeft: boolean
  /** It is infinite if the machine has none. */
  readonly deadline: number
  readonly hasClaims: boolean
}

/** A proposal also has the batches of its payload, in case Raft ignores it. */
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
  clockLagMs = 0

  constructor(parts: ProposerParts) {
    this.#parts = parts
  }

  /** Returns false if the batch was dropped. */
  add(batch: ProposalBatch): boolean {
    return this.#inbox.push(batch)
  }

  /** Advances the cluster time, and returns it. This node must lead and serve. */
  turn(): number {
    const nowMs = this.#parts.clock.nowMs()
    const { at } = this.#needs ?? this.#readNeeds()
    // By the time a leader serves, it has applied all of its log up to its term's no-op, so the machine has the last `at`.
    this.#clusterClock ??= new ClusterClock(at, nowMs, this.#parts.tickMs)
    this.#at = Math.max(at, this.#clusterClock.turn(nowMs))
    this.clockLagMs += this.#clusterClock.skippedMs
    return this.#at
  }

  /**
   * The entries to propose now. Call this in every turn while this node leads and serves, even if nothing may be proposed:
   * it advances the cluster time. Batches are proposed even if the machine is behind, so that renewals are in the log before
   * their deadlines. An empty entry is not: a machine that is behind does not know yet which deadlines have been moved.
   */
  next(mayPropose: boolean, isMachineBehind: boolean): readonly Proposal[] {
    const at = this.turn()
    const needs = this.#needs!
    if (!mayPropose) return NONE
    const gathered = this.#ignored
    this.#ignored = []
    const isDue =
      gathered.length > 0 || !this.#inbox.isEmpty || (!isMachineBehind && this.#timeDue(at, needs))
    if (!isDue) return NONE
    if (!this.#inbox.isEmpty) gathered.push(...this.#inbox.takeEntries())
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
    if (needs.hasWorkLeft || this.#ignored.length > 0 || !this.#inbox.isEmpty) return 1
    const untilAt = Math.min(needs.deadline - TURN_MS_MAX - 1, this.#unloggedUntil(needs))
    return Math.max(1, Math.floor((untilAt - this.#at) / this.#parts.tickMs))
  }

  /** The machine has applied an entry. */
  onApplied(): void {
    this.#needs = undefined
  }

  /** The next turn comes within this time. */
  onSleep(sleepMs: number): void {
    if (this.#clusterClock !== undefined) this.#clusterClock.sleepMs = sleepMs
  }

  /** The batches of these requests are proposed again before all later ones, and their time is not in the log. */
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
  }

  /**
   * Whether to write an empty entry: because a deadline has passed, because the last time in the log is so old that a new leader, which continues
   * from it, would let sessions expire too late (P7), or because the last entry has left work to the next. Not if an entry that is
   * already proposed has a time at or after the deadline.
   */
  #timeDue(at: number, needs: MachineNeeds): boolean {
    // The entries follow one after the other, and each continues where the machine is after the one before.
    if (needs.hasWorkLeft) return this.#stampedAt <= needs.at && at > needs.at
    if (Math.max(needs.at, this.#stampedAt) >= needs.deadline) return false
    return at >= Math.min(needs.deadline, this.#unloggedUntil(needs))
  }

  #unloggedUntil({ at, deadline, hasClaims }: MachineNeeds): number {
    const loggedAt = Math.max(at, this.#stampedAt)
    const unloggedMs = UNLOGGED_MS + (deadline - loggedAt) / 100
    return loggedAt + (hasClaims ? Math.min(unloggedMs, WITH_CLAIMS_UNLOGGED_MS) : unloggedMs)
  }

  #readNeeds(): MachineNeeds {
    const machine = this.#parts.machine()
    const { at, hasWorkLeft, claims } = machine
    const deadline = Math.min(
      machine.nextDeadline() ?? Number.POSITIVE_INFINITY,
      claims.minHolds.nextEndAfter(at),
    )
    this.#needs = { at, hasWorkLeft, deadline, hasClaims: claims.heldCount + claims.waits.count > 0 }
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
