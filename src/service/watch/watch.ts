import type { QueuedWork } from '../../platform/work-queue.js'
import type {
  EncodedResponse,
  NameWatcher,
  NotificationRound,
  WatchContext,
  WatchedName,
} from './watched-name.js'

/** The call of a watch. */
export interface WatchingCall {
  /** Watches on the same connection share its turns of the work queue. */
  readonly connection: unknown
  readonly put: (response: Buffer) => Promise<void>
  /** A response can't be made or put. */
  readonly onFailed: (error: unknown) => void
}

/**
 * One client that watches one name, at its own pace: one response is in progress at a time, and the next is made of the changes that are
 * in the history then. So a client that does not read costs no more than that response. If the changes that it is missing are dropped
 * meanwhile, it gets the state instead.
 */
export class Watch implements NameWatcher {
  readonly #context: WatchContext
  readonly #name: WatchedName
  /** Undefined when the watch has ended: the port no longer counts the call, and a round may still refer to the watch. */
  #call: WatchingCall | undefined
  #queued: QueuedWork | undefined
  /** Everything up to here has been sent; undefined: nothing yet. */
  #sent: number | undefined
  /** The first change of the name that may not have been sent, and up to where there may be others. */
  #next: number | undefined
  #last: number
  #isReminderDue = false
  #isBusy = false

  /** Sends the state at once, or the changes after the revision, even if there are none. */
  constructor(
    context: WatchContext,
    name: WatchedName,
    afterRevision: number | undefined,
    call: WatchingCall,
  ) {
    this.#context = context
    this.#name = name
    this.#call = call
    this.#sent = afterRevision
    this.#next = afterRevision === undefined ? undefined : afterRevision + 1
    this.#last = context.replica.machine.revision
    name.add(this)
    this.#sendSoon()
  }

  stop(): void {
    this.#call = undefined
    this.#queued?.cancel()
    this.#queued = undefined
    this.#name.remove(this)
  }

  notify({ first, last, isReminder }: NotificationRound): void {
    this.#isReminderDue ||= isReminder
    if (first !== undefined && last > (this.#sent ?? 0)) {
      this.#next ??= Math.max(first, (this.#sent ?? 0) + 1)
      this.#last = last
    }
    this.#sendIfDue()
  }

  #sendIfDue(): void {
    if (!this.#isBusy && (this.#next !== undefined || this.#isReminderDue)) this.#sendSoon()
  }

  #sendSoon(): void {
    const call = this.#call
    if (call === undefined) return
    this.#isBusy = true
    this.#queued = this.#context.workQueue.add(call.connection, () => {
      this.#isBusy = false
      this.#send(call)
      return false
    })
  }

  #send({ put, onFailed }: WatchingCall): void {
    try {
      const response = this.#response()
      if (response === undefined) return
      this.#sent = response.revision
      this.#next = response.rest
      this.#isBusy = true
      put(response.bytes).then(() => this.#onWritten(), onFailed)
    } catch (error) {
      onFailed(error)
    }
  }

  #onWritten(): void {
    this.#isBusy = false
    this.#sendIfDue()
  }

  /** Undefined if there is nothing to send. */
  #response(): EncodedResponse | undefined {
    const { attachments, replica } = this.#context
    const { revision } = replica.machine
    const isReminderDue = this.#isReminderDue
    this.#isReminderDue = false
    if (this.#sent === undefined || !attachments.history.covers(this.#sent, revision))
      // Clients apply the changes to the state, so it must have every claim that will leave. Each that leaves notifies this watch.
      return replica.machine.hasLeftovers(this.#name.name) ? undefined : this.#name.state()
    if (this.#next !== undefined) return this.#name.changes(this.#next, this.#last)
    const isBehind = isReminderDue && this.#sent < revision
    // Not the revision alone: changes up to it may wait for the next round.
    return isBehind ? this.#name.changes(this.#sent + 1, revision) : undefined
  }
}
