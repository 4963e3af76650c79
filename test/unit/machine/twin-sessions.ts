/**
 * The part of the naive model that knows sessions: what falls due, what follows from it, and who loses a claim by force.
 */
import type { Command, Principal } from '../../../src/machine/commands/command.js'
import { isAllowed, NO_POLICY } from './twin-access.js'
import { isHeld, type TwinClaim, TwinNames } from './twin-names.js'

export interface TwinSession {
  id: number
  use: 'client' | 'adapter' | 'lease' | 'key' | 'operator'
  lease: string
  key: number
  ttlMs: number
  principal: Principal
  deadline: number
  /** When the last renewal was logged. */
  renewedAt: number
  losses: string[]
  ended: '' | 'expired' | 'closed'
}

export interface TwinEviction {
  kind: string
  name: string
  upTo: number
  session: number
  note: string
}

export interface TwinAnswer {
  session: number
  slot: number
  seq: number
  answer: string
  claim: number | undefined
  /** What was asked for, once that is remembered. */
  payload: string | undefined
  /** Up to this seq nothing is performed any more. */
  refused: number
  /** To be repeated as it is. */
  command: Spoken
}

/** What has a slot. */
export type Spoken = Extract<Command, { slot: number }>

export class TwinSessions extends TwinNames {
  sessionIds = 0
  policy = NO_POLICY
  policyRevision = 0
  sessions: TwinSession[] = []
  answers: TwinAnswer[] = []
  interventions: string[] = []
  evictions: TwinEviction[] = []

  due(): { at: number; kind: string; id: number }[] {
    const alive = this.sessions.filter(({ ended }) => ended === '')
    const due = [
      ...alive.map((session) => ({ at: session.deadline, kind: 'session', id: session.id })),
      ...this.claims.map((claim) => ({ at: claim.deadline, kind: 'wait', id: claim.id })),
      ...this.nameAttributes.map(({ until, kind, id }) => ({ at: until, kind, id })),
    ].filter(({ at }) => at <= this.at)
    return due.sort((a, b) => a.at - b.at || (a.kind < b.kind ? -1 : a.kind > b.kind ? 1 : a.id - b.id))
  }

  addSession(
    fields: Pick<TwinSession, 'use' | 'key' | 'ttlMs' | 'principal'> & { lease?: string },
  ): TwinSession {
    const deadline = this.at + fields.ttlMs
    this.sessions.push({
      id: ++this.sessionIds,
      lease: '',
      ...fields,
      deadline,
      renewedAt: 0,
      losses: [],
      ended: '',
    })
    return this.sessions.at(-1)!
  }

  renew(session: TwinSession): void {
    const isSteady = this.level >= 8 && ['client', 'lease'].includes(session.use)
    session.deadline = isSteady ? Infinity : this.at + session.ttlMs
    session.renewedAt = this.at
  }

  get steadySessions(): TwinSession[] {
    return this.sessions.filter(({ use, deadline }) => use !== 'key' && deadline === Infinity)
  }

  /** The session of a single key goes with it, unless it has ended before. */
  override drop(claim: TwinClaim): void {
    super.drop(claim)
    this.sessions = this.sessions.filter(
      ({ id, use, ended }) => id !== claim.session || use !== 'key' || ended !== '',
    )
  }

  endSession(session: TwinSession, reason: 'expired' | 'closed'): void {
    session.ended = reason
    session.deadline = Math.min(session.deadline, this.at)
    if (session.use !== 'adapter') this.events.push(`session ${session.id} ${reason}`)
  }

  isPast({ ended, deadline }: TwinSession): boolean {
    return ended !== '' || deadline <= this.at
  }

  override hasEnded(claim: TwinClaim, at = this.at): boolean {
    const { deadline } = this.sessions.find(({ id }) => id === claim.session)!
    return deadline <= at || (this.level >= 2 && claim.isLost)
  }

  override isDenied({ session, names }: TwinClaim): boolean {
    const { principal } = this.sessions.find(({ id }) => id === session)!
    const user = this.policy.users.find(({ name }) => name === principal.name)
    const roles = [...principal.roles, ...(user?.roles ?? [])]
    if (this.policy.isEnabled) this.budget -= (roles.length * (4 + names.length)) / 16
    return !names.every((name) => isAllowed(this.policy, principal, 'acquire', name))
  }

  /** What passed first is why it goes; at the same moment, its session. */
  override giveUp(claim: TwinClaim): void {
    if (this.level >= 2 && claim.isLost) {
      this.spendOn(claim)
      return this.force(claim, this.evictionOf(claim))
    }
    const session = this.sessions.find(({ id }) => id === claim.session)!
    if (claim.deadline < session.deadline) return super.giveUp(claim)
    if (claim.deadline <= this.at) this.saw('over in two ways')
    this.spendOn(claim)
    const reason = session.ended || 'expired'
    if (isHeld(claim)) this.leave(claim, reason)
    else this.answer(claim, 'SESSION_EXPIRED', reason)
  }

  /** The eviction of its first name that has one; a steal before a force-release. */
  evictionOf({ names, token }: TwinClaim): TwinEviction {
    const covering = this.evictions.filter(({ upTo }) => token! <= upTo)
    const inOrder = covering.sort((a, b) => b.kind.localeCompare(a.kind))
    return names.flatMap((name) => inOrder.filter((each) => each.name === name))[0]!
  }

  /** An entry that has done twice its work ends no more upgrades. Those of a request, except the first, count as work already done. */
  mayEvict(names: readonly string[]): boolean {
    const waiters = names.flatMap((name) => this.waiters(name))
    const upgrades = [...new Set(waiters)].filter(({ options }) => options.upgradeToken > 0)
    const left = upgrades.slice(1).reduce((rest, claim) => rest - this.costOf(claim), this.budget)
    return upgrades.length === 0 || left > -this.workMax
  }

  evict(eviction: TwinEviction): void {
    if (this.isEvicted(eviction)) return this.endCooldown(eviction)
    const { kind, name, upTo } = eviction
    for (const holder of this.holders(name)) holder.isLost = true
    const known = this.evictions.find((each) => each.kind === kind && each.name === name)
    if (known === undefined) this.evictions.push(eviction)
    else known.upTo = upTo
    for (const waiter of this.waiters(eviction.name))
      if (waiter.options.upgradeToken > 0) {
        this.saw('upgrade of those who are to go')
        this.endUpgrade(waiter)
      }
  }

  isEvicted(eviction: TwinEviction): boolean {
    for (;;) {
      const [first] = this.holders(eviction.name)
      if (first === undefined || first.token! > eviction.upTo) return true
      if (this.budget <= 0) return false
      this.spendOn(first)
      this.force(first, eviction)
    }
  }

  endCooldown({ kind, name }: TwinEviction): void {
    const cooldown = this.found(name, 'cooldown')
    if (kind === 'steal' && cooldown !== undefined) this.end(cooldown)
  }

  force(claim: TwinClaim, { kind, name, session, note }: Omit<TwinEviction, 'upTo'>): void {
    if (kind === 'steal') this.saw('stolen')
    const { token = 0 } = claim
    this.intervene(kind, name, token, session, note)
    this.events.push(`session ${claim.session} lost ${token} '${note}'`)
    const { losses } = this.sessions.find(({ id }) => id === claim.session)!
    losses.push(`${token} '${note}'`)
    this.leave(claim, 'forced')
  }

  intervene(kind: string, name: string, token: number, session: number, note: string): void {
    this.interventions.push(`${this.at} ${kind} ${name} ${token} by ${session}: ${note}`)
  }

  override decide(claim: TwinClaim, outcome: string): void {
    if (claim.keyed !== undefined) {
      const { losses } = this.sessions.find(({ id }) => id === claim.session)!
      if (outcome === 'PERMISSION_DENIED') losses.push("0 ''")
      return this.saw(`queue key: ${outcome.split(' ')[0]}`)
    }
    for (const each of this.answers) if (each.claim === claim.id) each.answer = outcome
    super.decide(claim, outcome)
  }
}
