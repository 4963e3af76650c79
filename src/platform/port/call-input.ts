import type { ServerHttp2Stream } from 'node:http2'
import { divertData } from './internals.js'
import { MessageBuffer, type MessageHead } from './message-buffer.js'

/** What a call reads next. `unacceptable`: a message that is compressed or too large, and may not have arrived yet. */
export type CallRead =
  | { readonly kind: 'message'; readonly bytes: Buffer }
  | ({ readonly kind: 'unacceptable' } & MessageHead)
  | { readonly kind: 'end' }

const END: CallRead = { kind: 'end' }

/**
 * Receives the messages of a call, and counts their data from its arrival until it is read. gRPC never sees it: it would keep
 * an object for each piece, decode all messages of a piece at once, and keep the last message until another one begins.
 *
 * While data is kept, the flow-control window of the call is opened only if a read waits for more.
 */
export class CallInput {
  readonly #messageBytesMax: number
  readonly #count: (bytes: number) => void
  readonly #wantData: () => void
  /** Undefined when data is discarded. */
  #buffer: MessageBuffer | undefined = new MessageBuffer()
  #countedBytes = 0
  #isEnded = false
  #onReadable: (() => void) | undefined

  /** `count` adds bytes, which may be negative, to the received data of the connection. */
  constructor(stream: ServerHttp2Stream, messageBytesMax: number, count: (bytes: number) => void) {
    this.#messageBytesMax = messageBytesMax
    this.#count = count
    this.#wantData = divertData(stream, (piece) => {
      this.#buffer?.push(piece)
      this.#recount()
      this.#wakeReader()
      return this.#buffer === undefined || this.#onReadable !== undefined
    })
    stream.once('close', () => this.discard())
    stream.once('end', () => {
      this.#isEnded = true
      this.#wakeReader()
    })
  }

  /** The length of the message that a read would find, acceptable or not; undefined if there is none. */
  get readableBytes(): number | undefined {
    return (this.#buffer?.hasMessage ? this.#buffer.head : this.#unacceptableHead)?.length
  }

  /** Whether a read waits for the rest of a message. */
  get isInMessage(): boolean {
    return this.#onReadable !== undefined && this.#countedBytes > 0
  }

  /**
   * Undefined if more data must arrive first: `onReadable` is then called when it has, after HTTP/2 has handled what it has
   * read. Also undefined, for good, after `discard`.
   */
  read(onReadable: () => void): CallRead | undefined {
    if (this.#buffer === undefined) return undefined
    const head = this.#unacceptableHead
    if (head !== undefined) return { kind: 'unacceptable', ...head }
    if (this.#buffer.hasMessage) {
      const bytes = this.#buffer.shift()
      this.#recount()
      return { kind: 'message', bytes }
    }
    if (this.#isEnded) return END
    this.#onReadable = onReadable
    this.#wantData()
    return undefined
  }

  /** Drops the data that has arrived, and all that follows. */
  discard(): void {
    if (this.#buffer === undefined) return
    this.#buffer = undefined
    this.#onReadable = undefined
    this.#recount()
    if (!this.#isEnded) this.#wantData()
  }

  get #unacceptableHead(): MessageHead | undefined {
    const head = this.#buffer?.head
    return head !== undefined && (head.isCompressed || head.length > this.#messageBytesMax) ? head : undefined
  }

  #wakeReader(): void {
    if (this.#onReadable === undefined) return
    if (!this.#isEnded && this.readableBytes === undefined) return
    queueMicrotask(this.#onReadable)
    this.#onReadable = undefined
  }

  #recount(): void {
    const bytes = this.#buffer?.length ?? 0
    if (bytes !== this.#countedBytes) this.#count(bytes - this.#countedBytes)
    this.#countedBytes = bytes
  }
}
