import type { IgnoredRequest, LeaderRequest } from '../../raft/index.js'
import type { ReadonlyMachine } from '../machine/readonly-machine.js'
import type { Clock } from '../platform/clock.js'
import { ClusterClock, TURN_MS_MAX } from './cluster-clock.js'
import { Inbox } from './inbox.js'
import { encodePayload } from './payload.js'
import type { ProposalBatch } from './ports/proposal-batch.js'

export interface ProposerParts {
  readonly machine: () => ReadonlyMachine
  readonly clock: Clock
  readonly tickMs: number
}

/**
 * The leader logs the cluster time at least this often, plus 1 % of the time until the next deadline. A new
 * leader continues from the last logged time, so expiries can be this much later. P7 allows 250 ms, which
 * leaves 50 ms for a commit.
 */
const UNLOGGED_MS = 200
/**
 * While a claim is held or waits, the time is logged at least this often. Otherwise a change of leader would
 * reset the claim's age.
 */
const WITH_CLAIMS_UNLOGGED_MS = 60_000

/** The values of the state machine that decide when the next entry is due. */
interface MachineNeeds {
  readonly at: number
  readonly hasWorkLeft: boolean
  /** The next deadline in cluster time, or Infinity if there is none. */
  readonly deadline: number
  readonly hasClaims: boolean
}

/** A proposal keeps its batches, so that they can be proposed again if Raft ignores it. */
type Proposal = Extract<LeaderRequest, { kind: 'propose' }> & { readonly batches: readonly ProposalBatch[] }

const NONE: readonly Proposal[] = []

/** Combines the batches that wait on the leader into entries, and stamps each entry with the cluster time. */
export class Proposer {
  readonly #parts: ProposerParts
  readonly #inbox = new Inbox()
  #clusterClock: ClusterClock | undefined
  /** A cache that is valid until an entry is applied or this node stops leading. */
  #needs: MachineNeeds | undefined
  /** The batches of each entry that Raft has ignored, oldest first. */
  #ignored: (readonly ProposalBatch[])[] = []
  #stampedAt = 0
  #at = 0
  clockLagMs = 0

  constructor(parts: ProposerParts) {
    this.#parts = parts
  }

  add(batch: ProposalBatch): boolean {
    return this.#inbox.push(batch)
  }

  /** Advances the cluster time, and returns it. This node must lead and serve. */
  turn(): number {
    const nowMs = this.#parts.clock.nowMs()
    const { at } = this.#needs ?? this.#readNeeds()
    // The clock starts from the last time in the log, which a serving leader has already applied.
    this.#clusterClock ??= new ClusterClock(at, nowMs, this.#parts.tickMs)
    this.#at = Math.max(at, this.#clusterClock.turn(nowMs))
    this.clockLagMs += this.#clusterClock.skippedMs
    return this.#at
  }

  /**
   * Returns the entries to propose. A serving leader must call this whenever it wakes up, because it advances
   * the cluster time.
   *
   * While the state machine is behind, batches are still proposed, so that renewals are logged before their
   * deadlines. Empty entries are not, because the known deadlines may be outdated.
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
   * The number of ticks that the leader may sleep, at least 1. The sleep ends well before the next deadline,
   * so that a stall cannot carry the cluster time past it while a renewal waits in a socket.
   */
  get quietTicks(): number {
    if (this.#clusterClock === undefined) return 1
    const needs = this.#needs ?? this.#readNeeds()
    if (needs.hasWorkLeft || this.#ignored.length > 0 || !this.#inbox.isEmpty) return 1
    const untilAt = Math.min(needs.deadline - TURN_MS_MAX - 1, this.#unloggedUntil(needs))
    return Math.max(1, Math.floor((untilAt - this.#at) / this.#parts.tickMs))
  }

  onApplied(): void {
    this.#needs = undefined
  }

  onSleep(sleepMs: number): void {
    if (this.#clusterClock !== undefined) this.#clusterClock.sleepMs = sleepMs
  }

  /**
   * Queues the batches of ignored proposals again, ahead of all others, and forgets the time that was stamped
   * on them.
   */
  onIgnored(ignored: readonly IgnoredRequest[]): void {
    const proposals = ignored.map(({ request }) => request).filter(isProposal)
    if (proposals.length === 0) return
    const nonEmpty = proposals.map(({ batches }) => batches).filter((batches) => batches.length > 0)
    this.#ignored = [...nonEmpty, ...this.#ignored]
    this.#stampedAt = 0
  }

  /** Drops the waiting batches when this node stops leading. Their origins resend them. */
  clear(): void {
    this.#clusterClock = undefined
    this.#needs = undefined
    this.#stampedAt = 0
    this.#ignored = []
    this.#inbox.clear()
  }

  /**
   * True if an empty entry is needed: a deadline has passed, the last entry has left work undone, or the
   * logged time is so old that a new leader would expire sessions too late (P7). False if an entry stamped at
   * or after the deadline is already proposed.
   */
  #timeDue(at: number, needs: MachineNeeds): boolean {
    // For leftover work, propose one entry at a time, each after the previous one has been applied.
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
