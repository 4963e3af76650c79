import { isDeepStrictEqual } from 'node:util'
import type { LogIndex } from '../../../raft/index.js'
import type {
  Acquire,
  AcquireAny,
  EntryCommands,
  KeyStep,
  Policy,
  Swap,
} from '../../../src/machine/commands/command.js'
import type { EntryResult } from '../../../src/machine/machine.js'
import { outcome } from '../../unit/machine/commands.js'
import { Twin } from '../../unit/machine/twin.js'
import { waitsForItself } from '../../unit/machine/twin-deadlock.js'
import { isHeld, type TwinAttribute, type TwinClaim } from '../../unit/machine/twin-names.js'
import type { TwinSession } from '../../unit/machine/twin-sessions.js'
import { appliedInWords } from '../../unit/machine/twin-words.js'

export interface LoggedClaim extends TwinClaim {
  /** Identifies the call that made the claim. */
  readonly label: string
  /** Why the claim has ended; undefined if it has not. */
  end: string | undefined
}

export interface LoggedSession {
  readonly id: number
  readonly ttlMs: number
  /** True time at which its newest renewal was first applied anywhere. */
  renewedAtMs: number
  /** True time from which on it was over. With a small budget, its end is reported later. */
  overAtMs?: number
  end: 'expired' | 'closed' | undefined
}

/** What the checks of deadlines need to know of an entry. */
export interface EntryTimes {
  readonly at: number
  readonly granted: readonly LoggedClaim[]
  readonly sessionsEnded: readonly LoggedSession[]
  /** The deadlines that passed with this entry, by the cluster's clock; for sessions, see `sessionsEnded`. */
  readonly due: readonly number[]
}

/** The state of one name from an entry on. */
interface NameVersion {
  readonly index: LogIndex
  readonly state: string
}

/** A promise that was broken, with the figures. */
type Contradiction = (promise: string, facts: Record<string, unknown>) => void

/**
 * The naive model of the machine, which the tests of the machine use as well. Each entry of the cluster's log is applied to it
 * when the first node has applied it, and must have the same replies, events and changes. It also remembers claims and
 * sessions that are gone, so that what clients see can be compared with the log.
 */
export class LogModel extends Twin {
  newestIndex: LogIndex = 0
  /** The same on every node, by index. */
  readonly applied = new Map<LogIndex, EntryResult>()
  readonly everySession = new Map<number, LoggedSession>()
  readonly byToken = new Map<number, LoggedClaim>()
  readonly byLabel = new Map<string, LoggedClaim>()
  readonly versions = new Map<string, NameVersion[]>()
  /** Says for the label of a swap whether it would be late now. */
  readonly isSwapLate = new Map<string, () => boolean>()
  /** Every access policy, with the index from which on it is in force. */
  readonly #policies = [{ index: 0, policy: this.policy }]
  readonly #contradiction: Contradiction
  readonly #changes = new Map<string, EntryResult['changes'][number][]>()
  /** Labels of calls that have ended without a claim. */
  readonly #ended = new Set<string>()
  /** Labels of swaps that were performed, or that their callers know as not done. */
  readonly #swaps = new Set<string>()
  readonly #notDone = new Set<string>()
  /** The open sessions that adapters have made, with their last deadlines. */
  readonly #deadlines = new Map<TwinSession, number>()
  readonly #expiries = new Map<string, number>()
  #granted: LoggedClaim[] = []
  #nowMs = 0

  constructor(workMax: number | undefined, contradiction: Contradiction) {
    super(workMax)
    this.#contradiction = contradiction
  }

  /** `nowMs`: true time. */
  write(index: LogIndex, nowMs: number, entry: EntryCommands, applied: EntryResult): EntryTimes {
    this.newestIndex = index
    this.applied.set(index, applied)
    this.#granted = []
    this.#nowMs = nowMs
    const before = this.at
    this.at = entry.at
    const passed = this.due().filter(({ at }) => at > before)
    const due = passed.flatMap(({ at, kind }) => (kind === 'session' ? [] : [at]))
    for (const { kind, id } of passed) if (kind === 'session') this.everySession.get(id)!.overAtMs = nowMs
    this.#compare(index, entry, applied)
    this.#checkWaits()
    if (this.policy !== this.#policies.at(-1)!.policy) this.#policies.push({ index, policy: this.policy })
    for (const change of applied.changes) this.#changes.get(change.name)?.push(change)
    for (const [name, versions] of this.versions) this.#addVersion(name, versions)
    this.#renew(entry, applied, nowMs)
    const sessionsEnded = this.#endSessions(applied, nowMs)
    this.#followAdapters(nowMs)
    return { at: entry.at, granted: this.#granted, sessionsEnded, due }
  }

  changesOf(name: string): EntryResult['changes'] {
    return this.#changes.get(name) ?? []
  }

  /** The access policy that was in force at this index, and all later ones. */
  policiesSince(index: LogIndex): Policy[] {
    const isReplacedLater = (_: unknown, k: number): boolean =>
      (this.#policies[k + 1]?.index ?? Infinity) > index
    return this.#policies.filter(isReplacedLater).map(({ policy }) => policy)
  }

  /** The caller knows that it has no claim. */
  callEnded(label: string): void {
    this.#ended.add(label)
  }

  /** A node has replied that the swap has had no effect, and never will. */
  swapNotDone(label: string): void {
    this.#notDone.add(label)
    if (this.#swaps.has(label))
      this.#contradiction('P5 exactly once: a swap was done, and reported as not done', { label })
  }

  override swap(adapter: TwinSession, command: Swap): string {
    const reply = super.swap(adapter, command)
    if (!reply.startsWith('swapped')) return reply
    if (this.#swaps.has(command.label) || this.#notDone.has(command.label))
      this.#contradiction('P5 exactly once: a swap was done twice, or after it was reported as not done', {
        command,
      })
    // A node that has not applied the rise of the level yet logs no deadline.
    if (command.notAfter !== undefined && this.isSwapLate.get(command.label)?.())
      this.#contradiction('P5 exactly once: a swap was done after its deadline', { command })
    this.#swaps.add(command.label)
    return reply
  }

  override addKey(session: TwinSession, step: KeyStep, data: string): TwinClaim {
    this.#follow(step.name)
    return super.addKey(session, step, data)
  }

  override addSession(fields: Parameters<Twin['addSession']>[0]): TwinSession {
    const session = super.addSession(fields)
    if (session.use === 'client') return session
    const { id, ttlMs, deadline } = session
    this.everySession.set(id, { id, ttlMs, renewedAtMs: this.#nowMs, end: undefined })
    this.#deadlines.set(session, deadline)
    return session
  }

  override broken(promise: string, facts: Record<string, unknown>): void {
    this.#contradiction(`P4 work of several entries: ${promise}`, facts)
  }

  override enter(session: number, command: Acquire): LoggedClaim {
    const { label } = command
    return Object.assign(super.enter(session, command), { label, end: undefined })
  }

  override stand(claim: LoggedClaim, waitMs: number | undefined): string {
    const reply = super.stand(claim, waitMs)
    if (/^(granted|queued)/.test(reply)) this.#accepted(claim)
    return reply
  }

  override acquireAny(command: AcquireAny): string {
    const newest = this.ids
    const reply = super.acquireAny(command)
    const [first, ...others] = this.claims.filter(({ id }) => id > newest) as LoggedClaim[]
    if (first !== undefined) this.#accepted(first)
    for (const { names } of others) this.#follow(names[0]!)
    return reply
  }

  override hold(claim: LoggedClaim): void {
    super.hold(claim)
    this.byToken.set(claim.token!, claim)
    this.#granted.push(claim)
    this.saw(`granted ${claim.kind}`)
  }

  override leave(claim: LoggedClaim, reason: string, cooldownMs?: number): void {
    claim.end = reason
    super.leave(claim, reason, cooldownMs)
  }

  override expireAttribute(attribute: TwinAttribute): void {
    if (attribute.kind === 'storedResult')
      this.#expiries.set(attribute.name, this.expiriesOf(attribute.name) + 1)
    super.expireAttribute(attribute)
  }

  /** How often a stored result of this key has expired. */
  expiriesOf(key: string): number {
    return this.#expiries.get(key) ?? 0
  }

  #accepted(claim: LoggedClaim): void {
    const { label, names } = claim
    const earlier = this.byLabel.get(label)
    // A run that was to ask again may have lost its key meanwhile.
    const mayFollow =
      earlier === undefined || earlier.end === 'storedResult' || (earlier.work && earlier.end === 'forced')
    if (this.#ended.has(label) || !mayFollow)
      this.#contradiction('P5 exactly once: one call made two claims, or one after it ended', {
        earlier,
        claim,
      })
    this.byLabel.set(label, claim)
    for (const name of names) this.#follow(name)
  }

  #follow(name: string): void {
    if (this.versions.has(name)) return
    this.versions.set(name, [])
    this.#changes.set(name, [])
  }

  /** Swaps renew and end sessions without a reply or an event that says so. */
  #followAdapters(nowMs: number): void {
    for (const [session, deadline] of this.#deadlines) {
      const logged = this.everySession.get(session.id)!
      if (session.ended !== '' || !this.sessions.includes(session)) {
        logged.end ??= 'closed'
        this.#deadlines.delete(session)
      } else if (session.deadline !== deadline) {
        this.everySession.set(session.id, { ...logged, ttlMs: session.ttlMs, renewedAtMs: nowMs })
        this.#deadlines.set(session, session.deadline)
      }
    }
  }

  #compare(index: LogIndex, entry: EntryCommands, applied: EntryResult): void {
    const expected = this.apply(entry)
    const found = appliedInWords(applied)
    if (!isDeepStrictEqual(found, expected))
      this.#contradiction('the machine and its model differ', { index, entry, found, expected })
    applied.replies.forEach((reply, k) => {
      this.saw(`${entry.commands[k]!.op}: ${outcome(reply)}`)
    })
    for (const event of applied.events) if (event.kind === 'noticed') this.saw(`noticed ${event.notice.kind}`)
  }

  /** However it came about: the machine searches for deadlocks only when a claim enters. */
  #checkWaits(): void {
    const waiting = this.claims.filter((claim) => !isHeld(claim) && claim.options.owner !== '')
    const stuck = waiting.find((claim) => waitsForItself(claim, false, this))
    if (stuck !== undefined) this.#contradiction('deadlock: a task waits for itself', { stuck })
  }

  #addVersion(name: string, versions: NameVersion[]): void {
    const tokens = this.live(this.holders(name)).map(({ token }) => token)
    const labels = (this.live(this.waiters(name)) as LoggedClaim[]).map(({ label }) => label)
    const state = nameState(tokens, labels)
    if (versions.at(-1)?.state !== state) versions.push({ index: this.newestIndex, state })
  }

  #renew({ commands }: EntryCommands, { replies }: EntryResult, nowMs: number): void {
    replies.forEach((reply, k) => {
      const command = commands[k]!
      if (reply.kind === 'renewed' && 'session' in command)
        this.everySession.get(command.session)!.renewedAtMs = nowMs
      if (reply.kind === 'renewedEach' && command.op === 'keepAliveSessions')
        for (const [i, { session }] of command.sessions.entries())
          if (reply.ttlsMs[i]! > 0) this.everySession.get(session)!.renewedAtMs = nowMs
      if (reply.kind !== 'opened' || command.op !== 'openSession') return
      const { session: id, ttlMs } = reply
      this.everySession.set(id, { id, ttlMs, renewedAtMs: nowMs, end: undefined })
    })
  }

  #endSessions({ events }: EntryResult, nowMs: number): LoggedSession[] {
    return events.flatMap((event) => {
      if (event.kind !== 'sessionEnded') return []
      const session = this.everySession.get(event.session)!
      session.end = event.reason
      session.overAtMs ??= nowMs
      return [session]
    })
  }
}

/** The state of one name: who holds it, and who waits, in order. */
export function nameState(tokens: readonly (number | undefined)[], waitingLabels: readonly string[]): string {
  return `held ${tokens.join()} waiting ${waitingLabels.join()}`
}

export function describeApplied({ replies, events }: EntryResult): string {
  return JSON.stringify([replies, events], (key, value) => (key === 'message' ? undefined : value))
}
