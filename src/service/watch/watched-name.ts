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
  /** The revision of the first change that did not fit, if any. */
  readonly rest: number | undefined
}

/** What there is to send: changes from `first` to `last`, or a reminder of the current revision. */
export interface NotificationRound {
  readonly first: number | undefined
  readonly last: number
  readonly isReminder: boolean
}

export interface NameWatcher {
  notify(round: NotificationRound): void
}

/** A response takes no more changes once it exceeds this size. It always has room for one. */
const RESPONSE_BYTES_MAX = 256 * 1024
/**
 * How often watchers of a quiet name get the current revision, so that they can resume from there at another
 * node.
 */
const REMINDER_MS = 10_000
/**
 * Up to four responses are cached for other watchers, which are notified at about the same time. They are
 * kept only briefly, because thousands of names may be watched.
 */
const RESPONSES_KEPT = 4
const KEPT_MS = 20

/**
 * A name and its watchers. A change only schedules a round of notifications, which reaches one watcher per
 * step of the work queue.
 */
export class WatchedName {
  readonly #context: WatchContext
  readonly #watches = new Set<NameWatcher>()
  readonly #stopListening: () => void
  readonly #responses: (EncodedResponse & { readonly from: number; readonly rules: AccessRules })[] = []
  /** The cached state, which is valid until the next entry is applied. */
  #state: { readonly response: EncodedResponse; readonly index: number } | undefined
  /** The timer that clears the cached responses. */
  #keeping: Timer | undefined
  /** The name has not changed after this revision. */
  #changedAt: number
  #nextRound: NotificationRound | undefined
  /** The queued round of notifications, or undefined between rounds. */
  #notifying: QueuedWork | undefined
  #reminder: Timer

  /**
   * All watchers of this object share the permissions of `viewer`, which decide whether they see a claim's
   * other names.
   */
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

  remind(): void {
    this.#wake(undefined)
  }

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

  /** Returns the changes from revision `from` up to at least `last`, or as many as fit into one response. */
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
      // Hidden names count too, because each costs a permission check.
      bytes += bytesMaxOf({ ...message.claim!, names: change.claim.names })
    }
    return encoded({ state: undefined, changes, revision: replica.machine.revision }, undefined)
  }

  /**
   * Schedules a round of notifications. If `changed` is undefined, it only reminds watchers of the current
   * revision.
   */
  #wake(changed: ChangedRevisions | undefined): void {
    this.#changedAt = changed?.last ?? this.#changedAt
    const { first, last, isReminder } = this.#nextRound ?? { first: undefined, last: 0, isReminder: false }
    this.#nextRound =
      changed === undefined
        ? { first, last, isReminder: true }
        : { first: first ?? changed.first, last: changed.last, isReminder }
    this.#notifying ??= this.#context.workQueue.add(this, this.#rounds())
  }

  /**
   * Returns a step that notifies one watcher per call. Watchers may come and go between steps, and one that
   * is already ahead of the round ignores it.
   */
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
