import { valuesOf } from './claims/claim-values.js'
import type { MachineEvent, SessionId } from './commands/command.js'
import type { EndReason, NameChange } from './names/name-change.js'
import type { Claim } from './names/queues.js'
import type { Session } from './sessions/sessions.js'

/**
 * Describes a session that still had claims when it expired. It is a copy, because the session may be gone by
 * the end of the entry.
 */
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

/** Collects the events and changes of one entry, in the order in which they take effect. */
export class EntryEvents {
  revision = 0
  #lists = emptyLists()

  /** Starts a new entry. The returned lists are filled while the entry is applied. */
  beginEntry(): EntryLists {
    this.#lists = emptyLists()
    return this.#lists
  }

  event(event: MachineEvent): void {
    this.#lists.events.push(event)
  }

  /** Ensures that the next change gets a revision greater than `revision`. */
  skipTo(revision: number): void {
    this.revision = Math.max(this.revision, revision)
  }

  noteAttribute(name: string): void {
    this.#lists.otherNames.push(name)
  }

  noteSchedule(name: string): void {
    const { scheduleNames } = this.#lists
    if (scheduleNames.at(-1) !== name) scheduleNames.push(name)
  }

  noteSteady(session: number): void {
    this.#lists.steadySessions.push(session)
  }

  /** Notes that a try-lock or a scheduled run was turned away because these names were not free. */
  noteRefusal(names: readonly string[]): void {
    this.#lists.refusedNames.push(...names)
  }

  noteExpiry({ id, label, principal, claims }: Session): void {
    this.#lists.expiries.push({ session: id, label, user: principal.name, claims: claims.size })
  }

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
