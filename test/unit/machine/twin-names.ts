/**
 * The part of the naive model that knows names: their claims in order, their attributes, and which claims may be
 * granted. Every question is asked of every claim there is.
 */
import type {
  Acquire,
  AcquireOptions,
  Offer,
  Principal,
  WorkRun,
} from '../../../src/machine/commands/command.js'
import { LIMITS } from '../../../src/machine/commands/limits.js'

export interface TwinClaim {
  id: number
  session: number
  names: readonly string[]
  kind: 'exclusive' | 'shared' | 'permits' | 'member'
  permits: number
  /** The capacity of its semaphore, which a resize changes. */
  of: number
  options: AcquireOptions
  data: string
  /** The greater stands before the smaller. */
  rank: number
  holds: number
  permitNumbers: number[]
  token: number | undefined
  since: number
  deadline: number
  /** It was taken by force, and is yet to be removed. */
  isLost: boolean
  work?: WorkRun
  hasBegun?: boolean
  /** An offer has no names of its own, so it is in no queue. */
  offer?: Offer & { name: string }
  isRun?: boolean
  keyed?: { key: string; modRevision: number }
}

export interface TwinAttribute {
  kind: 'cooldown' | 'suspension' | 'storedResult' | 'capacity'
  permits?: number
  id: number
  name: string
  until: number
  note: string
  token: number
  fingerprint: string | undefined
  data: string
  run?: number
  isOfRun?: boolean
  description?: string
  user?: string
}

/** The rank of successors and upgrades: before all priorities. */
export const FIRST = 1_000

export class TwinNames {
  level = 1
  at = 0
  ids = 0
  tokens = 0
  revision = 0
  resultQuota = 64 * 1024 * 1024
  claims: TwinClaim[] = []
  nameAttributes: TwinAttribute[] = []
  /** Those who were first in a name in which something has changed, and have not been looked at since; and of those, who is next. */
  heads: TwinClaim[] = []
  group: TwinClaim[] = []
  /** Earlier heads, once there were as many as one group may have. */
  fullGroups: TwinClaim[][] = []
  /** From level 2 on, a piece of work looks at the heads that it has stirred by itself: in rounds, as with groups. */
  own: { stirred: Set<TwinClaim>; round: TwinClaim[] } | undefined
  /** After a change of the access policy, names after this one are still to be looked at. */
  recheckedUpTo: string | undefined
  /** How much may still be done in this entry. */
  budget = Infinity
  events: string[] = []
  changes: string[] = []
  /** How often each rule decided something. */
  readonly tally = new Map<string, number>()

  constructor(readonly workMax: number = LIMITS.workMax) {}

  saw(rule: string): void {
    this.tally.set(rule, (this.tally.get(rule) ?? 0) + 1)
  }

  /** In the order of their grants. */
  holders(name: string): TwinClaim[] {
    const holders = this.claims.filter((each) => each.names.includes(name) && isHeld(each))
    return holders.filter(({ kind }) => kind !== 'member').sort((a, b) => a.token! - b.token!)
  }

  /** The first in line first. */
  waiters(name: string): TwinClaim[] {
    const waiters = this.claims.filter((each) => each.names.includes(name) && !isHeld(each))
    return waiters.sort((a, b) => b.rank - a.rank || a.id - b.id)
  }

  found(name: string, kind: TwinAttribute['kind']): TwinAttribute | undefined {
    return this.nameAttributes.find((each) => each.name === name && each.kind === kind)
  }

  capacityOf(name: string, given: number): number {
    return this.found(name, 'capacity')?.permits ?? given
  }

  mayHold(claim: TwinClaim): boolean {
    if (isHeld(claim) || !this.claims.includes(claim)) return false
    return claim.kind === 'member' || claim.names.every((name) => this.mayHoldName(claim, name))
  }

  mayHoldName(claim: TwinClaim, name: string): boolean {
    if (this.waiters(name)[0] !== claim) return false
    if (this.found(name, 'cooldown') !== undefined || this.found(name, 'suspension') !== undefined)
      return false
    const others = this.holders(name).filter(({ token }) => token !== claim.options.upgradeToken)
    if (claim.kind === 'exclusive') return others.length === 0
    if (claim.kind === 'shared') return others.every(({ kind }) => kind === 'shared')
    return others.reduce((sum, { permits }) => sum + permits, claim.permits) <= claim.of
  }

  /** The attributes that keep a lock from the name. */
  obstacles(name: string): TwinAttribute[] {
    return this.nameAttributes.filter((each) => each.name === name && each.kind !== 'capacity')
  }

  /** Something has changed in these names. */
  stir(names: readonly string[]): void {
    for (const name of names) {
      const [head] = this.waiters(name)
      if (head !== undefined) this.addHead(head)
    }
  }

  addHead(claim: TwinClaim): void {
    if (this.own !== undefined) return void this.own.stirred.add(claim)
    if ([...this.fullGroups.flat(), ...this.heads].includes(claim)) return
    if (this.heads.push(claim) < this.workMax) return
    this.fullGroups.push(this.heads.splice(0))
    // Its record takes an id.
    this.ids++
  }

  get hasHeads(): boolean {
    return this.group.length + this.fullGroups.length + this.heads.length > 0
  }

  spendOn(claim: TwinClaim): void {
    this.budget -= this.costOf(claim)
  }

  /** A short name costs as much as sixteen permits, or as a look at sixteen names. */
  costOf({ names, permits, options }: TwinClaim): number {
    const mayCoolDown = options.minHoldMs > 0 || options.lockDelayMs > 0
    return names.length * (mayCoolDown ? 2 : 1) + permits / 16
  }

  /** In groups: the first waiters of the names in which something has changed, the oldest claim first. */
  grantAll(): void {
    while (this.budget > 0 && this.hasHeads) {
      if (this.group.length === 0)
        this.group = (this.fullGroups.shift() ?? this.heads.splice(0)).sort((a, b) => a.id - b.id)
      const claim = this.group.shift()!
      if (this.waits(claim)) this.examine(claim)
      else this.budget -= 1 / 16
    }
  }

  waits(claim: TwinClaim): boolean {
    return this.claims.includes(claim) && !isHeld(claim)
  }

  examine(claim: TwinClaim): void {
    if (claim.options.fingerprint !== undefined) this.dropExcused(claim.names[0]!)
    const answer = this.answerFor(claim)
    if (this.isOver(claim)) this.expire(claim)
    else if (this.isDenied(claim)) {
      this.spendOn(claim)
      this.saw('denied while it waited')
      this.answer(claim, 'PERMISSION_DENIED', 'cancelled')
    } else if (answer !== undefined) {
      this.spendOn(claim)
      this.saw(answer === 'CONFLICT' ? 'other work was done while it waited' : 'found while it waited')
      this.answer(claim, answer, answer === 'CONFLICT' ? 'cancelled' : 'storedResult')
    } else if (this.mayHold(claim)) {
      this.spendOn(claim)
      const waitedMs = this.at - claim.since
      this.hold(claim)
      if (claim.work?.repeatable === false) this.saw('asked to ask again')
      this.decide(claim, claim.work?.repeatable === false ? `askAgain ${claim.id}` : this.grantOf(claim))
      this.granted(claim, waitedMs)
    } else if (claim.permits > claim.of) {
      this.spendOn(claim)
      this.saw('too large after a resize')
      this.answer(claim, 'CONFLICT', 'cancelled')
    } else {
      this.budget -= claim.names.length / 4
      this.clearNames(claim.names)
    }
  }

  /** What a waiter gets in place of a grant. Overridden by the class that has the records of work, as is the next. */
  answerFor(_claim: Pick<TwinClaim, 'names' | 'options'>): string | undefined {
    return undefined
  }

  dropExcused(_key: string): void {}

  grantOf({ id, token, permitNumbers }: TwinClaim): string {
    return `granted ${id} token ${token} permit numbers ${permitNumbers.join()}`
  }

  /** Sixteen names cost as much as one that is granted. */
  recheckSome(): void {
    if (this.recheckedUpTo === undefined || this.budget <= 0) return
    const all = [...this.claims.flatMap(({ names }) => names), ...this.nameAttributes.map(({ name }) => name)]
    for (const name of [...new Set(all)].sort()) {
      if (name <= this.recheckedUpTo) continue
      if (this.budget <= 0) return
      this.budget -= 1 / 16
      this.stir([name])
      this.recheckedUpTo = name
    }
    this.recheckedUpTo = undefined
  }

  isOver(claim: TwinClaim, at = this.at): boolean {
    return claim.deadline <= at || this.hasEnded(claim, at)
  }

  /** Overridden by the class that has sessions. */
  hasEnded(_claim: TwinClaim, _at = this.at): boolean {
    return false
  }

  /** The claims that count: from level 2 on, not those that have ended. */
  live(claims: readonly TwinClaim[]): TwinClaim[] {
    return claims.filter((claim) => this.level < 2 || !this.hasEnded(claim))
  }

  /** Overridden by the class that has the backlog, as is the next. */
  clearNames(_names: readonly string[]): void {}

  expire(claim: TwinClaim): void {
    this.giveUp(claim)
  }

  /** Overridden by the class that has the access policy. */
  isDenied(_claim: TwinClaim): boolean {
    return false
  }

  giveUp(claim: TwinClaim): void {
    this.spendOn(claim)
    this.answer(claim, 'TIMEOUT', 'timeout')
  }

  enter(session: number, { names, mode, data, options, waitMs, work }: Acquire): TwinClaim {
    const rank = options?.steal ? Infinity : options.upgradeToken > 0 ? FIRST : options.priority
    const claim: TwinClaim = {
      id: ++this.ids,
      session,
      names,
      kind: mode.kind,
      permits: mode.kind === 'permits' ? mode.permits : 0,
      of: mode.kind === 'permits' ? this.capacityOf(names[0]!, mode.capacity) : 0,
      options,
      data,
      rank,
      holds: 1,
      permitNumbers: [],
      token: undefined,
      since: this.at,
      deadline: waitMs === undefined ? Infinity : this.at + waitMs,
      isLost: false,
    }
    if (work !== undefined)
      claim.work =
        64 + work.description.length <= this.resultRoom(this.principalOf(claim.session))
          ? work
          : { ...work, description: '' }
    this.claims.push(claim)
    return claim
  }

  hold(claim: TwinClaim): void {
    for (const name of claim.names) {
      const taken = this.holders(name).flatMap(({ permitNumbers }) => permitNumbers)
      for (let permitNumber = 0; claim.permitNumbers.length < claim.permits; permitNumber++)
        if (!taken.includes(permitNumber)) claim.permitNumbers.push(permitNumber)
    }
    this.tokens = 1 + (this.level >= 3 ? this.revision : this.tokens)
    claim.token = this.tokens
    claim.since = this.at
    claim.deadline = Infinity
    this.stir(claim.names)
  }

  granted(claim: TwinClaim, waitedMs: number): void {
    this.change('granted', claim, '', waitedMs)
    if (claim.options.upgradeToken === 0) return
    this.saw('upgraded')
    const base = this.claims.find(({ token }) => token === claim.options.upgradeToken)!
    this.spendOn(base)
    this.leave(base, 'upgraded')
  }

  leave(claim: TwinClaim, reason: string, cooldownMs = 0): void {
    if (isHeld(claim)) {
      const upgrade = this.claims.find(({ token, options }) => !token && options.upgradeToken === claim.token)
      if (upgrade !== undefined) this.endUpgrade(upgrade)
    }
    this.drop(claim)
    this.stir(claim.names)
    this.change('left', claim, reason, this.at - claim.since)
    if (!isHeld(claim) || reason === 'cancelled') return
    const { minHoldMs, lockDelayMs } = claim.options
    const isLost = reason === 'expired' || reason === 'forced'
    const held = minHoldMs > 0 ? claim.since + minHoldMs : 0
    const lost = isLost && lockDelayMs > 0 ? this.at + lockDelayMs : 0
    for (const name of claim.names)
      if (this.startCooldown(name, Math.max(held, lost), claim))
        this.saw(held > lost ? 'minimum hold' : 'lock delay')
    for (const name of claim.names)
      if (this.startCooldown(name, this.at + cooldownMs, claim)) this.saw('cooldown')
    if (!claim.hasBegun) return
    this.saw(`unknown after it was ${reason}`)
    const from = Math.max(this.at, this.found(claim.names[0]!, 'cooldown')?.until ?? 0)
    this.keepRecord(claim, '(unknown)', from + claim.work!.ttlMs)
  }

  endUpgrade(upgrade: TwinClaim): void {
    if (this.isOver(upgrade)) return this.giveUp(upgrade)
    this.spendOn(upgrade)
    this.answer(upgrade, 'NOT_HELD', 'cancelled')
  }

  /** Without a trace. */
  drop(claim: TwinClaim): void {
    this.claims = this.claims.filter((each) => each !== claim)
  }

  answer(claim: TwinClaim, outcome: string, reason: string): void {
    this.decide(claim, outcome)
    this.leave(claim, reason)
  }

  /** Overridden by the class that stores replies. */
  decide(claim: TwinClaim, outcome: string): void {
    this.events.push(`claim ${claim.id}: ${outcome}`)
  }

  startCooldown(name: string, until: number, claim?: TwinClaim): boolean {
    const known = this.found(name, 'cooldown')
    if (until <= this.at || (known !== undefined && known.until >= until)) return false
    this.keep({
      ...NOTHING,
      kind: 'cooldown',
      name,
      until,
      user: claim && this.principalOf(claim.session).name,
    })
    return true
  }

  keep(what: Omit<TwinAttribute, 'id'>): void {
    this.nameAttributes = this.nameAttributes.filter(
      ({ name, kind }) => name !== what.name || kind !== what.kind,
    )
    this.nameAttributes.push({ ...what, id: ++this.ids })
  }

  /** Overridden by the class that has sessions. */
  principalOf(_session: number): Principal {
    return { name: '', roles: [] }
  }

  /** Overridden by the class that has the records of work. */
  resultRoom(_user: Principal): number {
    return Infinity
  }

  /** What is stored in the place of a reservation. */
  fitted(result: string, user: Principal): string {
    const fits = result.length <= 64 + Math.max(0, this.resultRoom(user))
    if (!fits) this.saw('marker for a result')
    return fits ? result : '(done)'
  }

  keepResult(claim: TwinClaim, result: string, ttlMs: number): void {
    claim.hasBegun = false
    this.keepRecord(claim, this.fitted(result, this.principalOf(claim.session)), this.at + ttlMs)
  }

  keepRecord({ session, names, token, options, work }: TwinClaim, data: string, until: number): void {
    const { fingerprint } = options
    this.store({
      name: names[0]!,
      until,
      token: token!,
      fingerprint,
      data,
      run: work?.run,
      description: work?.description,
      user: this.principalOf(session).name,
    })
  }

  store(record: Omit<TwinAttribute, 'id' | 'kind' | 'note'>): void {
    const description = record.data === '(unknown)' ? record.description : ''
    this.keep({ ...record, kind: 'storedResult', note: '', description })
    this.stir([record.name])
  }

  end(attribute: TwinAttribute): void {
    this.nameAttributes = this.nameAttributes.filter((each) => each !== attribute)
    this.stir([attribute.name])
  }

  change(kind: string, claim: TwinClaim, reason = '', tookMs = 0): void {
    for (const name of claim.names) {
      const { id, session, token = 0, kind: mode, data } = claim
      this.changes.push(
        `${++this.revision} ${kind} ${name}: ${id} of ${session}, token ${token}, ${mode} '${data}' ${reason} ${tookMs}`,
      )
    }
  }
}

export const NOTHING = { note: '', token: 0, fingerprint: undefined, data: '' } as const

export function isHeld(claim: TwinClaim): boolean {
  return claim.token !== undefined
}
