import { UserConnection } from '../../platform/work-queue.js'
import { FRAME, NO_PAYLOAD } from '../../protocol/frames.js'
import { Refusal } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { type RefusalError, toRefusal } from '../../protocol/refusal.js'
import type { Charge } from './charge.js'

/** A connection of a client to the gateway, while it has calls in progress. */
export class LinkedConnection extends UserConnection {
  calls = 0

  /** Until a call presents a name, the client's host identifies the user for fair scheduling. */
  constructor(
    readonly number: number,
    address: string,
  ) {
    super(`at ${address.slice(0, address.lastIndexOf(':'))}`)
  }
}

export interface CallLink {
  send(type: number, call: number, payload: Uint8Array): void
  /**
   * Returns true if the call has to wait until the gateway has read more. Its `continueIfWanted` is called
   * then.
   */
  blocks(call: LinkedCall): boolean
  remove(call: LinkedCall): void
}

/** One call of a client, in the core. After its end, nothing more is sent. */
export class LinkedCall {
  readonly number: number
  readonly connection: LinkedConnection
  receiver: { receive(frame: Uint8Array, charge: Charge): void } | undefined
  readonly #link: CallLink
  #onGone: (() => void)[] = []
  #state: 'open' | 'ended' | 'cancelled' = 'open'
  #isPaused = false
  #onWritten: (() => void) | undefined
  #charge: Charge | undefined

  constructor(link: CallLink, number: number, connection: LinkedConnection, charge: Charge) {
    this.#charge = charge.hold()
    this.#link = link
    this.number = number
    this.connection = connection
  }

  get isOpen(): boolean {
    return this.#state === 'open'
  }

  /** `onWritten` is called when the next response may be sent, which may be at once, or never. */
  send(response: Uint8Array, onWritten?: () => void): void {
    if (this.#state !== 'open') return
    this.#link.send(FRAME.message, this.number, response)
    this.#onWritten = onWritten
    this.continueIfWanted()
  }

  end(refusal?: RefusalError): void {
    if (!this.#finish('ended')) return
    this.#link.send(
      FRAME.end,
      this.number,
      refusal ? Refusal.encode(toRefusal(refusal)).finish() : NO_PAYLOAD,
    )
  }

  /**
   * Stops the work for the call, and sends `refusal` to the client. Omit `refusal` if the client has left.
   */
  cancel(refusal?: RefusalError): void {
    const actions = this.#onGone
    if (refusal !== undefined) this.end(refusal)
    else this.#finish('cancelled')
    this.#state = 'cancelled'
    for (const action of actions) action()
  }

  /** `action` is called once if the call is cancelled, never synchronously. */
  onGone(action: () => void): void {
    if (this.#state === 'open') this.#onGone.push(action)
    else if (this.#state === 'cancelled') queueMicrotask(action)
  }

  /**
   * Returns the flow-control credit of a call that begins a long wait, so that its connection can send more
   * requests.
   */
  returnCredit(): void {
    this.#charge?.release()
    this.#charge = undefined
  }

  setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused
    this.continueIfWanted()
  }

  continueIfWanted(): void {
    const onWritten = this.#onWritten
    if (onWritten === undefined || this.#isPaused || this.#link.blocks(this)) return
    this.#onWritten = undefined
    onWritten()
  }

  #finish(state: 'ended' | 'cancelled'): boolean {
    if (this.#state !== 'open') return false
    this.returnCredit()
    this.#state = state
    this.#onWritten = undefined
    this.#onGone = []
    this.#link.remove(this)
    return true
  }
}
