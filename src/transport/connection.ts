import {
  type ChannelCredentials,
  Client,
  type ClientDuplexStream,
  Metadata,
  type StatusObject,
  status,
} from '@grpc/grpc-js'
import { grpcTarget } from '../dns/grpc-target.js'
import type { Clock, Timer } from '../platform/clock.js'
import type { FenceReason } from '../replica/ports/identity-store.js'
import type { PeerItem } from '../replica/ports/transport.js'
import { encodeItems, itemBytes } from './codec.js'
import { BUFFER_BYTES_MAX, DIAL_MS, DRAIN_MS, FRAME_BYTES } from './limits.js'
import { CHANNEL_OPTIONS, fenceReasonOf, STREAM } from './service.js'

export interface Dial {
  /** 'host:port' of the peer. */
  readonly address: string
  readonly credentials: ChannelCredentials
  readonly hello: Buffer
}

export interface ConnectionHandlers {
  readonly onWelcome: () => void
  /** Called once, unless `close` was called before. `fenceReason`: this node has lost acknowledged data. */
  readonly onEnd: (reason: string, fenceReason: FenceReason | undefined) => void
}

/** How gRPC ends a message that has no note. */
const EMPTY_NOTE = /\.? Resolution note: *$/

/**
 * One attempt to connect to a peer and, if that accepts it, one stream of items to it. One frame is in progress at a
 * time. Items that are sent meanwhile gather in the next, so that at most `BUFFER_BYTES_MAX` wait here and next to
 * nothing in gRPC.
 */
export class Connection {
  readonly #clock: Clock
  readonly #handlers: ConnectionHandlers
  readonly #client: Client
  readonly #stream: ClientDuplexStream<Buffer, Buffer>
  #welcomed = false
  #ended = false
  #deadline: Timer
  #items: PeerItem[] = []
  #itemBytes = 0
  #frameBytes = 0
  #flushDue = false

  constructor({ address, credentials, hello }: Dial, clock: Clock, handlers: ConnectionHandlers) {
    this.#clock = clock
    this.#handlers = handlers
    this.#client = new Client(grpcTarget(address), credentials, CHANNEL_OPTIONS)
    const { path, requestSerialize, responseDeserialize } = STREAM
    this.#stream = this.#client.makeBidiStreamRequest(
      path,
      requestSerialize,
      responseDeserialize,
      new Metadata(),
    )
    this.#stream.once('data', () => this.#welcome())
    this.#stream.on('status', ({ code, details }: StatusObject) => {
      const fenceReason = fenceReasonOf(code)
      const reason = details.replace(EMPTY_NOTE, '')
      this.#end(fenceReason === undefined ? `${status[code]}: ${reason}` : reason, fenceReason)
    })
    this.#stream.on('error', () => {}) // The status has the same reason, and is also emitted without an error.
    this.#deadline = clock.after(DIAL_MS, () => this.#end(`no response within ${DIAL_MS} ms`))
    this.#stream.write(hello)
  }

  get welcomed(): boolean {
    return this.#welcomed
  }

  /** Bytes that wait for the peer. */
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
      this.#clock.soon(() => this.#flush())
    }
    return true
  }

  close(): void {
    this.#ended = true
    this.#welcomed = false
    this.#deadline.cancel()
    this.#items = []
    this.#stream.cancel()
    this.#client.close()
  }

  #welcome(): void {
    this.#deadline.cancel()
    this.#welcomed = true
    this.#stream.resume()
    this.#handlers.onWelcome()
  }

  #end(reason: string, fenceReason?: FenceReason): void {
    if (this.#ended) return
    this.close()
    this.#handlers.onEnd(reason, fenceReason)
  }

  #flush(): void {
    this.#flushDue = false
    if (this.#ended || this.#frameBytes > 0 || this.#items.length === 0) return
    const frame = encodeItems(this.#takeFrame())
    this.#deadline = this.#clock.after(DRAIN_MS, () =>
      this.#end(`the peer did not read a frame within ${DRAIN_MS} ms`),
    )
    this.#stream.write(frame, () => {
      this.#deadline.cancel()
      this.#frameBytes = 0
      this.#flush()
    })
  }

  #takeFrame(): PeerItem[] {
    let count = 0
    while (count < this.#items.length && this.#frameBytes < FRAME_BYTES)
      this.#frameBytes += itemBytes(this.#items[count++]!)
    this.#itemBytes -= this.#frameBytes
    return this.#items.splice(0, count)
  }
}
