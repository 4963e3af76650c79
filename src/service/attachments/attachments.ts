import type { ClaimId, ClaimOutcome, MachineEvent } from '../../machine/commands/command.js'
import { pathOf } from '../../machine/keys/queue-keys.js'
import type { NameChange } from '../../machine/names/name-change.js'
import { ChangeHistory } from './history.js'
import { Listeners } from './listeners.js'
import { ReleaseRequests } from './release-requests.js'
import { UsageStatistics } from './usage.js'
import { VacatedNames } from './vacated-names.js'

/** Memory of a request that waits for a claim. Measured with 200,000 of them. */
const WAITING_REQUEST_BYTES = 585

export type OutcomeListener = (outcome: ClaimOutcome) => void
export type SessionEvent = Extract<MachineEvent, { readonly kind: 'noticed' | 'sessionEnded' }>

/**
 * Notifies the clients that are connected to this node of what the log brings: the outcome of a claim, the end of a
 * session, notices to a session, and changes of a name. Every node applies the same log, so each serves its own clients
 * from its own state.
 *
 * Entries are applied synchronously. A listener that is added as soon as the reply to a request is known misses no
 * event.
 */
export class Attachments {
  readonly history: ChangeHistory
  readonly usage: UsageStatistics
  readonly releaseRequests: ReleaseRequests
  readonly vacated: VacatedNames
  readonly #claims: Listeners<ClaimId, ClaimOutcome>
  readonly #keys: Listeners<string, undefined>
  readonly #sessionListeners: ((event: SessionEvent) => void)[] = []
  readonly #changeListeners: ((change: NameChange) => void)[] = []

  /** `hashSeed`: see `LinearHashMap`. */
  constructor(hashSeed: number) {
    this.history = new ChangeHistory(hashSeed)
    this.usage = new UsageStatistics(hashSeed)
    this.releaseRequests = new ReleaseRequests(hashSeed)
    this.vacated = new VacatedNames(hashSeed)
    this.#claims = new Listeners(hashSeed)
    this.#keys = new Listeners(hashSeed)
  }

  /** Approximate memory of all requests that wait for claims. */
  get heldBytes(): number {
    return this.#claims.size * WAITING_REQUEST_BYTES
  }

  /** Calls `listener` once, when a queued claim is decided. Returns a function that removes it. */
  onDecided(claim: ClaimId, listener: OutcomeListener): () => void {
    return this.#claims.add(claim, listener)
  }

  /** How many requests on this node wait for the claim. */
  waitingFor(claim: ClaimId): number {
    return this.#claims.sizeOf(claim)
  }

  /** Calls `listener` for each notice to any session, and for its end, from now on. */
  onEachSessionEvent(listener: (event: SessionEvent) => void): void {
    this.#sessionListeners.push(listener)
  }

  /** Calls `listener` for each change of any name from now on. */
  onEachChange(listener: (change: NameChange) => void): void {
    this.#changeListeners.push(listener)
  }

  /** Calls `listener` when the queue key with this `pathOf`, or anything about this name, has changed. Returns a function that removes it. */
  onKeyChanged(path: string, listener: () => void): () => void {
    return this.#keys.add(path, listener)
  }

  /** `otherNames`: see `EntryResult`. */
  onChanges(changes: readonly NameChange[], otherNames: readonly string[] = []): void {
    this.history.onChanges(changes)
    this.usage.onChanges(changes)
    this.vacated.onChanges(changes, otherNames)
    for (const listener of this.#changeListeners) changes.forEach(listener)
    if (this.#keys.size === 0) return
    // Once for each: a name may have thousands of changes, and as many listeners.
    const changed = changes.flatMap(({ name, claim }) => [name, pathOf(name, claim.queueKey)])
    for (const path of new Set([...changed, ...otherNames].filter((each) => this.#keys.has(each))))
      this.#keys.notify(path, undefined)
  }

  onEvents(events: readonly MachineEvent[]): void {
    for (const event of events) {
      if (event.kind === 'decided') this.#claims.notifyLast(event.claim, event.outcome)
      else {
        if (event.kind === 'noticed' && event.notice.kind === 'releaseRequested')
          this.releaseRequests.add(event.session, event.notice)
        for (const listener of this.#sessionListeners) listener(event)
      }
    }
  }
}
