import type { ClaimId, ClaimOutcome, MachineEvent } from '../../machine/commands/command.js'
import { pathOf } from '../../machine/keys/queue-keys.js'
import type { NameChange } from '../../machine/names/name-change.js'
import { ChangeHistory } from './history.js'
import { Listeners } from './listeners.js'
import { ReleaseRequests } from './release-requests.js'
import { UsageStatistics } from './usage.js'
import { VacatedNames } from './vacated-names.js'

/** The memory of one request that waits for a claim, as measured with 200,000 of them. */
const WAITING_REQUEST_BYTES = 585

export type OutcomeListener = (outcome: ClaimOutcome) => void
export type SessionEvent = Extract<MachineEvent, { readonly kind: 'noticed' | 'sessionEnded' }>

/**
 * Notifies this node's clients of events from the log: the outcome of a claim, the end of a session, notices,
 * and changes of a name.
 *
 * Entries are applied synchronously, so a listener that is added as soon as a request's reply is known misses
 * no event.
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

  constructor(hashSeed: number) {
    this.history = new ChangeHistory(hashSeed)
    this.usage = new UsageStatistics(hashSeed)
    this.releaseRequests = new ReleaseRequests(hashSeed)
    this.vacated = new VacatedNames(hashSeed)
    this.#claims = new Listeners(hashSeed)
    this.#keys = new Listeners(hashSeed)
  }

  get heldBytes(): number {
    return this.#claims.size * WAITING_REQUEST_BYTES
  }

  /** Calls `listener` once, when a queued claim is decided. Returns a function that removes it. */
  onDecided(claim: ClaimId, listener: OutcomeListener): () => void {
    return this.#claims.add(claim, listener)
  }

  waitingFor(claim: ClaimId): number {
    return this.#claims.sizeOf(claim)
  }

  onEachSessionEvent(listener: (event: SessionEvent) => void): void {
    this.#sessionListeners.push(listener)
  }

  onEachChange(listener: (change: NameChange) => void): void {
    this.#changeListeners.push(listener)
  }

  /**
   * Calls `listener` when anything changes at `path`, which is a name or the `pathOf` of a queue key. Returns
   * a function that removes the listener.
   */
  onKeyChanged(path: string, listener: () => void): () => void {
    return this.#keys.add(path, listener)
  }

  /** `otherNames` lists the names whose attributes have changed: see `EntryResult`. */
  onChanges(changes: readonly NameChange[], otherNames: readonly string[] = []): void {
    this.history.onChanges(changes)
    this.usage.onChanges(changes)
    this.vacated.onChanges(changes, otherNames)
    for (const listener of this.#changeListeners) changes.forEach(listener)
    if (this.#keys.size === 0) return
    // Notify each path only once, because a name may have thousands of changes and as many listeners.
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
