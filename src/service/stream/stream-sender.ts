import type { Timer } from '../../platform/clock.js'
import type { QueuedWork } from '../../platform/work-queue.js'
import type { RefusalError } from '../../protocol/refusal.js'
import { type NodeBuffer, StreamBuffer } from '../admission/buffered-bytes.js'
import { queuedTimer } from '../requests/queued-timer.js'
import type { ServiceContext } from '../service-context.js'
import type { ClientStream } from './client-stream.js'
import { Outgoing } from './outgoing.js'

/** A client that reads nothing for this long is cut off. */
const UNREAD_MS = 10_000
/** Replaces `UNREAD_MS` while the node overflows, because the notices of thousands of streams add up. */
const UNREAD_MS_IF_OVERFLOWING = 1_000

/** What follows everything else: a last frame, or a refusal. */
interface StreamEnding {
  readonly frame?: Uint8Array
  readonly refusal?: RefusalError
}

/** The stream whose frames are sent. */
export interface SendingStream {
  /** The client has read a frame, so there may be room for more replies. */
  onRead(): void
  /** The client is a slow consumer. `when` completes a message. */
  cutOff(when: string): void
}

/** Sends the frames of one stream, one at a time and no faster than its client reads them. */
export class StreamSender {
  readonly buffer: StreamBuffer
  /** `sendSoon` must follow each addition. */
  readonly outgoing: Outgoing
  readonly #context: ServiceContext
  readonly #client: ClientStream
  readonly #stream: SendingStream
  #due: QueuedWork | undefined
  #isSending = false
  #readFrames = 0
  #unreadTimer: Timer | undefined
  #ending: StreamEnding | undefined

  constructor(context: ServiceContext, nodeBuffer: NodeBuffer, client: ClientStream, stream: SendingStream) {
    this.buffer = new StreamBuffer(nodeBuffer)
    this.outgoing = new Outgoing(this.buffer, context.replica.machine.hashSeed)
    this.#context = context
    this.#client = client
    this.#stream = stream
  }

  sendSoon(): void {
    if (!this.#isSending)
      this.#due ??= this.#context.replyQueue.add(this.#client.connection, () => this.#sendNext())
    else if (this.buffer.isFull || this.buffer.isNodeFull) this.#watchReader()
  }

  endAfterReplies(ending: StreamEnding): void {
    this.#ending = ending
    this.sendSoon()
    this.#watchReader()
  }

  endNow(refusal: RefusalError | undefined): void {
    this.discard()
    this.#client.end(refusal)
  }

  /** Nothing more is sent. */
  discard(): void {
    this.#unreadTimer?.cancel()
    this.#due?.cancel()
    this.#due = undefined
    this.outgoing.clear()
    this.#ending = undefined
  }

  /** One step of the reply queue. */
  #sendNext(): false {
    const { outgoing } = this
    this.#due = undefined
    const frame = outgoing.nextFrame() ?? this.#ending?.frame
    if (frame === undefined) {
      if (this.#ending !== undefined) this.endNow(this.#ending.refusal)
      return false
    }
    if (outgoing.isEmpty && frame === this.#ending?.frame) this.#ending = {}
    this.#isSending = true
    this.#client.send(frame, () => {
      this.#isSending = false
      this.#readFrames++
      if (!outgoing.isEmpty || this.#ending !== undefined) this.sendSoon()
      this.#stream.onRead()
    })
    // Watches the reader, if the node is full.
    if (!outgoing.isEmpty) this.sendSoon()
    return false
  }

  /** A client that reads, however slowly, is not cut off. */
  #watchReader(): void {
    const readFrames = this.#readFrames
    const ms = this.buffer.isNodeOverflowing ? UNREAD_MS_IF_OVERFLOWING : UNREAD_MS
    this.#unreadTimer ??= queuedTimer(this.#context, this.#client.connection, ms, () => {
      this.#unreadTimer = undefined
      if (this.#readFrames === readFrames) this.#stream.cutOff(`for ${ms} ms`)
      else if (this.buffer.isFull || this.#ending !== undefined) this.#watchReader()
    })
  }
}
