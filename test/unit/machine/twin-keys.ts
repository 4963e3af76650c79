/** The part of the naive model that knows adapter sessions, leases and swaps. */
import type {
  GrantLease,
  KeepAliveSessions,
  KeyStep,
  OpenAdapter,
  OpenOperator,
  Principal,
  SetDeadlines,
  Swap,
} from '../../../src/machine/commands/command.js'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import { acquire } from './commands.js'
import { isAllowed, rolesOf } from './twin-access.js'
import { TwinInterventions } from './twin-interventions.js'
import { isHeld, type TwinClaim } from './twin-names.js'
import type { TwinSession } from './twin-sessions.js'

export class TwinKeys extends TwinInterventions {
  keepAliveSessions({ sessions }: KeepAliveSessions): string {
    if (this.level < 3) return 'UNSUPPORTED'
    const ttls = sessions.map(({ session: id, key }) => {
      const session = this.sessions.find((each) => each.id === id && each.key === key && each.use !== 'key')
      if (session === undefined || !this.mayRenew(session)) return 0
      this.renew(session)
      return session.ttlMs
    })
    return `renewedEach ${ttls.join()}`
  }

  setDeadlines({ sessions }: SetDeadlines): string {
    if (this.level < 8) return 'UNSUPPORTED'
    for (const { session: id, heardAt } of sessions) {
      const session = this.steadySessions.find((each) => each.id === id)
      if (session === undefined) continue
      this.saw(
        heardAt < session.renewedAt ? 'a deadline counted from a logged renewal' : 'a session was overdue',
      )
      session.deadline = session.ttlMs + (heardAt > this.at ? this.at : Math.max(heardAt, session.renewedAt))
      if (session.deadline > this.at) continue
      this.endSession(session, 'expired')
      this.removeSession(session)
    }
    return 'accepted'
  }

  mayRenew(session: TwinSession): boolean {
    const isDoomed = session.use === 'lease' && session.losses.length > 0
    if (isDoomed) this.saw('lease that has lost a key')
    return !this.isPast(session) && !isDoomed
  }

  openReserved({ op, key, principal }: OpenAdapter | OpenOperator): string {
    const use = op === 'openAdapter' ? 'adapter' : 'operator'
    if (this.level < (use === 'adapter' ? 3 : 5)) return 'UNSUPPORTED'
    const hasSession = this.sessions.some(
      (each) => each.use !== 'adapter' && each.use !== 'operator' && each.principal.name === principal.name,
    )
    if (this.hasNoRole(principal) && !(this.level >= 4 && hasSession)) return 'PERMISSION_DENIED'
    const session =
      this.sessions.find((each) => each.use === use && each.key === key && !this.isPast(each)) ??
      this.addSession({ use, key, ttlMs: LIMITS.adapterTtlMs, principal })
    return session.principal.name === principal.name
      ? `opened ${session.id} ${session.ttlMs}`
      : 'SESSION_FOREIGN'
  }

  hasNoRole(principal: Principal): boolean {
    return this.policy.isEnabled && rolesOf(this.policy, principal).length === 0
  }

  adapterRequest(command: Swap | GrantLease): string {
    const adapter = this.sessionWith(command.session)
    if (adapter.use !== 'adapter') return 'UNSUPPORTED'
    adapter.deadline = this.at + adapter.ttlMs
    if (command.notAfter !== undefined && command.notAfter < this.at) return 'TIMEOUT'
    if (command.op === 'swap') return this.swap(adapter, command)
    const { lease, ttlMs } = command
    if (this.hasNoRole(adapter.principal)) return 'PERMISSION_DENIED'
    if (this.leaseWith(lease) !== undefined) return 'CONFLICT'
    const { id } = this.addSession({
      use: 'lease',
      lease,
      key: adapter.key,
      ttlMs,
      principal: adapter.principal,
    })
    return `opened ${id} ${ttlMs}`
  }

  sessionWith(id: number): TwinSession {
    return this.sessions.find((each) => each.id === id)!
  }

  leaseWith(id: string): TwinSession | undefined {
    return this.sessions.find((each) => each.use === 'lease' && each.lease === id && !this.isPast(each))
  }

  /** Even if it has ended. */
  keyAt(name: string, key: string): TwinClaim | undefined {
    return this.claims.find((claim) => claim.names[0] === name && claim.keyed?.key === key)
  }

  modRevisionOf(name: string, key: string): number {
    const claim = this.keyAt(name, key)
    if (claim !== undefined && !this.hasEnded(claim)) return claim.keyed!.modRevision
    if (key !== '') return 0
    const claims = [...this.holders(name), ...this.waiters(name)]
    const hasAttribute = this.obstacles(name).some((each) => each.until > this.at)
    return this.live(claims).length > 0 || claims.length > 64 || hasAttribute ? 1 : 0
  }

  isOfHolder({ principal }: TwinSession, { name, key, action }: KeyStep): boolean {
    const claim = this.keyAt(name, key)
    if (this.level < 4 || claim === undefined || this.hasEnded(claim)) return false
    return (
      ['compare', 'remove'].includes(action) &&
      this.sessionWith(claim.session).principal.name === principal.name
    )
  }

  swap(adapter: TwinSession, { steps, label }: Swap): string {
    const may = (verb: 'acquire' | 'read', name: string): boolean =>
      isAllowed(this.policy, adapter.principal, verb, name)
    if (
      !steps.every(
        (step) =>
          may('acquire', step.name) ||
          (step.action === 'compare' && may('read', step.name)) ||
          this.isOfHolder(adapter, step),
      )
    )
      return 'PERMISSION_DENIED'
    for (const { name, key } of steps) {
      this.clearNames([name])
      if (key !== '') this.removeIfEnded(this.keyAt(name, key))
    }
    this.grantOwn()
    if (steps.some(({ name, key, seen }) => this.modRevisionOf(name, key) !== seen)) return 'changed'
    const written = steps.filter(({ action }) => action !== 'compare')
    const [refusal] = written.flatMap((step) => this.refusalOfWrite(adapter, step) ?? [])
    if (refusal !== undefined) return refusal
    const results = steps.map((step) => {
      if (step.action === 'compare') return '0/0'
      const claim = this.writeKey(adapter, step, label)
      return `${this.revision}/${claim?.token ?? 0}`
    })
    return `swapped ${this.revision} ${results.join()}`
  }

  /** The key as the step finds it, and what the step makes of it. */
  partsOf(adapter: TwinSession, { name, key, seen, action, lease, ttlMs }: KeyStep) {
    const old = seen === 0 ? undefined : this.keyAt(name, key)
    const owner = old && this.sessionWith(old.session)
    const isForced = owner !== undefined && owner.principal.name !== adapter.principal.name
    const leaseId = lease === '' && ttlMs === undefined ? (owner?.lease ?? '') : lease
    const isUpdate = action === 'put' && !isForced && owner?.lease === leaseId
    return { old, owner, isForced, leaseId, isUpdate }
  }

  refusalOfWrite(adapter: TwinSession, step: KeyStep): string | undefined {
    const { old, isForced, leaseId, isUpdate } = this.partsOf(adapter, step)
    if (isForced && !isAllowed(this.policy, adapter.principal, 'force', step.name)) return 'PERMISSION_DENIED'
    if (step.action === 'remove') return undefined
    const learnsValue = this.level >= 4 && isForced && step.value === undefined
    if (learnsValue && !isAllowed(this.policy, adapter.principal, 'read', step.name))
      return 'PERMISSION_DENIED'
    const lease = this.leaseWith(leaseId)
    if (leaseId !== '' && (lease === undefined || !this.mayRenew(lease))) return 'SESSION_EXPIRED'
    if (lease !== undefined && lease.principal.name !== adapter.principal.name) return 'PERMISSION_DENIED'
    if (isUpdate) return undefined
    if (old === undefined) return this.refusalOfNewKey(step)
    if (step.key !== '') return 'INVALID'
    return this.found(step.name, 'suspension') === undefined ? undefined : 'CONFLICT'
  }

  refusalOfNewKey({ name, key }: KeyStep): string | undefined {
    const firsts = [...this.holders(name).slice(0, 1), ...this.waiters(name).slice(0, 1)]
    if (key === '') return firsts.length > 0 || this.obstacles(name).length > 0 ? 'BUSY' : undefined
    if (firsts.some(({ kind, options }) => kind === 'permits' || options.fingerprint !== undefined))
      return firsts.some((claim) => this.isOver(claim)) ? 'BUSY' : 'CONFLICT'
    return this.found(name, 'storedResult') === undefined ? undefined : 'CONFLICT'
  }

  /** Returns the claim of a put. */
  writeKey(adapter: TwinSession, step: KeyStep, label: string): TwinClaim | undefined {
    const { old, owner, isForced, leaseId, isUpdate } = this.partsOf(adapter, step)
    const { name, key, action, value, ttlMs } = step
    const deadline = ttlMs === undefined ? owner?.deadline : ttlMs === 0 ? Infinity : this.at + ttlMs
    if (isUpdate) {
      this.saw('key updated')
      owner!.deadline = deadline!
      owner!.ttlMs = ttlMs ?? owner!.ttlMs
      old!.data = value ?? old!.data
      old!.keyed = { key, modRevision: this.revision + 1 }
      this.change('updated', old!)
      return old
    }
    const kind = action === 'remove' ? 'forceRelease' : 'steal'
    if (isForced) this.force(old!, { kind, name, session: adapter.id, note: label })
    else if (old !== undefined) this.leave(old, isHeld(old) ? 'released' : 'cancelled')
    if (old !== undefined)
      this.saw(`key ${action === 'remove' ? 'removed' : 'succeeded'}${isForced ? ' by force' : ''}`)
    if (action === 'remove') return undefined
    const { principal } = adapter
    const session =
      this.leaseWith(leaseId) ??
      this.addSession({ use: 'key', key: 0, ttlMs: ttlMs ?? owner!.ttlMs, principal })
    session.principal = principal
    if (session.use === 'key') session.deadline = deadline!
    return this.addKey(session, step, value ?? old!.data)
  }

  addKey(session: TwinSession, { name, key }: KeyStep, data: string): TwinClaim {
    this.revision ||= 1
    const claim = this.enter(session.id, acquire(0, { names: [name], data }))
    claim.keyed = { key, modRevision: this.revision + 1 }
    if (key === '' || this.mayHold(claim)) {
      this.hold(claim)
      this.granted(claim, 0)
    } else this.change('queued', claim)
    this.saw(key === '' ? 'raw key' : isHeld(claim) ? 'queue key held' : 'queue key waits')
    return claim
  }
}
