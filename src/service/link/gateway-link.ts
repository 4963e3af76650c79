import type { Clock } from '../../platform/clock.js'
import { UserConnection, WorkQueue } from '../../platform/work-queue.js'
import { CallFrameReader, CallFrameWriter, FRAME, NO_PAYLOAD } from '../../protocol/frames.js'
import {
  costOf,
  decodeStart,
  LINK_FRAME_BYTES_MAX,
  LINK_WINDOW,
  type LinkedStart,
} from '../../protocol/link.js'
import { Refusal } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { type RefusalError, toRefusal } from '../../protocol/refusal.js'
import { API_LIMITS } from '../admission/limits.js'

export interface GatewayLinkOptions {
  readonly clock: Clock
  /** Returns false if the gateway has much left to read. Then `onDrained` is to be called when it has. */
  readonly write: (bytes: Buffer) => boolean
  readonly onCall: (call: LinkedCall, start: LinkedStart) => void
  readonly onControl: (message: unknown) => void
}

/** A connection of a client to the gateway, while it has calls in progress. */
class LinkedConnection extends UserConnection {
  calls = 0
  /** The frames of its streams that are received and not processed. */
  heldBytes = 0
  isPaused = false

  constructor(readonly number: number) {
    super('')
  }
}

/** The core's end of the link to a gateway: see `protocol/link.ts`. */
export class GatewayLink {
  readonly #options: GatewayLinkOptions
  readonly #writer: CallFrameWriter
  readonly #reader: CallFrameReader
  readonly #calls = new Map<number, LinkedCall>()
  readonly #connections = new Map<number, LinkedConnection>()
  /** The calls that wait until the gateway has read more. Undefined while it keeps up. */
  #blocked: LinkedCall[] | undefined
  #heldBytes = 0
  #uncredited = 0
  #isClosed = false

  constructor(options: GatewayLinkOptions) {
    this.#options = options
    this.#reader = new CallFrameReader(LINK_FRAME_BYTES_MAX, this.#onFrame)
    this.#writer = new CallFrameWriter(options.clock, (bytes) => {
      if (!this.#isClosed && !options.write(bytes)) this.#blocked ??= []
    })
  }

  /** Bytes from the gateway. */
  receive(piece: Buffer): void {
    if (this.#isClosed) return
    this.#reader.read(piece)
    if (this.#uncredited < LINK_WINDOW / 2) return
    this.#writer.add(FRAME.credit, this.#uncredited)
    this.#uncredited = 0
  }

  sendControl(message: unknown): void {
    this.#writer.add(FRAME.control, 0, Buffer.from(JSON.stringify(message)))
  }

  onDrained(): void {
    const blocked = this.#blocked ?? []
    this.#blocked = undefined
    for (const call of blocked) call.continueIfWanted()
  }

  /** The gateway has ended. Its calls are cancelled in steps, because there may be a hundred thousand. */
  close(): void {
    this.#isClosed = true
    new WorkQueue(this.#options.clock).addEach(this, this.#calls.values(), (call) => call.cancel())
  }

  /** For its calls. */
  send(type: number, call: number, payload: Uint8Array): void {
    this.#writer.add(type, call, payload)
  }

  /** For its calls. Returns true if the call has to wait; its `continueIfWanted` is called later. */
  blocks(call: LinkedCall): boolean {
    this.#blocked?.push(call)
    return this.#blocked !== undefined
  }

  /** For its calls. A connection that holds too much is no longer read, and its requests stay with its client. */
  hold(connection: LinkedConnection, moreBytes: number): void {
    const { connectionHeldBytesMax, nodeHeldBytesMax, streamBufferBytesMin } = API_LIMITS
    connection.heldBytes += moreBytes
    this.#heldBytes += moreBytes
    const limit = this.#heldBytes < nodeHeldBytesMax ? connectionHeldBytesMax : streamBufferBytesMin
    const isPaused = connection.heldBytes >= limit
    if (isPaused === connection.isPaused) return
    connection.isPaused = isPaused
    this.#writer.add(isPaused ? FRAME.pause : FRAME.resume, connection.number)
  }

  /** For its calls. True from half of what would pause the connection. */
  isCrowded({ heldBytes }: LinkedConnection): boolean {
    const { connectionHeldBytesMax, nodeHeldBytesMax } = API_LIMITS
    return heldBytes >= connectionHeldBytesMax / 2 || this.#heldBytes >= nodeHeldBytesMax / 2
  }

  /** For its calls. */
  remove({ number, connection }: LinkedCall): void {
    this.#calls.delete(number)
    if (--connection.calls === 0) this.#connections.delete(connection.number)
  }

  readonly #onFrame = (type: number, number: number, payload: Buffer): void => {
    if (type === FRAME.control) return this.#options.onControl(JSON.parse(payload.toString()))
    this.#uncredited += costOf(payload)
    if (type === FRAME.message) this.#calls.get(number)?.receiver?.receive(payload)
    else if (type === FRAME.open) this.#open(number, decodeStart(payload))
    else if (type === FRAME.end) this.#calls.get(number)?.cancel()
    else this.#calls.get(number)?.setPaused(type === FRAME.pause)
  }

  #open(number: number, start: LinkedStart): void {
    const connection = this.#connections.get(start[0]) ?? new LinkedConnection(start[0])
    if (connection.calls++ === 0) this.#connections.set(connection.number, connection)
    const call = new LinkedCall(this, number, connection)
    this.#calls.set(number, call)
    this.#options.onCall(call, start)
  }
}

/** One call of a client, in the core. After its end, nothing more is sent. */
export class LinkedCall {
  readonly number: number
  readonly connection: LinkedConnection
  /** Gets the further requests of the call. */
  receiver: { receive(request: Uint8Array): void } | undefined
  readonly #link: GatewayLink
  #onGone: (() => void)[] = []
  #state: 'open' | 'ended' | 'cancelled' = 'open'
  #isPaused = false
  #onWritten: (() => void) | undefined
  #heldBytes = 0

  constructor(link: GatewayLink, number: number, connection: LinkedConnection) {
    this.#link = link
    this.number = number
    this.connection = connection
  }

  get isCrowded(): boolean {
    return this.#link.isCrowded(this.connection)
  }

  /** `onWritten` is called when the client may be sent the next response, which may be at once, or never. */
  send(response: Uint8Array, onWritten?: () => void): void {
    if (this.#state !== 'open') return
    this.#link.send(FRAME.message, this.number, response)
    this.#onWritten = onWritten
    this.continueIfWanted()
  }

  /** Without a refusal, the call has succeeded. */
  end(refusal?: RefusalError): void {
    if (!this.#finish('ended')) return
    this.#link.send(
      FRAME.end,
      this.number,
      refusal ? Refusal.encode(toRefusal(refusal)).finish() : NO_PAYLOAD,
    )
  }

  /** The client has left. With a refusal, it is sent away instead. Either way, the work for it stops. */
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

  /** This many bytes of its requests are received and not processed. */
  hold(bytes: number): void {
    if (bytes === this.#heldBytes || this.#state !== 'open') return
    this.#link.hold(this.connection, bytes - this.#heldBytes)
    this.#heldBytes = bytes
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
    this.hold(0)
    this.#state = state
    this.#onWritten = undefined
    this.#onGone = []
    this.#link.remove(this)
    return true
  }
}
