/** The part of the naive model that knows in which entry, and in which order, the work is done that no command asks for. */
import { LIMITS } from '../../../src/machine/commands/limits.js'
import { isHeld, type TwinAttribute, type TwinClaim } from './twin-names.js'
import { wouldHold } from './twin-promises.js'
import { type TwinSession, TwinSessions } from './twin-sessions.js'

export class TwinBacklog extends TwinSessions {
  /** How far below zero the budget may go for the first leftover of a list. */
  overdraft = 0

  /** The time of the entry before; from its first command on, that of this entry. */
  previousAt = 0

  /** What comes before the commands of an entry. */
  begin(): void {
    const byEnd = (a: TwinSession, b: TwinSession): number => a.deadline - b.deadline || a.id - b.id
    const removeOldest = (): void => this.removeSessions(() => this.ended().sort(byEnd))
    if (this.level < 2) {
      this.share([() => this.expireSessions(), () => this.endDeadlines(), removeOldest])
      this.budget = this.workMax
      this.continueAtLevel1()
      this.budget = this.workMax
    } else {
      this.beginOwn()
      this.share([() => this.expireSessions(), () => this.endDeadlines()])
      this.share([
        () => this.grantOwn(),
        () => {
          this.leaveOwn()
          this.grantLeft()
          this.beginOwn()
        },
        () => this.removeSessions(() => this.smallestFirst()),
        () => this.takeTurns(),
        removeOldest,
      ])
      this.leaveOwn()
      this.budget = 2 * this.workMax
    }
    this.overdraft = this.workMax
    this.previousAt = this.at
    if (this.hasWorkLeft()) this.saw(`left to the next entry at level ${this.level}`)
  }

  /** One command, with what follows from it. */
  withBudget(obey: () => string): string {
    const later = this.level < 2 ? 0 : this.keepHalf()
    if (this.level >= 2) this.beginOwn()
    const reply = obey()
    this.budget++
    if (this.level < 2) this.continueAtLevel1()
    else if (this.recheckedUpTo === '') this.recheckSome()
    this.grantOwn()
    this.leaveOwn()
    this.budget += later
    return reply
  }

  hasWorkLeft(): boolean {
    return this.hasHeads || this.isBehind()
  }

  isBehind(): boolean {
    return this.ended().length + this.evictions.length + this.due().length > 0
  }

  ended(): TwinSession[] {
    return this.sessions.filter(({ ended }) => ended !== '')
  }

  smallestFirst(): TwinSession[] {
    const sizeOf = ({ id }: TwinSession): number => this.claims.filter(({ session }) => session === id).length
    const withClaims = this.ended().filter((session) => sizeOf(session) > 0)
    return withClaims.sort((a, b) => sizeOf(a) - sizeOf(b) || a.id - b.id)
  }

  share(parts: readonly (() => void)[]): void {
    let spent = 0
    for (const part of parts) {
      const share = Math.max(this.workMax - spent, Math.ceil(this.workMax / 4))
      this.budget = share
      this.overdraft = share
      part()
      spent += share - this.budget
    }
  }

  keepHalf(): number {
    const half = Math.max(0, Math.floor(this.budget / 2))
    this.budget -= half
    return half
  }

  // ---- grants

  beginOwn(): void {
    this.own = { stirred: new Set(), round: [] }
  }

  nextOwn(): TwinClaim | undefined {
    const { own } = this
    while (own !== undefined && own.round.length + own.stirred.size > 0) {
      if (own.round.length === 0) {
        own.round = [...own.stirred].sort((a, b) => a.id - b.id)
        own.stirred.clear()
      }
      const claim = own.round.shift()!
      if (this.waits(claim)) return claim
    }
    return undefined
  }

  grantOwn(): void {
    while (this.budget > 0) {
      const claim = this.nextOwn()
      if (claim === undefined) return
      this.examine(claim)
    }
  }

  leaveOwn(): void {
    const left: TwinClaim[] = []
    for (let claim = this.nextOwn(); claim !== undefined; claim = this.nextOwn()) left.push(claim)
    this.own = undefined
    for (const claim of left) this.addHead(claim)
  }

  grantLeft(): void {
    this.grantAll()
    this.recheckSome()
    this.grantAll()
  }

  // ---- what is due

  expireSessions(): void {
    const next = () => this.due().find(({ kind }) => kind === 'session')
    for (let first = next(); first !== undefined && this.budget > 0; first = next()) {
      const session = this.sessions.find(({ id }) => id === first.id)!
      this.saw('session is over')
      this.budget--
      this.endSession(session, 'expired')
      if (this.level < 2) this.removeSession(session)
    }
  }

  endDeadlines(): void {
    const next = () => this.due().find(({ kind }) => kind !== 'session')
    for (let first = next(); first !== undefined && this.budget > 0; first = next()) {
      const { kind, id } = first
      this.saw(`${kind} is over`)
      const attribute = this.nameAttributes.find((each) => each.id === id)
      if (attribute === undefined) this.expire(this.claims.find((claim) => claim.id === id)!)
      else if (this.isAwaited(attribute) && this.answerFor(this.waiters(attribute.name)[0]!))
        this.examine(this.waiters(attribute.name)[0]!)
      else this.expireAttribute(attribute)
    }
  }

  isAwaited({ kind, name }: TwinAttribute): boolean {
    return this.level >= 2 && kind === 'storedResult' && this.waiters(name).length > 0
  }

  expireAttribute(attribute: TwinAttribute): void {
    this.budget--
    this.end(attribute)
  }

  override expire(claim: TwinClaim): void {
    const isExpiring = this.due().some(({ kind }) => kind === 'session')
    const mayHaveLeftovers = isExpiring || this.evictions.length + this.smallestFirst().length > 0
    const mayExtend = this.level >= 2 && (claim.deadline > this.previousAt || mayHaveLeftovers)
    if (!mayExtend || this.hasEnded(claim) || !wouldHold(claim, claim.deadline - 1, this))
      return this.giveUp(claim)
    this.saw('wait limit extended')
    this.budget -= claim.names.length / 4
    claim.deadline = this.at + LIMITS.waitExtensionMs
    this.addHead(claim)
  }

  // ---- leftovers

  removeSessions(inOrder: () => TwinSession[]): void {
    for (let [first] = inOrder(); first !== undefined && this.budget > 0; [first] = inOrder())
      this.removeSession(first)
  }

  removeSession(session: TwinSession): void {
    while (this.budget > 0 && this.sessions.includes(session)) {
      const forGrants = this.level < 2 ? 0 : this.keepHalf()
      this.removeSome(session)
      this.budget += forGrants
      this.grantOwn()
    }
  }

  /** A claim at a time, then the answers, eight of which cost as much as a name. */
  removeSome(session: TwinSession): void {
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

  takeTurns(): void {
    while (this.evictions.length > 0 && this.budget > 0) {
      const eviction = this.evictions[0]!
      const later = this.keepHalf()
      const isDone = this.isEvicted(eviction)
      if (isDone && this.isStealFirst(eviction.name)) this.endCooldown(eviction)
      this.budget += later - 1
      this.evictions.shift()
      if (!isDone) this.evictions.push(eviction)
      this.grantOwn()
    }
  }

  hasLeftoverFirst(name: string): boolean {
    return [this.holders(name)[0], this.waiters(name)[0]].some((claim) => claim && this.isOver(claim))
  }

  isStealFirst(name: string): boolean {
    return this.waiters(name)[0]?.options.steal === true
  }

  removeIfEnded(claim: TwinClaim | undefined): void {
    if (this.level < 2 || claim === undefined || !this.hasEnded(claim)) return
    this.saw(isHeld(claim) ? 'a request met its leftover' : 'a request met its ended wait')
    this.giveUp(claim)
  }

  override clearNames(names: readonly string[]): void {
    if (this.level < 2) return
    for (const name of names) {
      this.clear(() => this.waiters(name).slice(0, 1))
      this.clear(() => this.holders(name))
      for (const kind of ['cooldown', 'suspension', 'storedResult'] as const) {
        const attribute = this.found(name, kind)
        if (attribute !== undefined && attribute.until <= this.at && !this.isAwaited(attribute))
          this.expireAttribute(attribute)
      }
    }
  }

  /** The first leaves unless very much was done already, the others while there is budget. False if some remain. */
  clear(claims: () => TwinClaim[]): boolean {
    for (let least = -this.overdraft; ; least = 0) {
      const leftover = claims().find((claim) => this.isOver(claim))
      if (leftover === undefined) return true
      if (this.budget <= least) return false
      this.saw('cleared by who asked')
      this.expire(leftover)
    }
  }

  // ---- level 1

  continueAtLevel1(): void {
    while (this.evictions.length > 0 && this.budget > 0)
      if (this.isEvicted(this.evictions[0]!)) {
        this.endCooldown(this.evictions.shift()!)
        this.budget--
      }
    this.grantLeft()
  }

  clearAtLevel1(names: readonly string[]): void {
    for (const name of names)
      for (const line of [() => this.waiters(name), () => this.holders(name)])
        this.clear(() => line().filter((claim, k) => k === 0 && this.hasEnded(claim)))
    this.grantAll()
  }
}
