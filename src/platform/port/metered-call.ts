import { constants, type ServerHttp2Stream } from 'node:http2'
import {
  Metadata,
  ServerInterceptingCall,
  type ServerInterceptingCallInterface,
  type ServerMethodDefinition,
  status,
} from '@grpc/grpc-js'
import type { CallHeaders } from './call-headers.js'
import type { CallInput } from './call-input.js'
import { CallSteps, REQUEST_BYTES_PER_STEP, STEPS_PER_ACTION } from './call-steps.js'
import type { PortCall, PortConnection } from './connection.js'
import { CALL_BYTES } from './limits.js'
import type { MessageHead } from './message-buffer.js'

type BaseCall = ServerInterceptingCallInterface
type CallListener = Parameters<BaseCall['start']>[0]
/** The status with which gRPC ends a call. */
export type GrpcStatus = Parameters<BaseCall['sendStatus']>[0]

type PortAuthContext = ReturnType<BaseCall['getAuthContext']> & { readonly connection: PortConnection }

/**
 * The connection on which a call has arrived, also if that is closed by now. Never look up an identity by the address of a call: calls
 * outlive their connection for some turns, and another client may have its address by then.
 */
export function connectionOfCall(call: Pick<BaseCall, 'getAuthContext'>): PortConnection {
  return (call.getAuthContext() as PortAuthContext).connection
}

/** Counts what calls use, and enforces the limits of the port. */
export interface CallMeter {
  /** As of the last sweep. */
  readonly nowMs: number
  after(delayMs: number, action: () => void): { cancel(): void }
  /**
   * Runs `action` in this turn of the event loop or a later one, unless the call is closed by then. Connections take turns.
   * `countsAs`: that many steps of the turn.
   */
  schedule(connection: PortConnection, steps: CallSteps, action: () => void, countsAs?: number): void
  /** As `schedule`, for an action that reads a message of this size. */
  scheduleReading(connection: PortConnection, steps: CallSteps, read: () => void, bytes: number): void
  /** Runs `action` now, or schedules it if many writes have completed: one frame can open the windows of all calls. */
  afterWrite(connection: PortConnection, steps: CallSteps, action: () => void): void
  /** Whether this turn may pass another message to a service: one read of a socket can complete those of hundreds of calls. */
  hasTimeForMessage(connection: PortConnection, bytes: number): boolean
  /** Calls `action`, which passes a message to a service, and measures it. */
  deliver(connection: PortConnection, action: () => void): void
  /** Adds `bytes`, which may be negative, to the received data that is kept. */
  countReceived(connection: PortConnection, bytes: number): void
  /** Adds `bytes`, which may be negative, to the replies that wait for the client. */
  replyWaits(connection: PortConnection, bytes: number): void
  /** The call fails with a status that has this text. */
  countStatus(connection: PortConnection, stream: ServerHttp2Stream, text: string): void
  /** A complete message has arrived. */
  messageReceived(connection: PortConnection): void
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
  readonly method: ServerMethodDefinition<unknown, unknown>
  /** If defined, the call is refused with this status. */
  readonly refusal: GrpcStatus | undefined
  /** It is beyond the limits on calls, and does not count towards them. */
  readonly isSpare: boolean
}

/** Messages that are read one after the other. Thousands may have arrived, and as many for a thousand other calls. */
const READS_AT_ONCE = 16
/** After the server has ended a call, the client has this long to end it too. */
const END_MS = 2_000
const COMPRESSED: GrpcStatus = {
  code: status.UNIMPLEMENTED,
  details: 'compression is not supported; send the request without it',
  metadata: withoutCompression(new Metadata()),
}
const UNREADABLE: GrpcStatus = { code: status.INTERNAL, details: "the request can't be read" }

/**
 * Passes the messages of a call to its service, and counts the memory that the call uses. Ends the call if that exceeds the
 * limits, or is used for too long.
 */
export class MeteredCall extends ServerInterceptingCall implements PortCall {
  readonly isCounted: boolean
  readonly #base: BaseCall
  readonly #meter: CallMeter
  readonly #stream: ServerHttp2Stream
  readonly #connection: PortConnection
  readonly #method: NewCall['method']
  readonly #refusal: GrpcStatus | undefined
  readonly #messageBytesMax: number
  readonly #headers: CallHeaders
  readonly #input: CallInput
  readonly #steps: CallSteps
  readonly #deadline: { cancel(): void } | undefined
  #listener: CallListener | undefined
  /** Of a request that is not a stream: gRPC keeps it until the call is closed. */
  #requestBytes = 0
  /** Since when the rest of a message or of the request is awaited; undefined if none is. */
  #awaitedSinceMs: number | undefined
  /** 0 once the request, or the first message of a stream, is complete. */
  #silentCallBytes = CALL_BYTES
  #untakenBytes = 0
  #hasSentMetadata = false
  /** Messages that were read one after the other. Not reset while a reply waits. */
  #reads = 0
  #isSending = false
  /** While a reply waits, only a few requests are read: otherwise the replies to thousands of them would be kept. */
  #readWhenSent = false
  #endedMs: number | undefined
  /** The client has cancelled the call, or its status is sent. */
  #isOver = false
  #isClosed = false

  constructor(base: BaseCall, meter: CallMeter, call: NewCall) {
    super(base)
    this.#base = base
    this.#meter = meter
    const { stream, connection, headers, input, messageBytesMax, method, refusal } = call
    this.#stream = stream
    this.#connection = connection
    this.#method = method
    this.#refusal = refusal
    this.isCounted = refusal === undefined && !call.isSpare
    this.#messageBytesMax = messageBytesMax
    this.#awaitedSinceMs = meter.nowMs
    this.#headers = headers
    this.#input = input
    this.#steps = new CallSteps()
    meter.countReceived(connection, headers.bytes + CALL_BYTES)
    const { deadlineMs } = headers
    if (deadlineMs < Number.POSITIVE_INFINITY)
      this.#deadline = meter.after(Math.max(0, deadlineMs - Date.now()), () =>
        this.#endLate('the deadline of the call has passed'),
      )
  }

  override start(listener: CallListener): void {
    if (this.#refusal !== undefined) return this.sendStatus(this.#refusal)
    this.#listener = listener
    // gRPC gets no data, so it reports neither messages nor their end.
    this.#base.start({
      ...listener,
      onCancel: () => {
        this.#isOver = true
        this.#input.discard()
        listener.onCancel()
      },
    })
  }

  override startRead(): void {
    if (++this.#reads <= READS_AT_ONCE) queueMicrotask(this.#readIfTime)
    else if (this.#isSending) this.#readWhenSent = true
    else this.#readLater()
  }

  override getAuthContext(): PortAuthContext {
    return { connection: this.#connection }
  }

  override getDeadline(): number {
    return this.#headers.deadlineMs
  }

  override sendMetadata(metadata: Metadata): void {
    this.#hasSentMetadata = true
    this.#base.sendMetadata(withoutCompression(metadata))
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

  override sendStatus(ending: GrpcStatus): void {
    this.#input.discard()
    if (ending.code !== status.OK && !this.#isOver)
      this.#meter.countStatus(this.#connection, this.#stream, ending.details)
    this.#base.sendStatus(ending)
  }

  sweep(nowMs: number, messageMsMax: number): void {
    // Messages that the service does not read have no timeout: the client can't send them.
    if (this.#input.isInMessage) this.#awaitedSinceMs ??= nowMs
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
    this.#meter.countReceived(this.#connection, -this.#headers.bytes - this.#requestBytes)
    this.#endSilence()
    this.#countReply(-this.#untakenBytes)
    this.#deadline?.cancel()
    this.#steps.close()
    this.#isClosed = true
  }

  /** Not at once, because many calls may end at the same time. */
  #endLate(details: string): void {
    this.#meter.schedule(this.#connection, this.#steps, () => {
      if (!this.#isOver) this.sendStatus({ code: status.DEADLINE_EXCEEDED, details })
    })
  }

  #readLater(): void {
    this.#readWhenSent = false
    this.#meter.scheduleReading(
      this.#connection,
      this.#steps,
      this.#readInStep,
      this.#input.readableBytes ?? 0,
    )
  }

  readonly #readInStep = (): void => {
    if (!this.#isSending) this.#reads = 0
    this.#read()
  }

  readonly #onReadable = (): void => {
    if (!this.#isSending) this.#reads = 0
    this.#readIfTime()
  }

  /** A read that finds nothing is never delayed: it makes the call listen for its next message. */
  readonly #readIfTime = (): void => {
    const bytes = this.#input.readableBytes
    if (bytes === undefined || this.#meter.hasTimeForMessage(this.#connection, bytes)) this.#read()
    else this.#readLater()
  }

  #read(): void {
    if (this.#stream.closed || this.#stream.destroyed) return
    const read = this.#input.read(this.#onReadable)
    if (read?.kind === 'message') this.#deliver(read.bytes)
    else if (read?.kind === 'unacceptable') this.#refuseMessage(read)
    else if (read?.kind === 'end') this.#deliverEnd()
  }

  #deliver(bytes: Buffer): void {
    this.#meter.messageReceived(this.#connection)
    // There may have been no room for the connection.
    if (this.#connection.isClosing) return
    if (this.#method.requestStream) this.#endWaiting()
    else {
      this.#requestBytes += bytes.length
      this.#meter.countReceived(this.#connection, bytes.length)
    }
    this.#meter.deliver(this.#connection, () => this.#passToService(bytes))
  }

  #passToService(bytes: Buffer): void {
    let message: unknown
    try {
      message = this.#method.requestDeserialize(bytes)
    } catch {
      return this.sendStatus(UNREADABLE)
    }
    this.#listener!.onReceiveMessage(message)
  }

  /** Not at once: one read of the socket may end hundreds of calls, and the service handles the request or ends the stream. */
  #deliverEnd(): void {
    this.#endWaiting()
    // The client may have ended in the middle of a message.
    this.#input.discard()
    const deliver = (): void => {
      if (!this.#isOver) this.#listener!.onReceiveHalfClose()
    }
    this.#meter.schedule(
      this.#connection,
      this.#steps,
      deliver,
      STEPS_PER_ACTION + this.#requestBytes / REQUEST_BYTES_PER_STEP,
    )
  }

  #refuseMessage({ isCompressed, length }: MessageHead): void {
    this.#awaitedSinceMs = undefined
    this.sendStatus(
      isCompressed ? COMPRESSED : this.#meter.tooLarge('a message', length, this.#messageBytesMax),
    )
  }

  /** The request, or a message of a stream, is complete. */
  #endWaiting(): void {
    this.#awaitedSinceMs = undefined
    this.#endSilence()
  }

  #endSilence(): void {
    this.#meter.countReceived(this.#connection, -this.#silentCallBytes)
    this.#silentCallBytes = 0
  }

  #countReply(bytes: number): void {
    if (this.#isClosed || bytes === 0) return
    this.#untakenBytes += bytes
    this.#meter.replyWaits(this.#connection, bytes)
  }
}

/** Tells the client which encodings it may use. */
function withoutCompression(metadata: Metadata): Metadata {
  metadata.set('grpc-accept-encoding', 'identity')
  return metadata
}
