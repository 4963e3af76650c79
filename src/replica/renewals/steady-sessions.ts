import type { LogIndex } from '../../../raft/index.js'
import type { Command, OverdueSession, SessionId } from '../../machine/commands/command.js'
import { LIMITS } from '../../machine/commands/limits.js'
import { type Deadline, Deadlines } from '../../machine/deadlines.js'
import { isSteady } from '../../machine/sessions/renewals.js'
import { isRenewable } from '../../machine/sessions/sessions.js'
import type { Clock, Timer } from '../../platform/clock.js'
import type { AppliedEntry } from '../applier.js'
import type { Proposals } from '../proposals/proposals.js'
import type { Replica } from '../replica.js'

export interface SteadySessionsParts {
  readonly replica: Pick<Replica, 'status' | 'machine' | 'freshClusterTime' | 'confirmLeadership'>
  readonly proposals: Pick<Proposals, 'proposeAsLeader'>
  readonly clock: Clock
}

/** `index` is the read index, or 0 if nothing was renewed. */
export type RenewalAnswer = (index: LogIndex, refused: readonly SessionId[]) => void

/**
 * A session is overdue after this share of its TTL without a renewal. Clients renew after at most a third.
 */
const OVERDUE_SHARE = 1 / 2
const NEVER = Number.POSITIVE_INFINITY

/** A session whose last renewal was at `heardAt`, and which becomes overdue at `at`. */
interface HeardSession extends Deadline {
  heardAt: number
}

/**
 * The leader's record of when each steady session (one whose renewals bypass the log) was last renewed. All
 * times are cluster times.
 */
class HeardSessions {
  /** Where the scan for steady sessions of earlier terms continues; undefined once it is complete. */
  inheritedFrom: SessionId | undefined = 0
  /** For each session, the newest `setDeadlines` command that is proposed but not yet applied. */
  readonly proposed = new Map<SessionId, Command>()
  /** The number of proposed deadlines, which is limited so that they all fit into one entry. */
  proposedCount = 0
  readonly #byId = new Map<SessionId, HeardSession>()
  readonly #overdue = new Deadlines()

  constructor(
    readonly term: number,
    readonly beganAt: number,
  ) {}

  get nextOverdueAt(): number {
    return this.inheritedFrom === undefined ? (this.#overdue.first()?.at ?? NEVER) : this.beganAt
  }

  has(id: SessionId): boolean {
    return this.#byId.has(id)
  }

  note({ id, ttlMs }: { readonly id: SessionId; readonly ttlMs: number }, heardAt: number): void {
    const at = heardAt + Math.ceil(ttlMs * OVERDUE_SHARE)
    const known = this.#byId.get(id)
    if (known === undefined) {
      const heard: HeardSession = { at, kind: 'session', id, index: -1, heardAt }
      this.#byId.set(id, heard)
      this.#overdue.put(heard)
    } else if (heardAt > known.heardAt) {
      known.heardAt = heardAt
      this.#overdue.move(known, at)
    }
  }

  takeOverdue(at: number): OverdueSession | undefined {
    return this.#overdue.isDue(at) ? this.take(this.#overdue.first()!.id) : undefined
  }

  take(id: SessionId): OverdueSession | undefined {
    const heard = this.#byId.get(id)
    if (heard === undefined) return undefined
    this.#byId.delete(id)
    this.#overdue.remove(heard)
    return { session: id, heardAt: heard.heardAt }
  }
}

/**
 * Runs on the leader. It records when each steady session (one whose renewals bypass the log) was last
 * renewed, and logs a deadline for one that falls silent.
 */
export class SteadySessions {
  readonly #parts: SteadySessionsParts
  #heard: HeardSessions | undefined
  #timer: Timer | undefined
  #wakeAt = NEVER

  constructor(parts: SteadySessionsParts) {
    this.#parts = parts
  }

  /** Records these renewals, and answers once a later round of heartbeats has confirmed this leader. */
  renew(ids: readonly SessionId[], answer: RenewalAnswer): void {
    const { replica } = this.#parts
    const heard = this.#heard
    if (heard === undefined) return answer(0, [])
    const at = replica.freshClusterTime()
    const refused = ids.filter((id) => !this.#note(heard, id, at))
    this.#wakeWhenOverdue(heard, at)
    replica.confirmLeadership((index) => answer(index, refused))
  }

  onStatus(): void {
    const { replica } = this.#parts
    const { serving, term } = replica.status
    if (serving && this.#heard?.term === term) return
    this.stop()
    if (!serving) return
    this.#heard = new HeardSessions(term, replica.freshClusterTime())
    this.#proposeOverdue(this.#heard)
  }

  onApplied({ steadySessions, events }: AppliedEntry): void {
    const heard = this.#heard
    if (heard === undefined) return
    const { sessions, at } = this.#parts.replica.machine
    for (const id of steadySessions) {
      const session = sessions.get(id)
      if (session !== undefined) heard.note(session, at)
    }
    for (const event of events) if (event.kind === 'sessionEnded') heard.take(event.session)
    if (steadySessions.length > 0) this.#wakeWhenOverdue(heard, this.#parts.replica.freshClusterTime())
  }

  stop(): void {
    this.#heard = undefined
    this.#timer?.cancel()
    this.#wakeAt = NEVER
  }

  /**
   * Records a renewal, or returns false if the renewal must go through the log. It must if a deadline is
   * already proposed for the session, because that deadline would ignore the renewal.
   */
  #note(heard: HeardSessions, id: SessionId, at: number): boolean {
    const session = this.#parts.replica.machine.sessions.get(id)
    if (session === undefined || !isSteady(session) || !isRenewable(session, at)) return false
    if (heard.proposed.has(id)) return false
    heard.note(session, at)
    return true
  }

  #proposeOverdue(heard: HeardSessions): void {
    const room = LIMITS.deadlinesMax - heard.proposedCount
    if (room === 0) return
    const { replica, proposals } = this.#parts
    const at = replica.freshClusterTime()
    const sessions =
      heard.inheritedFrom === undefined
        ? this.#takeOverdue(heard, at, room)
        : this.#takeInherited(heard, room)
    this.#wakeWhenOverdue(heard, at)
    if (sessions.length === 0) return
    const command: Command = { op: 'setDeadlines', sessions }
    for (const { session } of sessions) heard.proposed.set(session, command)
    heard.proposedCount += sessions.length
    const onReply = (): void => {
      heard.proposedCount -= sessions.length
      for (const { session } of sessions)
        if (heard.proposed.get(session) === command) heard.proposed.delete(session)
      if (heard === this.#heard) this.#proposeOverdue(heard)
    }
    proposals.proposeAsLeader(command, { isGone: false, onReply })
  }

  #takeOverdue(heard: HeardSessions, at: number, room: number): OverdueSession[] {
    const overdue: OverdueSession[] = []
    for (let looked = 0; looked < room; looked++) {
      const taken = heard.takeOverdue(at)
      if (taken === undefined) break
      const session = this.#parts.replica.machine.sessions.get(taken.session)
      if (session !== undefined && isSteady(session)) overdue.push(taken)
    }
    return overdue
  }

  /**
   * Returns the steady sessions of earlier terms, which count as renewed when this leader began. They get
   * logged deadlines at once; otherwise each change of leader would extend dead sessions again.
   */
  #takeInherited(heard: HeardSessions, room: number): OverdueSession[] {
    const inherited: OverdueSession[] = []
    let looked = 0
    for (const session of this.#parts.replica.machine.sessions.listed(heard.inheritedFrom!)) {
      heard.inheritedFrom = session.id
      if (++looked > room) return inherited
      if (isSteady(session) && !heard.has(session.id))
        inherited.push({ session: session.id, heardAt: heard.beganAt })
    }
    heard.inheritedFrom = undefined
    return inherited
  }

  /** Sets the timer for the next overdue session, unless it is already set to fire earlier. */
  #wakeWhenOverdue(heard: HeardSessions, at: number): void {
    const { nextOverdueAt } = heard
    if (nextOverdueAt >= this.#wakeAt) return
    this.#timer?.cancel()
    this.#wakeAt = nextOverdueAt
    const wake = (): void => {
      this.#wakeAt = NEVER
      this.#proposeOverdue(heard)
    }
    this.#timer = this.#parts.clock.after(Math.max(1, nextOverdueAt - at), wake, true)
  }
}
