/**
 * Performs the requests of adapter sessions. A node opens these sessions on behalf of Redis and etcd clients,
 * which do not number their requests. Each key that such a client creates belongs to a lease, or gets a
 * session of its own.
 */

import { clearNames } from '../backlog/leftovers.js'
import type { ClaimLifecycle } from '../claims/claim-lifecycle.js'
import { isGrantable } from '../claims/grant-rule.js'
import type { CommandReply, GrantLease, KeyStep, Swap } from '../commands/command.js'
import { DEFAULT_ACQUIRE_OPTIONS, DEFAULT_MODE } from '../commands/generated.js'
import * as refusals from '../commands/refusals.js'
import type { Claim } from '../names/queues.js'
import type { KeyFields } from '../records/generated.js'
import { renew } from '../sessions/renewals.js'
import { isOver, NEVER, type Session } from '../sessions/sessions.js'
import { denialOfSteps } from './key-permissions.js'
import type { KeyViews } from './key-views.js'
import { SEEN } from './steps.js'
import { type PlannedWrite, planSwap } from './swap-plan.js'

const CHANGED: CommandReply = { kind: 'changed' }

export class AdapterRequests {
  readonly #lifecycle: ClaimLifecycle
  readonly #keys: KeyViews

  constructor(lifecycle: ClaimLifecycle, keys: KeyViews) {
    this.#lifecycle = lifecycle
    this.#keys = keys
  }

  /** Each request renews the adapter session, so the node needs no timer for renewals. */
  perform(adapter: Session, request: Swap | GrantLease): CommandReply {
    if (adapter.use !== 'adapter') return refusals.UNSUPPORTED
    renew(this.#lifecycle, adapter)
    if (this.#lifecycle.at > (request.notAfter ?? NEVER)) return refusals.TOO_LATE
    return request.op === 'swap' ? this.#swap(adapter, request) : this.#grantLease(adapter, request)
  }

  /** The lease shares the adapter session's secret key, which no client knows. */
  #grantLease({ key, principal }: Session, { lease, ttlMs, label }: GrantLease): CommandReply {
    const { sessions, access, at, rules } = this.#lifecycle
    const known = sessions.withLease(lease)
    const refused =
      access.rules.checkRole(principal) ??
      (known === undefined || isOver(known, at) ? undefined : refusals.LEASE_EXISTS) ??
      sessions.checkRoom(principal.name, 1, access.rules.quotaOf(principal), rules.leftovers)
    if (refused !== undefined) return refused
    const { id } = sessions.create({ use: 'lease', lease, key, ttlMs, label, principal }, at, at + ttlMs)
    return { kind: 'opened', session: id, ttlMs }
  }

  #swap(adapter: Session, { steps, label }: Swap): CommandReply {
    const lifecycle = this.#lifecycle
    const { rules, access } = lifecycle
    const denied = denialOfSteps({ rules, access, keys: this.#keys }, adapter.principal, steps)
    if (denied !== undefined) return denied
    this.#clear(steps)
    if (steps.some(({ name, key, seen }) => this.#keys.modRevisionOf(name, key) !== seen)) return CHANGED
    const claims = steps.map(({ name, key, seen }) =>
      seen > SEEN.taken ? this.#keys.claimOf(name, key) : undefined,
    )
    const writes = planSwap(lifecycle, adapter, steps, claims)
    if ('code' in writes) return writes
    const revisions: number[] = []
    const tokens: number[] = []
    for (const write of writes) {
      const claim = this.#write(adapter, write, label)
      revisions.push(write.kind === 'compare' ? 0 : lifecycle.entryEvents.revision)
      tokens.push(claim?.token ?? 0)
    }
    return { kind: 'swapped', revision: lifecycle.entryEvents.revision, revisions, tokens }
  }

  /**
   * Removes the leftovers in the way of the steps. An ended queue key is removed wherever it is in its queue,
   * because a new claim may reuse its key.
   */
  #clear(steps: readonly KeyStep[]): void {
    const lifecycle = this.#lifecycle
    if (!lifecycle.isBehind) return
    for (const { name, key } of steps) {
      clearNames(lifecycle, [name])
      if (key !== '') lifecycle.removeIfEnded(this.#keys.claimOf(name, key))
    }
    lifecycle.grantNewWaiters()
  }

  #write(adapter: Session, write: PlannedWrite, label: string): Claim | undefined {
    switch (write.kind) {
      case 'compare':
        return undefined
      case 'remove':
        this.#remove(adapter, write, label)
        return undefined
      case 'update':
        return this.#update(write)
      default:
        return this.#create(adapter, write, label)
    }
  }

  #remove(adapter: Session, { kind, old, isForced, step }: PlannedWrite, label: string): void {
    if (!isForced) return this.#lifecycle.leave(old!, old!.token === undefined ? 'cancelled' : 'released')
    const intervention = kind === 'remove' ? 'forceRelease' : 'steal'
    this.#lifecycle.evict(old!, { kind: intervention, name: step.name, session: adapter.id, note: label })
  }

  #update({ old, step }: PlannedWrite): Claim {
    const { sessions, claims, at } = this.#lifecycle
    const claim = old!
    if (step.ttlMs !== undefined) sessions.setTtl(sessions.get(claim.session)!, step.ttlMs, at)
    claims.setKeyed(claim, this.#nextFields(step, claim.keyed))
    this.#lifecycle.update(claim, step.value ?? claim.data)
    return claim
  }

  #create(adapter: Session, write: PlannedWrite, label: string): Claim {
    const lifecycle = this.#lifecycle
    const { step, old } = write
    const session = this.#sessionFor(adapter, write, label)
    if (old !== undefined) this.#remove(adapter, write, label)
    // Skip revision 1, which `KeyStep.seen` uses to mean that a name is taken.
    lifecycle.entryEvents.skipTo(SEEN.taken)
    const claim = lifecycle.enter(session, {
      slot: 0,
      seq: 0,
      names: [step.name],
      mode: DEFAULT_MODE,
      label: '',
      data: step.value ?? old!.data,
      options: DEFAULT_ACQUIRE_OPTIONS,
      keyed: this.#nextFields(step, old?.keyed),
    })
    if (old !== undefined) lifecycle.claims.promote(claim)
    if (step.key === '' || isGrantable(claim)) lifecycle.grant(claim)
    else lifecycle.wait(claim, undefined)
    return claim
  }

  /**
   * Returns the session that will hold a key: its lease, or a new session. A lease takes on the roles of this
   * request, because permissions are checked again before a waiting key is granted.
   */
  #sessionFor({ principal }: Session, { step, old, lease }: PlannedWrite, label: string): Session {
    const { sessions, at } = this.#lifecycle
    if (lease !== undefined) {
      sessions.setPrincipal(lease, principal)
      return lease
    }
    const kept = step.ttlMs === undefined ? sessions.get(old!.session) : undefined
    const ttlMs = kept?.ttlMs ?? step.ttlMs!
    const expiresAt = kept?.expiry.at ?? (ttlMs === 0 ? NEVER : at + ttlMs)
    return sessions.create({ use: 'key', lease: '', key: 0, ttlMs, label, principal }, at, expiresAt)
  }

  /**
   * Returns the fields of a key after a put. The put must be the next change, because this predicts its
   * revision.
   */
  #nextFields({ key, value, isBinary }: KeyStep, before: KeyFields | undefined): KeyFields {
    const modRevision = this.#lifecycle.entryEvents.revision + 1
    return {
      key,
      createRevision: before?.createRevision ?? modRevision,
      modRevision,
      version: (before?.version ?? 0) + 1,
      isBinary: value === undefined ? before!.isBinary : isBinary,
    }
  }
}
