import type { Socket } from 'node:net'
import type { Clock, Timer } from '../../platform/clock.js'
import type { FenceReason } from '../../replica/ports/identity-store.js'
import type { PeerItem } from '../../replica/ports/transport.js'
import { encodeItems, itemBytes } from './codec.js'
import { FrameError } from './frame-error.js'
import { FrameSocket } from './frame-socket.js'
import { ANSWER_BYTES_MAX, BUFFER_BYTES_MAX, DIAL_MS, FRAME_BYTES } from './limits.js'

export interface Dial {
  /** A socket that has begun to connect. */
  readonly socket: Socket
  readonly hello: Buffer
}

export interface ConnectionHandlers {
  readonly onWelcome: () => void
  /**
   * Called once, unless `close` was called first. `fenceReason` is set if the peer reports that this node has
   * lost acknowledged data.
   */
  readonly onEnd: (reason: string, fenceReason: FenceReason | undefined) => void
}

/**
 * One attempt to connect to a peer and, once it is accepted, the stream of items to that peer. Under
 * backpressure, items are buffered up to `BUFFER_BYTES_MAX`.
 */
export class Connection {
  readonly #clock: Clock
  readonly #handlers: ConnectionHandlers
  readonly #socket: FrameSocket
  #welcomed = false
  #ended = false
  readonly #deadline: Timer
  #items: PeerItem[] = []
  #itemBytes = 0
  /** The size of the frame that caused backpressure, or 0 if there is none. */
  #frameBytes = 0
  #flushDue = false

  constructor({ socket, hello }: Dial, clock: Clock, handlers: ConnectionHandlers) {
    this.#clock = clock
    this.#handlers = handlers
    this.#socket = new FrameSocket(socket, clock, {
      onFrame: () => this.#welcome(),
      onEnd: (reason, fenceReason) => this.#end(reason, fenceReason),
    })
    this.#socket.allowFrames(ANSWER_BYTES_MAX)
    this.#deadline = clock.after(DIAL_MS, () => this.#end(`no response within ${DIAL_MS} ms`))
    this.#socket.send(hello)
  }

  get welcomed(): boolean {
    return this.#welcomed
  }

  get bufferedBytes(): number {
    return this.#itemBytes + this.#frameBytes
  }

  /** Returns false if the item was dropped. */
  send(item: PeerItem): boolean {
    const bytes = itemBytes(item)
    if (!this.#welcomed || this.bufferedBytes + bytes > BUFFER_BYTES_MAX) return false
    this.#items.push(item)
    this.#itemBytes += bytes
    if (!this.#flushDue) {
      this.#flushDue = true
      this.#clock.soon(this.#flush)
    }
    return true
  }

  close(): void {
    this.#ended = true
    this.#welcomed = false
    this.#deadline.cancel()
    this.#items = []
    this.#socket.destroy()
  }

  #welcome(): void {
    if (this.#welcomed) throw new FrameError('no data may follow the welcome')
    this.#deadline.cancel()
    this.#welcomed = true
    this.#handlers.onWelcome()
  }

  #end(reason: string, fenceReason?: FenceReason): void {
    if (this.#ended) return
    this.close()
    this.#handlers.onEnd(reason, fenceReason)
  }

  readonly #flush = (): void => {
    this.#flushDue = false
    while (!this.#ended && this.#frameBytes === 0 && this.#items.length > 0)
      if (this.#socket.stream(encodeItems(this.#takeFrame()), this.#onDrained)) this.#frameBytes = 0
  }

  readonly #onDrained = (): void => {
    this.#frameBytes = 0
    this.#flush()
  }

  #takeFrame(): PeerItem[] {
    let count = 0
    while (count < this.#items.length && this.#frameBytes < FRAME_BYTES)
      this.#frameBytes += itemBytes(this.#items[count++]!)
    this.#itemBytes -= this.#frameBytes
    return this.#items.splice(0, count)
  }
}
