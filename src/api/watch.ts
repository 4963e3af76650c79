import type {
  EncodedResponse,
  NameWatcher,
  NotificationRound,
  WatchContext,
  WatchedName,
} from './watched-name.js'

/**
 * One client that watches one name, at its own pace: one response is in progress at a time, and the next is made of the changes that are
 * in the history then. So a client that does not read costs no more than that response. If the changes that it is missing are dropped
 * meanwhile, it gets the state instead.
 */
export class Watch implements NameWatcher {
  readonly #context: WatchContext
  readonly #name: WatchedName
  readonly #put: (response: Buffer) => Promise<void>
  readonly #onFailed: (error: unknown) => void
  /** Everything up to here has been sent; undefined: nothing yet. */
  #sent: number | undefined
  /** The first change of the name that may not have been sent, and up to where there may be others. */
  #next: number | undefined
  #last: number
  #isReminderDue = false
  #isBusy = false
  #isOver = false

  /**
   * Sends the state at once, or the changes after the revision, even if there are none. `onFailed` is called if a response can't be made or
   * put.
   */
  constructor(
    context: WatchContext,
    name: WatchedName,
    afterRevision: number | undefined,
    put: (response: Buffer) => Promise<void>,
    onFailed: (error: unknown) => void,
  ) {
    this.#context = context
    this.#name = name
    this.#put = put
    this.#onFailed = onFailed
    this.#sent = afterRevision
    this.#next = afterRevision === undefined ? undefined : afterRevision + 1
    this.#last = context.replica.machine.revision
    name.add(this)
    this.#sendSoon()
  }

  stop(): void {
    this.#isOver = true
    this.#name.remove(this)
  }

  notify({ first, last, isReminder }: NotificationRound): void {
    this.#isReminderDue ||= isReminder
    if (first !== undefined && last > (this.#sent ?? 0)) {
      this.#next ??= Math.max(first, (this.#sent ?? 0) + 1)
      this.#last = last
    }
    if (!this.#isBusy) this.#send()
  }

  #sendSoon(): void {
    this.#isBusy = true
    this.#context.watchQueue.add(this, () => {
      this.#isBusy = false
      this.#send()
      return false
    })
  }

  #send(): void {
    if (this.#isOver) return
    try {
      const response = this.#response()
      if (response === undefined) return
      this.#sent = response.revision
      this.#next = response.rest
      this.#isBusy = true
      this.#put(response.bytes).then(() => this.#onWritten(), this.#onFailed)
    } catch (error) {
      this.#onFailed(error)
    }
  }

  #onWritten(): void {
    this.#isBusy = false
    if (this.#next !== undefined || this.#isReminderDue) this.#sendSoon()
  }

  /** Undefined if there is nothing to send. */
  #response(): EncodedResponse | undefined {
    const { attachments, replica } = this.#context
    const { revision } = replica.machine
    const isReminderDue = this.#isReminderDue
    this.#isReminderDue = false
    if (this.#sent === undefined || !attachments.history.covers(this.#sent, revision))
      return this.#name.state()
    if (this.#next !== undefined) return this.#name.changes(this.#next, this.#last)
    const isBehind = isReminderDue && this.#sent < revision
    // Not the revision alone: changes up to it may wait for the next round.
    return isBehind ? this.#name.changes(this.#sent + 1, revision) : undefined
  }
}
