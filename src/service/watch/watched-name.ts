import type { AccessRules } from '../../machine/access/access-rules.js'
import type { Principal } from '../../machine/commands/command.js'
import { emptyView } from '../../machine/inspection/views.js'
import type { Timer } from '../../platform/clock.js'
import type { QueuedWork } from '../../platform/work-queue.js'
import { type ClaimChange, WatchResponse } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { ChangedRevisions } from '../attachments/history.js'
import { bytesMaxOf, changeState, nameState } from '../messages/state-messages.js'
import type { ServiceContext } from '../service-context.js'

export type WatchContext = Pick<ServiceContext, 'attachments' | 'clock' | 'replica' | 'workQueue'>

/** An encoded `WatchResponse`, with everything up to `revision`. */
export interface EncodedResponse {
  readonly bytes: Buffer
  readonly revision: number
  /** The first change that did not fit. */
  readonly rest: number | undefined
}

/** What there is to send: changes from `first` to `last`, or a reminder of the current revision. */
export interface NotificationRound {
  readonly first: number | undefined
  readonly last: number
  readonly isReminder: boolean
}

export interface NameWatcher {
  /** The name has changed, or it is time for a reminder. */
  notify(round: NotificationRound): void
}

/** Bytes of changes in one response, which has at least one change. */
const RESPONSE_BYTES_MAX = 256 * 1024
/** How often watchers of a quiet name get the current revision, so that they can resume from there at another node. */
const REMINDER_MS = 10_000
/**
 * Responses are kept for other watchers, which are notified at about the same time: some lag a little. Not for longer,
 * because thousands of names may be watched.
 */
const RESPONSES_KEPT = 4
const KEPT_MS = 20

/** A name and its watchers. A change costs little here: watchers are notified in rounds, one per step of the work queue. */
export class WatchedName {
  readonly #context: WatchContext
  readonly #watches = new Set<NameWatcher>()
  readonly #stopListening: () => void
  readonly #responses: (EncodedResponse & { readonly from: number; readonly rules: AccessRules })[] = []
  /** Valid until something is applied. */
  #state: { readonly response: EncodedResponse; readonly index: number } | undefined
  /** Runs while a response is kept. */
  #keeping: Timer | undefined
  /** The name has not changed after this revision. */
  #changedAt: number
  #nextRound: NotificationRound | undefined
  /** Undefined between rounds. */
  #notifying: QueuedWork | undefined
  #reminder: Timer

  /** All of its watchers see the same, of all names of a claim. */
  constructor(
    context: WatchContext,
    readonly name: string,
    readonly viewer: Principal,
  ) {
    this.#context = context
    this.#changedAt = context.replica.machine.revision
    this.#stopListening = context.attachments.history.watch(name, (changed) => this.#wake(changed))
    this.#reminder = this.#remindLater()
  }

  get isWatched(): boolean {
    return this.#watches.size > 0
  }

  add(watch: NameWatcher): void {
    this.#watches.add(watch)
  }

  remove(watch: NameWatcher): void {
    this.#watches.delete(watch)
  }

  stop(): void {
    this.#stopListening()
    this.#reminder.cancel()
    this.#keeping?.cancel()
    this.#notifying?.cancel()
  }

  /** Sends the current revision to its watchers. */
  remind(): void {
    this.#wake(undefined)
  }

  /** The state of the name. */
  state(): EncodedResponse {
    const { attachments, replica } = this.#context
    const { appliedIndex: index, machine } = replica
    if (this.#state?.index === index) return this.#state.response
    const view = machine.name(this.name) ?? emptyView(this.name)
    const state = nameState(view, machine, attachments.usage, replica.clusterNow(), this.#isShown)
    const response = encoded({ state, changes: [], revision: machine.revision }, undefined)
    this.#state = { response, index }
    this.#forgetSoon()
    return response
  }

  /** The changes from the revision `from` on, up to `last` at least, or as many as fit. */
  changes(from: number, last: number): EncodedResponse {
    const { rules } = this.#context.replica.machine.access
    const kept = this.#responses.find(
      (response) =>
        response.from === from &&
        response.rules === rules &&
        (response.rest !== undefined || response.revision >= last),
    )
    if (kept !== undefined) return kept
    const response = { from, rules, ...this.#changes(from) }
    this.#responses.push(response)
    if (this.#responses.length > RESPONSES_KEPT) this.#responses.shift()
    this.#forgetSoon()
    return response
  }

  readonly #isShown = (name: string): boolean => {
    const { rules } = this.#context.replica.machine.access
    return name === this.name || rules.authorize(this.viewer, 'read', name).isAllowed
  }

  #forgetSoon(): void {
    this.#keeping ??= this.#context.clock.after(KEPT_MS, () => {
      this.#keeping = undefined
      this.#state = undefined
      this.#responses.length = 0
    })
  }

  #changes(from: number): EncodedResponse {
    const { attachments, replica } = this.#context
    const now = replica.clusterNow()
    const changes: ClaimChange[] = []
    let bytes = 0
    for (const change of from > this.#changedAt ? [] : attachments.history.of(this.name, from)) {
      if (bytes > RESPONSE_BYTES_MAX)
        return encoded({ state: undefined, changes, revision: change.revision - 1 }, change.revision)
      const message = changeState(change, replica.machine, now, this.#isShown)
      changes.push(message)
      // Also for the names that are left out.
      bytes += bytesMaxOf({ ...message.claim!, names: change.claim.names })
    }
    return encoded({ state: undefined, changes, revision: replica.machine.revision }, undefined)
  }

  /** Undefined: for a reminder. */
  #wake(changed: ChangedRevisions | undefined): void {
    this.#changedAt = changed?.last ?? this.#changedAt
    const { first, last, isReminder } = this.#nextRound ?? { first: undefined, last: 0, isReminder: false }
    this.#nextRound =
      changed === undefined
        ? { first, last, isReminder: true }
        : { first: first ?? changed.first, last: changed.last, isReminder }
    this.#notifying ??= this.#context.workQueue.add(this, this.#rounds())
  }

  /** Watchers may come and go meanwhile. Those that know more than this round ignore it. */
  #rounds(): () => boolean {
    let round = this.#takeRound()
    let watches = this.#watches.values()
    return () => {
      const { done, value } = watches.next()
      if (!done) value.notify(round)
      else if (this.#nextRound !== undefined) {
        round = this.#takeRound()
        watches = this.#watches.values()
      } else this.#notifying = undefined
      return this.#notifying !== undefined
    }
  }

  #takeRound(): NotificationRound {
    const round = this.#nextRound!
    this.#nextRound = undefined
    return round
  }

  #remindLater(): Timer {
    return this.#context.clock.after(REMINDER_MS, () => {
      this.#reminder = this.#remindLater()
      this.remind()
    })
  }
}

function encoded(response: WatchResponse, rest: number | undefined): EncodedResponse {
  return { bytes: Buffer.from(WatchResponse.encode(response).finish()), revision: response.revision, rest }
}
