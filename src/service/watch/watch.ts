import type { QueuedWork } from '../../platform/work-queue.js'
import type {
  EncodedResponse,
  NameWatcher,
  NotificationRound,
  WatchContext,
  WatchedName,
} from './watched-name.js'

export interface WatchingCall {
  /** Identifies the connection. The work queue shares time fairly among connections. */
  readonly connection: unknown
  readonly put: (response: Buffer) => Promise<void>
  readonly onFailed: (error: unknown) => void
}

/**
 * One client's watch of one name. One response is in progress at a time, and the next is built from the
 * history when it is due. So a client that does not read costs only one response. If the history has dropped
 * changes that the client lacks, it gets the full state instead.
 */
export class Watch implements NameWatcher {
  readonly #context: WatchContext
  readonly #name: WatchedName
  /**
   * Cleared when the watch ends, so that a notification round that still refers to the watch does not keep
   * the call in memory.
   */
  #call: WatchingCall | undefined
  #queued: QueuedWork | undefined
  /** The revision up to which everything has been sent, or undefined before the first response. */
  #sent: number | undefined
  /** The name's unsent changes, if any, lie between the revisions `#next` and `#last`. */
  #next: number | undefined
  #last: number
  #isReminderDue = false
  #isBusy = false

  /**
   * The first response is the state, or with `afterRevision` the changes since then, even if there are none.
   */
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

  /** Returns undefined if there is nothing to send. */
  #response(): EncodedResponse | undefined {
    const { attachments, replica } = this.#context
    const { revision } = replica.machine
    const isReminderDue = this.#isReminderDue
    this.#isReminderDue = false
    if (this.#sent === undefined || !attachments.history.covers(this.#sent, revision))
      // Wait until the name's ended claims have been removed. The state omits them, so the client would
      // otherwise see claims leave that it never knew. Each removal wakes this watch again.
      return replica.machine.hasLeftovers(this.#name.name) ? undefined : this.#name.state()
    if (this.#next !== undefined) return this.#name.changes(this.#next, this.#last)
    const isBehind = isReminderDue && this.#sent < revision
    // A reminder tells the client the current revision, so it must include all changes up to it, even those
    // not yet notified.
    return isBehind ? this.#name.changes(this.#sent + 1, revision) : undefined
  }
}
