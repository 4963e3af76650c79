import { valuesOf } from './claims/claim-values.js'
import type { MachineEvent, SessionId } from './commands/command.js'
import type { EndReason, NameChange } from './names/name-change.js'
import type { Claim } from './names/queues.js'
import type { Session } from './sessions/sessions.js'

/** A session that still had claims when it expired. The session itself may be gone at the end of the entry. */
export interface Expiry {
  readonly session: SessionId
  readonly label: string
  readonly user: string
  readonly claims: number
}

/** The events and changes of one entry, in the order in which they take effect. */
export class EntryEvents {
  /** The newest change has this revision. */
  revision = 0
  #events: MachineEvent[] = []
  #changes: NameChange[] = []
  #otherNames: string[] = []
  #refusedNames: string[] = []
  #expiries: Expiry[] = []
  #scheduleNames: string[] = []
  #steadySessions: number[] = []

  get events(): readonly MachineEvent[] {
    return this.#events
  }

  get changes(): readonly NameChange[] {
    return this.#changes
  }

  get otherNames(): readonly string[] {
    return this.#otherNames
  }

  get refusedNames(): readonly string[] {
    return this.#refusedNames
  }

  get expiries(): readonly Expiry[] {
    return this.#expiries
  }

  get scheduleNames(): readonly string[] {
    return this.#scheduleNames
  }

  get steadySessions(): readonly number[] {
    return this.#steadySessions
  }

  beginEntry(): void {
    this.#steadySessions = []
    this.#scheduleNames = []
    this.#expiries = []
    this.#refusedNames = []
    this.#otherNames = []
    this.#events = []
    this.#changes = []
  }

  event(event: MachineEvent): void {
    this.#events.push(event)
  }

  /** The next change gets a greater revision than this. */
  skipTo(revision: number): void {
    this.revision = Math.max(this.revision, revision)
  }

  /** An attribute of the name has begun or ended, perhaps without a change of any claim. */
  noteAttribute(name: string): void {
    this.#otherNames.push(name)
  }

  /** The schedule or its offers may have changed. */
  noteSchedule(name: string): void {
    if (this.#scheduleNames.at(-1) !== name) this.#scheduleNames.push(name)
  }

  /** A renewal has made the session steady, or has kept it so. */
  noteSteady(session: number): void {
    this.#steadySessions.push(session)
  }

  /** A claim that may not wait was refused these names. */
  noteRefusal(names: readonly string[]): void {
    this.#refusedNames.push(...names)
  }

  noteExpiry({ id, label, principal, claims }: Session): void {
    this.#expiries.push({ session: id, label, user: principal.name, claims: claims.size })
  }

  /** One for each name of the claim. */
  change(
    kind: NameChange['kind'],
    claim: Claim,
    reason: EndReason = '',
    tookMs = 0,
    sessionLabel = '',
  ): void {
    const values = valuesOf(claim)
    for (const name of claim.names)
      this.#changes.push({
        revision: ++this.revision,
        kind,
        name,
        claim: values,
        reason,
        tookMs,
        sessionLabel,
      })
  }
}
