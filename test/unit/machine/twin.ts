/**
 * The naive model of the machine: arrays and linear scans, no queues, no deadlines, no counts. Every rule is restated
 * from what `command.ts` and the protocol say, and from nothing else.
 */
import type {
  Acquire,
  Cancel,
  Command,
  EntryCommands,
  OpenSession,
  RegisterDisk,
  Release,
} from '../../../src/machine/commands/command.js'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import { isAllowed, verbsFor } from './twin-access.js'
import { waitsForItself } from './twin-deadlock.js'
import { FIRST, isHeld, type TwinClaim } from './twin-names.js'
import { brokenPromise, wouldHold } from './twin-promises.js'
import { TwinSchedules } from './twin-schedules.js'
import type { Spoken, TwinAnswer } from './twin-sessions.js'

export interface TwinApplied {
  replies: string[]
  events: string[]
  changes: string[]
}

export class Twin extends TwinSchedules {
  members: { id: number; peer: string; client: string }[] = []
  disks: { node: number; disk: number }[] = []
  foundingId = 0

  apply({ at, term = 0, commands }: EntryCommands): TwinApplied {
    this.at = at
    this.term = term
    this.events = []
    this.changes = []
    this.begin()
    const replies = commands.map((command) => this.perform(command))
    return { replies, events: this.events, changes: this.changes }
  }

  membersById(): { id: number; peer: string; client: string }[] {
    return this.members.sort((a, b) => a.id - b.id)
  }

  disksByNode(): { node: number; disk: number }[] {
    return this.disks.sort((a, b) => a.node - b.node)
  }

  /** One command, after all that is due by now. */
  perform(command: Command): string {
    // What no node can read is refused before any work.
    return command.op === 'unknown' ? 'UNSUPPORTED' : this.withBudget(() => this.obey(command))
  }

  /** Overridden by the simulation. */
  broken(promise: string, facts: Record<string, unknown>): void {
    throw new Error(`${promise}: ${JSON.stringify(facts)}`)
  }

  obey(command: Exclude<Command, { op: 'unknown' }>): string {
    switch (command.op) {
      case 'openSession':
        return this.open(command)
      case 'openAdapter':
      case 'openOperator':
        return this.openReserved(command)
      case 'revokeCertificates':
        return this.revoke(command)
      case 'setDeadlines':
        return this.setDeadlines(command)
      case 'keepAliveSessions':
        return this.keepAliveSessions(command)
      case 'setMemberAddresses':
        this.members = this.members.filter(({ id }) => id !== command.node)
        this.members.push({ id: command.node, peer: command.peer, client: command.client })
        return 'accepted'
      case 'forgetMember':
        this.members = this.members.filter(({ id }) => id !== command.node)
        this.disks = this.disks.filter(({ node }) => node !== command.node)
        return 'accepted'
      case 'raiseFeatureLevel':
        if (command.level > this.level && this.hasWorkLeft()) this.saw('level rose with work left')
        if (this.level < 9 && command.level >= 9) this.retireOldHosts()
        this.level = Math.max(this.level, command.level)
        return 'accepted'
      case 'registerDisk':
        return this.identify(command)
      case 'foundCluster':
        this.foundingId ||= command.foundingId
        return 'accepted'
      case 'endSession': {
        if (!isAllowed(this.policy, command.by, 'admin', '')) return 'PERMISSION_DENIED'
        const open = this.sessions.filter((each) => each.id === command.id && !this.isPast(each))
        for (const session of open) {
          this.endSession(session, 'expired')
          this.removeSession(session)
        }
        return `done ${open.length}`
      }
      case 'setResultQuota':
        if (this.level < 2) return 'UNSUPPORTED'
        if (!isAllowed(this.policy, command.by, 'admin', '')) return 'PERMISSION_DENIED'
        this.resultQuota = command.quotaBytes
        return 'accepted'
      case 'forgetResults':
        return this.forget(command)
      case 'advanceSchedules':
        return this.advanceSchedules(command)
      case 'setAccessPolicy':
        return this.setPolicy(command)
      default:
        return this.hear(command)
    }
  }

  open({ key, ttlMs, principal }: OpenSession): string {
    let session = this.sessions.find(
      (each) => each.use === 'client' && each.key === key && !this.isPast(each),
    )
    if (session !== undefined) {
      if (session.principal.name !== principal.name) return 'SESSION_FOREIGN'
      const all = this.claims.filter((each) => each.session === session!.id).sort((a, b) => a.id - b.id)
      const waiting = all.slice(0, 100).filter(({ token, offer }) => token === undefined && !offer)
      const hasRoom = this.budget > 0 && (this.level < 2 || this.fullGroups.length === 0)
      if (this.policy.isEnabled && hasRoom) for (const claim of waiting) this.addHead(claim)
      this.renew(session)
    } else {
      if (this.hasNoRole(principal)) return 'PERMISSION_DENIED'
      session = this.addSession({ use: 'client', key, ttlMs, principal })
    }
    session.principal = principal
    return `opened ${session.id} ${session.ttlMs}`
  }

  identify({ node, disk }: RegisterDisk): string {
    const known = this.disks.find((each) => each.node === node)
    if (known === undefined) this.disks.push({ node, disk })
    return known === undefined || known.disk === disk ? 'accepted' : 'INVALID'
  }

  hear(command: Extract<Command, { session: number }>): string {
    const session = this.sessions.find(({ id, use }) => id === command.session && use !== 'key')
    if (session === undefined)
      return command.session <= this.sessionIds ? 'SESSION_EXPIRED' : 'SESSION_UNKNOWN'
    if (session.key !== command.key) return 'SESSION_FOREIGN'
    if (this.isPast(session)) return 'SESSION_EXPIRED'
    if (command.op === 'keepAlive') {
      if (!this.mayRenew(session)) return 'SESSION_EXPIRED'
      this.renew(session)
      return `renewed ${session.ttlMs}`
    }
    if (command.op === 'closeSession') {
      this.endSession(session, 'closed')
      this.removeSession(session)
      return 'closed'
    }
    if (session.use === 'operator')
      return 'name' in command && command.op !== 'finish' && command.slot === 0
        ? this.request(command)
        : 'INVALID'
    const isOfClient = !['swap', 'grantLease', 'unknownRequest'].includes(command.op)
    return isOfClient && session.use !== 'client' ? 'SESSION_FOREIGN' : this.request(command)
  }

  request(command: Spoken): string {
    const known = this.answers.find(
      ({ session, slot }) => session === command.session && slot === command.slot,
    )
    if (command.op === 'cancel') return this.cancel(command, known)
    const payload = payloadOf(command)
    if (known?.seq === command.seq) {
      const isOther = [known.payload, payload].every(Boolean) && known.payload !== payload
      this.saw(isOther ? 'another request' : 'repeated')
      return isOther ? 'INVALID' : this.again(command, known.answer)
    }
    if (known !== undefined && command.seq < known.seq) return 'STALE_REQUEST'
    if (known !== undefined && this.isBusy(known, command)) return 'INVALID'
    const answer = this.answerNew(command)
    if (answer === 'BUSY' && this.sessionWith(command.session).use !== 'adapter') return answer
    // Claims are numbered, and the answer that speaks of one says its number.
    const [, number] = /^(?:granted|queued|askAgain|began) (\d+)/.exec(answer) ?? []
    this.remember(command, answer, number === undefined ? undefined : Number(number), payload)
    return answer
  }

  answerNew(command: Exclude<Spoken, Cancel>): string {
    const ended = this.claims.flatMap((claim) =>
      isHeld(claim) && this.hasEnded(claim) ? [claim.token!] : [],
    )
    const token =
      command.op === 'acquire' ? command.options.upgradeToken : 'token' in command ? command.token : 0
    const awaited = this.nameAttributes.filter((each) => this.isAwaited(each))
    this.removeIfEnded(this.claims.find((claim) => claim.token === token))
    const answer = this.mayAsk(command) ? this.answerTo(command) : 'PERMISSION_DENIED'
    if (this.level < 2) return answer
    // A run, and work on the name of a schedule, may be refused although the name is free.
    const isOffer = command.op === 'acquire' && command.offer !== undefined
    const isOfSchedule =
      isOffer || (command.op === 'acquire' && command.work && this.isSchedule(command.names[0]!))
    const promise = isOfSchedule ? undefined : brokenPromise(command, answer, { ended, awaited }, this)
    if (promise !== undefined) this.broken(promise, { command, answer })
    return answer === 'LIMIT' && this.isBehind() ? 'BUSY' : answer
  }

  mayAsk(command: Spoken): boolean {
    const { principal } = this.sessions.find(({ id }) => id === command.session)!
    return verbsFor(command).every((verb) =>
      this.namesIn(command).every((name) => isAllowed(this.policy, principal, verb, name)),
    )
  }

  /** A token of another session says nothing. */
  namesIn(command: Spoken): readonly string[] {
    if ('names' in command) return command.names
    if ('name' in command) return [command.name]
    const token = 'token' in command ? command.token : 0
    return this.claims.find((each) => each.token === token && each.session === command.session)?.names ?? []
  }

  /** Whether the slot waits, or waited when this was refused before. */
  isBusy(known: TwinAnswer, { seq }: Spoken): boolean {
    const waits = known.answer.startsWith('queued')
    if (!waits && seq <= known.refused) this.saw('refused as before')
    if (waits) known.refused = Math.max(known.refused, seq)
    return waits || seq <= known.refused
  }

  /** What was found may be gone by now. It is looked for again, and never done again. */
  again(command: Spoken, answer: string): string {
    if (!answer.startsWith('storedResult')) return answer
    if (!this.mayAsk(command)) return 'PERMISSION_DENIED'
    const result = command.op === 'acquire' ? this.result(command) : undefined
    if (result === undefined) this.saw('found no more')
    return result ?? 'STALE_REQUEST'
  }

  answerTo(command: Exclude<Spoken, Cancel>): string {
    if (this.level < 4 && (command.op === 'acquireAny' || command.op === 'resize')) return 'UNSUPPORTED'
    if (command.op === 'finish' || command.op === 'settle') return this.recordOutcome(command)
    if (command.op === 'runSchedule' || command.op === 'forgetSchedule') return this.operate(command)
    if ('name' in command) {
      this.clearNames([command.name])
      this.grantOwn()
    }
    switch (command.op) {
      case 'acquire':
        return command.offer ? this.offer(command, command.offer) : this.acquire(command)
      case 'acquireAny':
        return this.acquireAny(command)
      case 'resize':
        return this.resize(command)
      case 'release':
        return this.release(command)
      case 'update':
        return this.onHeld(command, (claim) => {
          claim.data = command.data
          this.change('updated', claim)
          return 'done 1'
        })
      case 'downgrade':
        return this.onHeld(command, (claim) => {
          if (claim.kind !== 'exclusive' || claim.options.fingerprint !== undefined) return 'INVALID'
          claim.kind = 'shared'
          this.stir(claim.names)
          this.change('updated', claim)
          return 'done 1'
        })
      case 'forceRelease':
        return this.forceRelease(command)
      case 'requestRelease':
        return this.requestRelease(command)
      case 'suspend':
        return this.suspend(command)
      case 'resume':
        return this.resume(command)
      case 'swap':
      case 'grantLease':
        return this.adapterRequest(command)
      case 'unknownRequest':
        return 'UNSUPPORTED'
    }
  }

  onHeld({ session, token }: { session: number; token: number }, then: (claim: TwinClaim) => string): string {
    const claim = this.claims.find((each) => each.token === token && each.session === session)
    return claim === undefined ? 'NOT_HELD' : then(claim)
  }

  acquire(command: Acquire): string {
    const { names, mode, session } = command
    const membersOf = (name: string): TwinClaim[] =>
      this.claims.filter((claim) => claim.kind === 'member' && claim.names.includes(name))
    if (this.level < 2) this.clearAtLevel1(names)
    else if (mode.kind !== 'member') this.clearNames(names)
    else if (!names.every((name) => this.clear(() => membersOf(name)))) return 'BUSY'
    this.grantOwn()
    const answer = this.answerByRecord(command) ?? this.answerAtOnce(command)
    if (answer === undefined) return this.stand(this.enter(session, command), command.waitMs)
    if (this.level < 2 || (answer !== 'CONFLICT' && answer !== 'DEADLOCK')) return answer
    return names.some((name) => this.hasLeftoverFirst(name)) ? 'BUSY' : answer
  }

  answerAtOnce(command: Acquire): string | undefined {
    const { names, mode, options } = command
    const inEarnest = this.claims.filter(({ kind }) => kind !== 'member')
    const met = inEarnest.filter((claim) => claim.names.some((name) => names.includes(name)))
    const capacity = mode.kind === 'permits' ? this.capacityOf(names[0]!, mode.capacity) : 0
    if (mode.kind === 'permits' && mode.permits > capacity) return 'CONFLICT'
    const use = useOf(capacity, options.fingerprint)
    const isOtherUse =
      options.fingerprint === undefined
        ? met.some((claim) => useOf(claim.of, claim.options.fingerprint) !== use)
        : met.length > 0 &&
          !this.isSameWork(this.firstClaim(names[0]!)!.options.fingerprint, options.fingerprint)
    if (mode.kind !== 'member' && isOtherUse) return 'CONFLICT'
    const result = this.result(command)
    if (result !== undefined) return result
    if (options.fingerprint !== undefined && this.resultRoom(this.principalOf(command.session)) < 64) {
      this.saw('no room for a result')
      return 'LIMIT'
    }
    const refusal = options.upgradeToken > 0 ? this.checkUpgrade(command, options.upgradeToken) : undefined
    if (refusal !== undefined) return refusal
    const mine = options.reentrant ? this.heldAlready(command, options.owner) : undefined
    if (mine !== undefined) {
      mine.holds++
      this.saw('reentrant')
      return this.grantOf(mine)
    }
    if (options.steal) {
      if (names.some((name) => this.found(name, 'suspension') !== undefined)) return 'CONFLICT'
      const mayBeLate = this.level >= 2 && (this.evictions.length > 0 || this.hasHeads)
      if (mayBeLate && names.some((name) => this.isStealFirst(name))) return 'BUSY'
      if (!this.mayEvict(names)) return 'LIMIT'
      this.rob(command)
    }
    return undefined
  }

  stand(claim: TwinClaim, waitMs: number | undefined): string {
    const isFree = this.mayHold(claim)
    const isExtended = waitMs === 0 && !isFree && this.level >= 2 && wouldHold(claim, this.at, this)
    if (isExtended) {
      this.saw('tried, and waits for the backlog')
      claim.deadline = this.at + LIMITS.waitExtensionMs
    }
    const isRefused = waitMs === 0 && !isFree && !isExtended
    // A steal has taken the names by now. A claim that is free, with nobody behind it, blocks nobody.
    const isHarmless =
      claim.options.steal || (isFree && claim.names.every((name) => this.isLast(claim, name)))
    const isDeadlock = !isRefused && !isHarmless && waitsForItself(claim, isFree, this)
    if (isRefused || isDeadlock) {
      this.drop(claim)
      this.stir(claim.names)
      if (isDeadlock && this.level < 5 && this.claims.length > 20)
        this.saw('deadlock in a crowd below level 5')
      if (isDeadlock) this.saw(`deadlock of ${isFree ? 'one that is free' : claim.kind}`)
      return isDeadlock ? 'DEADLOCK' : 'TIMEOUT'
    }
    if (isFree) {
      claim.hasBegun = claim.work?.repeatable === false
      this.hold(claim)
      this.granted(claim, 0)
      return this.grantOf(claim)
    }
    this.noteWait(claim)
    this.change('queued', claim)
    return `queued ${claim.id}`
  }

  isLast(claim: TwinClaim, name: string): boolean {
    return this.waiters(name).at(-1) === claim
  }

  /** Why it waits, for the tally. */
  noteWait(claim: TwinClaim): void {
    const { kind, names, permits, of, options } = claim
    const [name] = names
    const line = this.waiters(name!)
    if (line.indexOf(claim) < line.length - 1) this.saw('stood before others by priority')
    if (this.found(name!, 'cooldown')) this.saw('waits for a cooldown')
    if (this.found(name!, 'suspension')) this.saw('waits for a suspension')
    if (options.upgradeToken > 0) this.saw('waits to upgrade')
    const taken = this.holders(name!).reduce((sum, holder) => sum + holder.permits, 0)
    if (kind === 'permits' && taken + permits <= of && line[0] !== claim) this.saw('fits, behind a greater')
    if (kind === 'shared' && this.holders(name!).some((holder) => holder.kind === 'shared'))
      this.saw('reader behind a writer')
  }

  checkUpgrade({ session, names }: Acquire, token: number): string | undefined {
    const base = this.claims.find((claim) => claim.token === token && claim.session === session)
    if (base?.kind !== 'shared' || base.holds > 1) return 'INVALID'
    if ([...base.names].sort().join() !== [...names].sort().join()) return 'INVALID'
    const isBehind = names.some((name) => this.waiters(name).some(({ rank }) => rank >= FIRST))
    if (isBehind) this.saw('upgrade behind another')
    return isBehind ? 'DEADLOCK' : undefined
  }

  heldAlready({ session, names, mode }: Acquire, owner: string): TwinClaim | undefined {
    return this.live(this.holders(names[0]!)).find(
      (claim) =>
        claim.session === session &&
        claim.options.owner === owner &&
        (claim.kind === mode.kind || claim.kind === 'exclusive') &&
        names.every((name) => claim.names.includes(name)) &&
        !this.claims.some(
          ({ token, options }) => token === undefined && options.upgradeToken === claim.token,
        ),
    )
  }

  release(command: Release): string {
    return this.onHeld(command, (claim) => {
      if (claim.holds > 1) {
        claim.holds--
        return 'released'
      }
      const { successor, cooldownMs, result } = command
      if (result !== undefined && claim.options.fingerprint === undefined) return 'INVALID'
      if (cooldownMs > 0 && claim.kind === 'member') return 'INVALID'
      if (successor > 0 && !this.promote(successor, claim)) return 'INVALID'
      if (result !== undefined)
        this.keepResult(claim, this.unlessDropped(result.result, command.dropsResult), result.resultTtlMs)
      this.leave(claim, 'released', cooldownMs)
      return 'released'
    })
  }

  promote(id: number, { names, kind }: TwinClaim): boolean {
    const successor = this.claims.find((claim) => claim.id === id)
    if (successor === undefined || isHeld(successor) || kind !== 'exclusive' || this.isOver(successor))
      return false
    if (successor.keyed !== undefined) return false
    if (!successor.names.every((name) => names.includes(name))) return false
    const others = successor.names.flatMap((name) => this.waiters(name))
    this.saw(
      others.every((other) => other === successor || other.rank < FIRST)
        ? 'successor'
        : 'successor before a successor',
    )
    successor.rank = Math.max(FIRST, ...others.map(({ rank }) => (rank === Infinity ? 0 : rank + 1)))
    if (others.some(({ options }) => options.steal)) this.saw('successor behind a thief')
    return true
  }

  cancel(command: Cancel, known: TwinAnswer | undefined): string {
    if (known === undefined || command.seq > known.seq) {
      if (known !== undefined && this.isBusy(known, command)) return 'INVALID'
      this.remember(command, 'CANCELLED', undefined, undefined)
      return 'cancelled'
    }
    if (command.seq < known.seq || !/^(queued|granted|storedResult|askAgain|began)/.test(known.answer))
      return 'cancelled'
    if (known.answer.startsWith('grantedAny')) this.cancelAny(known.answer)
    this.removeIfEnded(this.claims.find(({ id }) => id === known.claim))
    const claim = this.claims.find(({ id }) => id === known.claim)
    known.answer = 'CANCELLED'
    known.claim = undefined
    if (claim === undefined) return 'cancelled'
    this.saw(isHeld(claim) ? 'cancelled what was granted' : 'cancelled what waited')
    if (!isHeld(claim)) this.answer(claim, 'CANCELLED', 'cancelled')
    else if (claim.holds > 1) claim.holds--
    else this.leave(claim, 'cancelled')
    return 'cancelled'
  }

  remember(command: Spoken, answer: string, claim: number | undefined, payload: string | undefined): void {
    const { session, slot, seq } = command
    this.answers = this.answers.filter((each) => each.session !== session || each.slot !== slot)
    this.answers.push({ session, slot, seq, answer, claim, payload, refused: 0, command })
  }
}

/** All of a request but its numbers, and what a node adds; undefined of one that nobody understands. */
function payloadOf({ session, key, slot, seq, ...asked }: Spoken): string | undefined {
  return asked.op === 'unknownRequest'
    ? undefined
    : JSON.stringify({ ...asked, dropsResult: undefined }, inOrder)
}

/** What is the same, written in another order, is written alike. */
function inOrder(_: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
}

/** A name is a lock, a semaphore of one capacity, or a key of one work. */
function useOf(capacity: number, fingerprint: string | undefined): string {
  return capacity > 0 ? `of ${capacity}` : fingerprint === undefined ? 'lock' : `once ${fingerprint}`
}
