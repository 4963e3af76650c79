import { constants, type ServerHttp2Stream } from 'node:http2'
import { Metadata, ServerInterceptingCall, type ServerInterceptingCallInterface, status } from '@grpc/grpc-js'
import type { CallHeaders } from './call-headers.js'
import type { CallInput } from './call-input.js'
import { CallSteps } from './call-steps.js'
import type { PortCall, PortConnection } from './connection.js'
import { CALL_BYTES, MESSAGE_BYTES, PIECE_BYTES } from './limits.js'
import { MESSAGE_HEAD_BYTES, MessageEnds } from './message-ends.js'

type BaseCall = ServerInterceptingCallInterface
type CallListener = Parameters<BaseCall['start']>[0]
/** The status with which gRPC ends a call. */
export type GrpcStatus = Parameters<BaseCall['sendStatus']>[0]

/** Counts what calls use, and enforces the limits of the port. */
export interface CallMeter {
  /** As of the last sweep. */
  readonly nowMs: number
  after(delayMs: number, action: () => void): { cancel(): void }
  /** Runs `action` in this turn of the event loop or a later one, unless the call is closed by then. Connections take turns. */
  schedule(connection: PortConnection, steps: CallSteps, action: () => void): void
  /** Runs `action` now, or schedules it if many writes have completed: one frame can open the windows of all calls. */
  afterWrite(connection: PortConnection, steps: CallSteps, action: () => void): void
  /** Adds `bytes`, which may be negative, to the received data that is kept. */
  countReceived(connection: PortConnection, bytes: number): void
  /** Adds `bytes`, which may be negative, to the replies that wait for the client. */
  replyWaits(connection: PortConnection, bytes: number): void
  /** A complete message has arrived. */
  messageReceived(connection: PortConnection): void
  /** Closes the connection, because its client can only mean harm. */
  closeAbusive(connection: PortConnection, reason: string): void
  tooLarge(what: string, bytes: number, max: number): GrpcStatus
  /** Returns why the connection can't get a reply now, or undefined. */
  replyRefusal(connection: PortConnection): GrpcStatus | undefined
}

/** What is known of a call when it starts. */
export interface NewCall {
  readonly stream: ServerHttp2Stream
  readonly connection: PortConnection
  readonly headers: CallHeaders
  readonly input: CallInput
  readonly messageBytesMax: number
  /** The client sends a stream of messages, and not a single request. */
  readonly isStreaming: boolean
  /** If defined, the call is refused with this status. */
  readonly refusal: GrpcStatus | undefined
}

/** A message may arrive in this many pieces of any size. */
const PIECES_FREE = 256
/** gRPC creates objects for all messages of a piece at once. A piece may have this many of any size. */
const MESSAGES_FREE = 512
/** On average, in a piece with more messages. */
const MESSAGE_BYTES_MIN = 16
/**
 * Messages of a piece that are read at once. A piece may have thousands, and so may those of a thousand other calls.
 */
const READS_AT_ONCE = 16
/** After the server has ended a call, the client has this long to end it too. */
const END_MS = 2_000

/** Counts the memory that a call uses. Ends the call if that exceeds the limits, or is used for too long. */
export class MeteredCall extends ServerInterceptingCall implements PortCall {
  readonly #base: BaseCall
  readonly #meter: CallMeter
  readonly #stream: ServerHttp2Stream
  readonly #connection: PortConnection
  readonly #isStreaming: boolean
  readonly #refusal: GrpcStatus | undefined
  readonly #messageBytesMax: number
  readonly #headers: CallHeaders
  readonly #input: CallInput
  readonly #steps: CallSteps
  readonly #deadline: { cancel(): void } | undefined
  /** The part of the next message that has arrived, and the number of its pieces. */
  #partBytes = 0
  #pieces = 0
  readonly #messageEnds = new MessageEnds()
  /** Complete messages that the service has not read. */
  #messages = 0
  /** Since when the rest of a message or of the request is awaited; undefined if none is. */
  #awaitedSinceMs: number | undefined
  /** 0 once the request, or the first message of a stream, is complete. */
  #silentCallBytes = CALL_BYTES
  #untakenBytes = 0
  #hasSentMetadata = false
  /** Messages read since the last piece arrived. Not reset while a reply waits. */
  #reads = 0
  #arrivalsSeen = 0
  #isTooLarge = false
  #isSending = false
  /** While a reply waits, no requests are read: otherwise the replies to thousands of them would be kept. */
  #readWhenSent = false
  #endedMs: number | undefined
  /** The client cancelled the call. */
  #isCancelled = false
  #isClosed = false

  constructor(base: BaseCall, meter: CallMeter, call: NewCall) {
    super(base)
    this.#base = base
    this.#meter = meter
    const { stream, connection, headers, input, messageBytesMax, isStreaming, refusal } = call
    this.#stream = stream
    this.#connection = connection
    this.#isStreaming = isStreaming
    this.#refusal = refusal
    this.#messageBytesMax = messageBytesMax
    this.#awaitedSinceMs = meter.nowMs
    this.#headers = headers
    this.#input = input
    this.#steps = new CallSteps(stream)
    meter.countReceived(connection, headers.bytes + CALL_BYTES)
    const { deadlineMs } = headers
    if (deadlineMs < Number.POSITIVE_INFINITY)
      this.#deadline = meter.after(Math.max(0, deadlineMs - Date.now()), () =>
        this.#endLate('the deadline of the call has passed'),
      )
    // Before gRPC's own listener, so that data is counted before it is delivered.
    stream.prependListener('data', (piece: Buffer) => this.#receive(piece))
  }

  get isRefused(): boolean {
    return this.#refusal !== undefined
  }

  override start(listener: CallListener): void {
    if (this.#refusal !== undefined) return this.sendStatus(this.#refusal)
    this.#base.start({
      onReceiveMetadata: (metadata) => listener.onReceiveMetadata(metadata),
      onReceiveMessage: (message) => {
        this.#messageDelivered(message)
        listener.onReceiveMessage(message)
      },
      onReceiveHalfClose: () => {
        this.#endSilence()
        this.#awaitedSinceMs = undefined
        // One read of the socket may end hundreds of calls, and the service handles the request or ends the stream.
        this.#meter.schedule(this.#connection, this.#steps, () => this.#deliverEnd(listener))
      },
      onCancel: () => {
        this.#isCancelled = true
        listener.onCancel()
      },
    })
  }

  /** Messages that are not read stay in the socket, so no timeout applies to them. */
  override startRead(): void {
    if (this.#partBytes > 0) this.#awaitedSinceMs ??= this.#meter.nowMs
    if (++this.#reads <= READS_AT_ONCE) this.#base.startRead()
    else if (this.#isSending) this.#readWhenSent = true
    else this.#readLater()
  }

  override getDeadline(): number {
    return this.#headers.deadlineMs
  }

  override sendMetadata(metadata: Metadata): void {
    this.#hasSentMetadata = true
    metadata.set('grpc-accept-encoding', 'identity')
    this.#base.sendMetadata(metadata)
  }

  override sendMessage(message: unknown, callback: () => void): void {
    const refused = this.#meter.replyRefusal(this.#connection)
    if (refused !== undefined) return this.sendStatus(refused)
    if (!this.#hasSentMetadata) this.sendMetadata(new Metadata())
    const before = this.#stream.writableLength
    let bytes = 0
    this.#isSending = true
    this.#base.sendMessage(message, () => {
      this.#countReply(-bytes)
      this.#meter.afterWrite(this.#connection, this.#steps, () => {
        this.#isSending = false
        // This may send the next reply.
        callback()
        if (!this.#isSending && this.#readWhenSent) this.#readLater()
      })
    })
    bytes = this.#stream.writableLength - before
    this.#countReply(bytes)
  }

  override sendStatus(status: GrpcStatus): void {
    this.#base.sendStatus(status)
  }

  sweep(nowMs: number, messageMsMax: number): void {
    if (this.#awaitedSinceMs !== undefined && nowMs - this.#awaitedSinceMs > messageMsMax) {
      this.#awaitedSinceMs = undefined
      this.#endLate(`the request was not complete after ${messageMsMax} ms; try again`)
    }
    if (!this.#stream.writableEnded || this.#untakenBytes > 0) return
    this.#endedMs ??= nowMs
    if (nowMs - this.#endedMs <= END_MS) return
    this.#endedMs = Number.POSITIVE_INFINITY
    this.#meter.schedule(this.#connection, this.#steps, () => this.#stream.close(constants.NGHTTP2_NO_ERROR))
  }

  onClosed(): void {
    this.#keepPart(0)
    const messageBytes = this.#messages * MESSAGE_BYTES
    this.#meter.countReceived(this.#connection, -this.#headers.bytes - messageBytes)
    this.#endSilence()
    this.#countReply(-this.#untakenBytes)
    this.#deadline?.cancel()
    this.#steps.close()
    this.#isClosed = true
  }

  /** Not at once, because many calls may end at the same time. */
  #endLate(details: string): void {
    this.#meter.schedule(this.#connection, this.#steps, () => {
      if (!this.#isCancelled) this.sendStatus({ code: status.DEADLINE_EXCEEDED, details })
    })
  }

  #readLater(): void {
    this.#readWhenSent = false
    this.#meter.schedule(this.#connection, this.#steps, () => this.#base.startRead())
  }

  /**
   * The request is complete. If it is not a stream, the service gets it now, and gRPC keeps it until the call is
   * closed.
   */
  #deliverEnd(listener: CallListener): void {
    if (this.#isCancelled) return
    if (this.#isStreaming) this.#keepPart(0)
    listener.onReceiveHalfClose()
  }

  #receive(piece: Buffer): void {
    this.#input.onRead(piece)
    // gRPC drops the data of such calls.
    if (this.#isClosed || this.#isCancelled || this.isRefused) return
    const messages = this.#messageEnds.countIn(piece)
    // Thousands of pieces may have waited. Only those that arrive now are paced by the reads of the socket.
    if (!this.#isSending && this.#input.arrivals > this.#arrivalsSeen) this.#reads = 0
    this.#arrivalsSeen = this.#input.arrivals
    this.#messages += messages
    this.#partBytes += piece.length
    this.#pieces++
    this.#awaitedSinceMs ??= this.#meter.nowMs
    this.#meter.countReceived(this.#connection, piece.length + PIECE_BYTES + messages * MESSAGE_BYTES)
    const max = this.#messageBytesMax
    if (messages > MESSAGES_FREE && piece.length < messages * MESSAGE_BYTES_MIN)
      this.#closeAbusive(`${messages} messages in ${piece.length} bytes`)
    else if (this.#pieces > PIECES_FREE && this.#partBytes < this.#pieces * PIECE_BYTES)
      this.#closeAbusive(`a message in ${this.#pieces} pieces of less than ${PIECE_BYTES} bytes`)
    else if (this.#partBytes > max + MESSAGE_HEAD_BYTES && !this.#isTooLarge) this.#refuseTooLarge()
  }

  #closeAbusive(reason: string): void {
    this.#stream.pause()
    this.#meter.closeAbusive(this.#connection, reason)
  }

  /**
   * If messages are passed as bytes, the rest of the last piece is known, and belongs to the next message. Else it
   * counts as 0.
   */
  #messageDelivered(message: unknown): void {
    // The service may begin to read when the call has ended, and no longer counts.
    if (this.#isClosed) return
    this.#meter.messageReceived(this.#connection)
    const isBytes = message instanceof Uint8Array
    this.#messages--
    this.#meter.countReceived(this.#connection, -MESSAGE_BYTES)
    if (!this.#isStreaming) return
    this.#endSilence()
    this.#keepPart(isBytes ? Math.max(0, this.#partBytes - message.length - MESSAGE_HEAD_BYTES) : 0)
    this.#awaitedSinceMs = undefined
  }

  #endSilence(): void {
    this.#meter.countReceived(this.#connection, -this.#silentCallBytes)
    this.#silentCallBytes = 0
  }

  /** Of the data that has arrived, `partBytes` are left: the beginning of the next message, in one piece. */
  #keepPart(partBytes: number): void {
    const pieces = partBytes > 0 ? 1 : 0
    const fewer = this.#partBytes - partBytes + PIECE_BYTES * (this.#pieces - pieces)
    this.#partBytes = partBytes
    this.#pieces = pieces
    this.#meter.countReceived(this.#connection, -fewer)
  }

  #countReply(bytes: number): void {
    if (this.#isClosed || bytes === 0) return
    this.#untakenBytes += bytes
    this.#meter.replyWaits(this.#connection, bytes)
  }

  #refuseTooLarge(): void {
    this.#isTooLarge = true
    this.#awaitedSinceMs = undefined
    this.sendStatus(this.#meter.tooLarge('a message', this.#partBytes, this.#messageBytesMax))
  }
}
