import { LEASE_FOREIGN } from '../../machine/commands/refusals.js'
import type { ReadonlySession } from '../../machine/readonly-machine.js'
import { isSteady } from '../../machine/sessions/renewals.js'
import { isOver } from '../../machine/sessions/sessions.js'
import {
  type GrantLeaseRequest,
  KEY_CALLS,
  KEY_LIMITS,
  type LeaseId,
  type LeaseRequest,
  type TimedWrite,
} from '../../protocol/key-calls.js'
import { RefusalError } from '../../protocol/refusal.js'
import type { Caller } from '../access/caller.js'
import { propose } from '../requests/proposal.js'
import type { StateReads } from '../requests/state-reads.js'
import type { ServedClients } from '../served-clients.js'
import type { AdapterSessions } from './adapter-sessions.js'
import { checkTimeLeft } from './late-writes.js'

const LEASE_ID = /^-?[1-9]\d{0,18}$/
/**
 * How long a renewal may wait for a slow commit, as a fraction of the TTL. A client renews after a third of
 * the TTL, so it then still has time to try another node.
 */
const SLOW_RENEWAL_SHARE = 0.45
/**
 * The least fraction of its TTL that a steady lease (one whose renewals bypass the log) has left. With less,
 * the leader would log a deadline for it.
 */
const STEADY_SHARE_MIN = 1 / 2

/**
 * The handlers of the lease calls. A lease is a session whose key only the nodes know, so the nodes check its
 * owner.
 */
export class Leases {
  readonly #servedClients: ServedClients
  readonly #reads: StateReads
  readonly #sessions: AdapterSessions
  readonly #randomKey: () => number
  /** The cluster time at which the last successful renewal through this node began. */
  readonly #renewedAt = new WeakMap<ReadonlySession, number>()

  constructor(
    servedClients: ServedClients,
    reads: StateReads,
    sessions: AdapterSessions,
    randomKey: () => number,
  ) {
    this.#servedClients = servedClients
    this.#reads = reads
    this.#sessions = sessions
    this.#randomKey = randomKey
  }

  readonly grantLease = async (request: GrantLeaseRequest, caller: Caller): Promise<Buffer> => {
    const { ttlMs, label } = request
    const lease = request.lease || String(this.#randomKey())
    if (!LEASE_ID.test(lease))
      throw new RefusalError('INVALID', 'the id of a lease must be a 64-bit integer other than 0')
    const reply = await this.#sessions.perform(caller, request, (numbers, notAfter) => ({
      op: 'grantLease',
      ...numbers,
      lease,
      ttlMs,
      label,
      notAfter,
    }))
    if (reply.kind === 'refused') throw RefusalError.of(reply)
    return this.#encoded(lease, ttlMs)
  }

  readonly renewLease = ({ lease }: LeaseRequest, caller: Caller): Promise<Buffer> => {
    const ttlMs = this.#open(lease)?.ttlMs ?? 0
    const slowCommitMs = Math.min(ttlMs * SLOW_RENEWAL_SHARE, KEY_LIMITS.writeMsMax)
    return this.#perform('keepAlive', { lease }, { ...caller, slowCommitMs })
  }

  /**
   * The command carries no deadline, because it names the session rather than the lease: a late copy can't
   * revoke a new lease with the same id.
   */
  readonly revokeLease = (request: LeaseRequest & TimedWrite, caller: Caller): Promise<Buffer> =>
    this.#perform('closeSession', request, caller)

  readonly getLease = ({ lease }: LeaseRequest, caller: Caller): Promise<Buffer> =>
    this.#reads.read(caller, () => {
      const { replica } = this.#servedClients.context
      const session = this.#own(lease, caller)
      return KEY_CALLS.getLease.responseSerialize({
        revision: replica.machine.revision,
        lease,
        ttlMs: session?.ttlMs ?? 0,
        ttlLeftMs: session === undefined ? 0 : this.#leftMsMin(session),
        keys: session === undefined ? [] : replica.machine.keys.ofSession(session.id, KEY_LIMITS.listedMax),
      })
    })

  /**
   * Returns a lower bound on the time that the lease has left, because a holder may plan its work by it. Only
   * the leader knows the last renewal of a steady lease.
   */
  #leftMsMin(session: ReadonlySession): number {
    const now = this.#servedClients.context.replica.clusterNow()
    if (!isSteady(session)) return Math.max(0, session.expiry.at - now)
    const { ttlMs } = session
    const silentMs = now - (this.#renewedAt.get(session) ?? Number.NEGATIVE_INFINITY)
    return Math.floor(Math.max(ttlMs * STEADY_SHARE_MIN, ttlMs - Math.max(0, silentMs)))
  }

  /**
   * Renews or revokes a lease. If the first attempt finds no lease, it looks again in up-to-date state,
   * because this node may not know the lease yet, or may know an earlier one with the same id.
   */
  async #perform(
    op: 'keepAlive' | 'closeSession',
    request: LeaseRequest & TimedWrite,
    caller: Caller,
  ): Promise<Buffer> {
    const { lease } = request
    const { clock } = this.#servedClients.context
    checkTimeLeft(request, clock)
    const known = this.#open(lease)
    const isOwn = known?.principal.name === caller.principal.name
    if (isOwn && (await this.#isPerformed(op, known, caller))) return this.#encoded(lease, known.ttlMs)
    // If `isOwn`, the refused attempt above has already brought this node up to date.
    if (!isOwn) await this.#reads.confirm(caller)
    const session = this.#own(lease, caller)
    const isOther = session !== undefined && !(isOwn && session.id === known.id)
    if (isOther) checkTimeLeft(request, clock)
    return this.#encoded(lease, isOther && (await this.#isPerformed(op, session, caller)) ? session.ttlMs : 0)
  }

  async #isPerformed(
    op: 'keepAlive' | 'closeSession',
    session: ReadonlySession,
    caller: Caller,
  ): Promise<boolean> {
    const { id, key } = session
    const beganAt = this.#servedClients.context.replica.clusterNow()
    const reply = await propose(this.#servedClients, caller, { op, session: id, key })
    // `BUSY` is thrown instead of returning false, which would tell the client that its lease has ended.
    if (reply.kind === 'refused' && reply.code === 'BUSY') throw RefusalError.of(reply)
    if (reply.kind === 'refused') return false
    if (op === 'keepAlive') this.#renewedAt.set(session, beganAt)
    return true
  }

  #open(lease: LeaseId): ReadonlySession | undefined {
    const { sessions, at } = this.#servedClients.context.replica.machine
    const session = sessions.withLease(lease)
    return session === undefined || isOver(session, at) ? undefined : session
  }

  /**
   * Returns the caller's open lease. This node's state must be at least as new as the call. @throws
   * RefusalError if another user owns it
   */
  #own(lease: LeaseId, { principal }: Caller): ReadonlySession | undefined {
    const session = this.#open(lease)
    if (session !== undefined && session.principal.name !== principal.name)
      throw RefusalError.of(LEASE_FOREIGN)
    return session
  }

  #encoded(lease: LeaseId, ttlMs: number): Buffer {
    const { revision } = this.#servedClients.context.replica.machine
    return KEY_CALLS.grantLease.responseSerialize({ revision, lease, ttlMs })
  }
}
