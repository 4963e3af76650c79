/**
 * The part of the naive model that knows sessions: what falls due, what follows from it or was left by earlier entries, and who
 * loses a claim by force.
 */
import type { Command, Principal } from '../../src/machine/commands/command.js'
import { isAllowed, NO_POLICY } from './twin-access.js'
import { isHeld, type TwinClaim, TwinNames } from './twin-names.js'

export interface TwinSession {
  id: number
  key: number
  ttlMs: number
  principal: Principal
  deadline: number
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
  policy = NO_POLICY
  policyRevision = 0
  sessions: TwinSession[] = []
  answers: TwinAnswer[] = []
  interventions: string[] = []
  evictions: TwinEviction[] = []

  /** What comes before the commands of an entry. */
  begin(): void {
    let spent = 0
    for (const part of [this.expireSessions, this.endDeadlines, this.removeEndedSessions]) {
      const share = Math.max(this.workMax - spent, Math.ceil(this.workMax / 4))
      this.budget = share
      part.call(this)
      spent += share - this.budget
    }
    this.budget = this.workMax
    this.continueGrants()
    this.budget = this.workMax
    if (this.isBehind()) this.saw('left to the next entry')
  }

  isBehind(): boolean {
    return this.hasHeads || this.sessions.some(({ ended }) => ended !== '')
  }

  continueGrants(): void {
    while (this.evictions.length > 0 && this.budget > 0)
      if (this.isEvicted(this.evictions[0]!)) {
        this.budget--
        this.evictions.shift()
      }
    this.giveOut()
    this.recheckSome()
    this.giveOut()
  }

  due(): { at: number; kind: string; id: number }[] {
    const alive = this.sessions.filter(({ ended }) => ended === '')
    const due = [
      ...alive.map((session) => ({ at: session.deadline, kind: 'session', id: session.id })),
      ...this.claims.map((claim) => ({ at: claim.deadline, kind: 'wait', id: claim.id })),
      ...this.nameAttributes.map(({ until, kind, id }) => ({ at: until, kind, id })),
    ].filter(({ at }) => at <= this.at)
    return due.sort((a, b) => a.at - b.at || (a.kind < b.kind ? -1 : a.kind > b.kind ? 1 : a.id - b.id))
  }

  expireSessions(): void {
    const next = () => this.due().find(({ kind }) => kind === 'session')
    for (let first = next(); first !== undefined && this.budget > 0; first = next()) {
      const { id } = first
      this.saw('session is over')
      this.budget--
      this.endSession(this.sessions.find((session) => session.id === id)!, 'expired')
    }
  }

  endDeadlines(): void {
    const next = () => this.due().find(({ kind }) => kind !== 'session')
    for (let first = next(); first !== undefined && this.budget > 0; first = next()) {
      const { kind, id } = first
      this.saw(`${kind} is over`)
      if (kind === 'wait') this.giveUp(this.claims.find((claim) => claim.id === id)!)
      else {
        this.budget--
        this.end(this.nameAttributes.find((each) => each.id === id)!)
      }
    }
  }

  endSession(session: TwinSession, reason: 'expired' | 'closed'): void {
    session.ended = reason
    session.deadline = Math.min(session.deadline, this.at)
    this.events.push(`session ${session.id} ${reason}`)
    this.removeSession(session)
  }

  removeEndedSessions(): void {
    while (this.budget > 0) {
      const ended = this.sessions.filter((session) => session.ended !== '')
      const [first] = ended.sort((a, b) => a.deadline - b.deadline || a.id - b.id)
      if (first === undefined) return
      this.removeSession(first)
    }
  }

  /** A claim at a time, then the answers, eight of which cost as much as a name. */
  removeSession(session: TwinSession): void {
    while (this.budget > 0 && this.sessions.includes(session)) {
      const [oldest] = this.claims.filter((claim) => claim.session === session.id).sort((a, b) => a.id - b.id)
      if (oldest !== undefined) this.giveUp(oldest)
      else {
        const others = this.answers.filter((each) => each.session !== session.id)
        this.budget -= Math.max(1, (this.answers.length - others.length) / 8)
        this.answers = others
        this.sessions = this.sessions.filter((each) => each !== session)
      }
    }
  }

  isPast({ ended, deadline }: TwinSession): boolean {
    return ended !== '' || deadline <= this.at
  }

  override isOfThePast(claim: TwinClaim): boolean {
    return this.isPast(this.sessions.find(({ id }) => id === claim.session)!)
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
    const session = this.sessions.find(({ id }) => id === claim.session)!
    if (claim.deadline < session.deadline) return super.giveUp(claim)
    if (claim.deadline <= this.at) this.saw('over in two ways')
    this.spendOn(claim)
    const reason = session.ended || 'expired'
    if (isHeld(claim)) this.leave(claim, reason)
    else this.answer(claim, 'SESSION_EXPIRED', reason)
  }

  /** An acquire does not meet claims of sessions that are over, at least not the first of each queue, unless very much was done already. */
  clear(names: readonly string[]): void {
    for (const name of names)
      for (const line of [() => this.waiters(name), () => this.holders(name)]) {
        if (this.budget <= -this.workMax) {
          this.saw('too much to clear')
          continue
        }
        for (let [first] = line(); first !== undefined && this.isOfThePast(first); [first] = line()) {
          this.saw('cleared by who asked')
          this.giveUp(first)
          if (this.budget <= 0) break
        }
      }
    this.giveOut()
  }

  giveOut(): void {
    this.grantAll((claim) => this.decide(claim, this.grantOf(claim)))
  }

  /** An entry that has done twice its work ends no more upgrades. Those of a request, except the first, count as work already done. */
  mayEvict(names: readonly string[]): boolean {
    const waiters = names.flatMap((name) => this.waiters(name))
    const upgrades = [...new Set(waiters)].filter(({ options }) => options.upgradeToken > 0)
    const left = upgrades.slice(1).reduce((rest, claim) => rest - this.costOf(claim), this.budget)
    return upgrades.length === 0 || left > -this.workMax
  }

  evict(eviction: TwinEviction): void {
    if (this.isEvicted(eviction)) return
    const { kind, name, upTo } = eviction
    const known = this.evictions.find((each) => each.kind === kind && each.name === name)
    if (known === undefined) this.evictions.push(eviction)
    else known.upTo = upTo
    for (const waiter of this.waiters(eviction.name))
      if (waiter.options.upgradeToken > 0) {
        this.saw('upgrade of those who are to go')
        this.endUpgrade(waiter)
      }
  }

  isEvicted({ kind, name, upTo, session, note }: TwinEviction): boolean {
    for (;;) {
      const [first] = this.holders(name)
      if (first === undefined || first.token! > upTo) break
      if (this.budget <= 0) return false
      this.spendOn(first)
      if (kind === 'steal') this.saw('stolen')
      this.intervene(kind, name, first.token!, session, note)
      this.force(first, note)
    }
    const cooldown = this.found(name, 'cooldown')
    if (kind === 'steal' && cooldown !== undefined) this.end(cooldown)
    return true
  }

  force(claim: TwinClaim, note: string): void {
    this.events.push(`session ${claim.session} lost ${claim.token} '${note}'`)
    const { losses } = this.sessions.find(({ id }) => id === claim.session)!
    losses.push(`${claim.token} '${note}'`)
    this.leave(claim, 'forced')
  }

  intervene(kind: string, name: string, token: number, session: number, note: string): void {
    this.interventions.push(`${this.at} ${kind} ${name} ${token} by ${session}: ${note}`)
  }

  override answer(claim: TwinClaim, outcome: string, reason: string): void {
    this.decide(claim, outcome)
    this.leave(claim, reason)
  }

  decide(claim: TwinClaim, outcome: string): void {
    for (const each of this.answers) if (each.claim === claim.id) each.answer = outcome
    this.events.push(`claim ${claim.id}: ${outcome}`)
  }

  grantOf({ id, token, permitNumbers }: TwinClaim): string {
    return `granted ${id} token ${token} permit numbers ${permitNumbers.join()}`
  }
}
