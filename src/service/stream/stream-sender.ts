import type { Timer } from '../../platform/clock.js'
import type { QueuedWork } from '../../platform/work-queue.js'
import { NODE_LIMITS } from '../../protocol/node-limits.js'
import type { RefusalError } from '../../protocol/refusal.js'
import { type NodeBuffer, StreamBuffer } from '../admission/buffered-bytes.js'
import type { Charge } from '../link/charge.js'
import { queuedTimer } from '../requests/queued-timer.js'
import type { ServiceContext } from '../service-context.js'
import type { ClientStream } from './client-stream.js'
import { Outgoing } from './outgoing.js'

/** How a stream ends after its last reply: with a final frame, or with a refusal. */
interface StreamEnding {
  readonly frame?: Uint8Array
  readonly refusal?: RefusalError
}

export interface SendingStream {
  /** Ends the stream of a slow consumer. `when` completes the message "the client left N bytes unread …". */
  cutOff(when: string): void
}

/** Sends the frames of one stream, one at a time and no faster than its client reads them. */
export class StreamSender {
  readonly buffer: StreamBuffer
  /** Call `sendSoon` after adding anything to this queue. */
  readonly outgoing: Outgoing
  readonly #context: ServiceContext
  readonly #client: ClientStream
  readonly #stream: SendingStream
  #due: QueuedWork | undefined
  #isSending = false
  #withheld: Charge[] | undefined
  #unreadTimer: Timer | undefined
  #ending: StreamEnding | undefined

  constructor(context: ServiceContext, nodeBuffer: NodeBuffer, client: ClientStream, stream: SendingStream) {
    this.buffer = new StreamBuffer(nodeBuffer.shareOf(client.connection))
    this.outgoing = new Outgoing(this.buffer, context.replica.machine.hashSeed)
    this.#context = context
    this.#client = client
    this.#stream = stream
  }

  sendSoon(): void {
    if (!this.#isSending)
      this.#due ??= this.#context.replyQueue.add(this.#client.connection, () => this.#sendNext())
    else this.#watchReader()
  }

  /** Returns the credit of an answered request as soon as the buffer has room for further replies. */
  release(charge: Charge): void {
    if (!this.buffer.isFull) return charge.release()
    this.#withheld ??= []
    this.#withheld.push(charge)
  }

  endAfterReplies(ending: StreamEnding): void {
    this.#ending = ending
    this.sendSoon()
  }

  endNow(refusal: RefusalError | undefined): void {
    this.discard()
    this.#client.end(refusal)
  }

  discard(): void {
    this.#unreadTimer?.cancel()
    this.#due?.cancel()
    this.#due = undefined
    this.outgoing.clear()
    this.#releaseWithheld()
    this.#ending = undefined
  }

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
      this.#unreadTimer?.cancel()
      this.#unreadTimer = undefined
      this.#continue()
    })
    this.#releaseWithheld()
    this.#continue()
    return false
  }

  #continue(): void {
    if (!this.outgoing.isEmpty || this.#ending !== undefined) this.sendSoon()
  }

  #releaseWithheld(): void {
    if (this.#withheld === undefined || this.buffer.isFull) return
    for (const charge of this.#withheld) charge.release()
    this.#withheld = undefined
  }

  /**
   * Cuts the client off if a single frame stays unwritten for too long. A slow but steady reader is not cut
   * off.
   */
  #watchReader(): void {
    const { unreadMsMax: ms } = NODE_LIMITS
    this.#unreadTimer ??= queuedTimer(this.#context, this.#client.connection, ms, () =>
      this.#stream.cutOff(`for ${ms} ms`),
    )
  }
}
