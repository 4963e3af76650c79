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

interface EntryLists {
  readonly events: MachineEvent[]
  readonly changes: NameChange[]
  readonly otherNames: string[]
  readonly refusedNames: string[]
  readonly expiries: Expiry[]
  readonly scheduleNames: string[]
  readonly steadySessions: number[]
}

/** The events and changes of one entry, in the order in which they take effect. */
export class EntryEvents {
  /** The newest change has this revision. */
  revision = 0
  #lists = emptyLists()

  /** Returns the lists of the new entry, which fill while it is applied. */
  beginEntry(): EntryLists {
    this.#lists = emptyLists()
    return this.#lists
  }

  event(event: MachineEvent): void {
    this.#lists.events.push(event)
  }

  /** The next change gets a greater revision than this. */
  skipTo(revision: number): void {
    this.revision = Math.max(this.revision, revision)
  }

  /** An attribute of the name has begun or ended, perhaps without a change of any claim. */
  noteAttribute(name: string): void {
    this.#lists.otherNames.push(name)
  }

  /** The schedule or its offers may have changed. */
  noteSchedule(name: string): void {
    const { scheduleNames } = this.#lists
    if (scheduleNames.at(-1) !== name) scheduleNames.push(name)
  }

  /** A renewal has made the session steady, or has kept it so. */
  noteSteady(session: number): void {
    this.#lists.steadySessions.push(session)
  }

  /** A claim that may not wait was refused these names. */
  noteRefusal(names: readonly string[]): void {
    this.#lists.refusedNames.push(...names)
  }

  noteExpiry({ id, label, principal, claims }: Session): void {
    this.#lists.expiries.push({ session: id, label, user: principal.name, claims: claims.size })
  }

  /** Adds one change for each name of the claim. */
  change(
    kind: NameChange['kind'],
    claim: Claim,
    reason: EndReason = '',
    tookMs = 0,
    sessionLabel = '',
  ): void {
    const values = valuesOf(claim)
    for (const name of claim.names)
      this.#lists.changes.push({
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

function emptyLists(): EntryLists {
  return {
    events: [],
    changes: [],
    otherNames: [],
    refusedNames: [],
    expiries: [],
    scheduleNames: [],
    steadySessions: [],
  }
}
