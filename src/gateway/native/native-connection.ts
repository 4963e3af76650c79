import { systemClock } from '../../platform/clock.js'
import type { AcceptedConnection } from '../../platform/net/accepted-connection.js'
import {
  CallFrameReader,
  CallFrameWriter,
  FRAME,
  NO_PAYLOAD,
  OversizedFrameError,
  PREFACE,
} from '../../protocol/frames.js'
import { CallStart, Refusal } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { contractMethod } from '../../protocol/methods.js'
import { NODE_LIMITS } from '../../protocol/node-limits.js'
import { RefusalError, toRefusal } from '../../protocol/refusal.js'
import { AUTHORIZATION_LENGTH_MAX, MESSAGE_BYTES_MAX } from '../../protocol/request-limits.js'
import { ClientConnection } from '../admission/client-connection.js'
import type { CallRelay } from '../admission/relay.js'
import type { CallListener, RelayedCall } from '../admission/relayed-call.js'

/** Room for the largest request, plus the other fields of a `CallStart`. */
const FRAME_BYTES_MAX = MESSAGE_BYTES_MAX.attach + 2 * AUTHORIZATION_LENGTH_MAX
/** With this many unwritten bytes, the connection stops reading and pauses its streams. */
const CONGESTED_BYTES = 256 * 1024
const PING_BYTES_MAX = 8
/** The time that a client gets to read why its connection is being closed. */
const LINGER_MS = 1_000

/** A connection that speaks the native protocol: see docs/internals/writing-a-client.md. */
export class NativeConnection {
  readonly #accepted: AcceptedConnection
  readonly #connection: ClientConnection
  readonly #reader: CallFrameReader
  readonly #writer: CallFrameWriter
  /** The calls in progress, keyed by the client's call numbers. */
  readonly #calls = new Map<number, RelayedCall>()
  readonly #pausedStreams = new Set<RelayedCall>()
  /** The part of the preface that has not arrived yet. */
  #preface = PREFACE
  #isPaused = false
  #isCongested = false
  #isDraining = false
  #isEnded = false

  constructor(relay: CallRelay, accepted: AcceptedConnection) {
    const { socket } = accepted
    this.#accepted = accepted
    this.#connection = new ClientConnection(relay, accepted, {
      callsMax: NODE_LIMITS.nativeCallsMax,
      flow: { id: accepted.key, protocol: 'native' },
      hasLightStreams: true,
      onPaused: (isPaused) => {
        this.#isPaused = isPaused
        this.#readIfRoom()
      },
    })
    this.#reader = new CallFrameReader(FRAME_BYTES_MAX, this.#onFrame)
    this.#writer = new CallFrameWriter(systemClock, (bytes) => {
      if (socket.writable && !socket.write(bytes, this.#onWritten)) accepted.onBuffered(bytes.length)
    })
    accepted.onDrain = () => {
      this.#isDraining = true
      this.#endIfDrained()
    }
    socket.write(PREFACE)
    socket.on('data', (piece: Buffer) => this.#read(piece))
    socket.once('close', () => this.#connection.close())
    socket.resume()
  }

  #read(piece: Buffer): void {
    if (this.#isEnded) return
    const prefaceBytes = Math.min(this.#preface.length, piece.length)
    if (prefaceBytes > 0) {
      if (!this.#preface.startsWith(piece.toString('latin1', 0, prefaceBytes)))
        return this.#fail('UNSUPPORTED', `the connection must begin with ${JSON.stringify(PREFACE)}`)
      this.#preface = this.#preface.slice(prefaceBytes)
    }
    const bytesBefore = this.#reader.bufferedBytes
    try {
      this.#reader.read(prefaceBytes === 0 ? piece : piece.subarray(prefaceBytes))
    } catch (error) {
      if (!(error instanceof OversizedFrameError)) throw error
      this.#fail('LIMIT', error.message)
    }
    this.#accepted.heldBytes += this.#reader.bufferedBytes - bytesBefore
  }

  /** Unknown frame types are ignored, as are frames for a call that has just ended. */
  readonly #onFrame = (type: number, number: number, payload: Buffer): void => {
    if (this.#isEnded) return
    if (type === FRAME.message) this.#calls.get(number)?.send(payload)
    else if (type === FRAME.open) this.#open(number, payload)
    else if (type === FRAME.resume) this.#calls.get(number)?.resume()
    else if (type === FRAME.end) this.#remove(number)?.cancel()
    else if (type === FRAME.ping) this.#send(FRAME.pong, number, payload.subarray(0, PING_BYTES_MAX))
  }

  #open(number: number, payload: Buffer): void {
    if (number === 0 || this.#calls.has(number))
      return this.#fail('INVALID', 'a new call needs a number above 0 that no call in progress has')
    const start = startIn(payload)
    if (start === undefined)
      return this.#sendEnd(number, new RefusalError('INVALID', 'a call must begin with a CallStart'))
    const method = contractMethod(start.method)
    if (method === undefined) {
      const problem = `this node has no call ${JSON.stringify(start.method.slice(0, 64))}`
      return this.#sendEnd(
        number,
        new RefusalError('UNSUPPORTED', `${problem}; check the name, or upgrade it`),
      )
    }
    const { authorization, timeoutMs } = start
    const isAttach = method === 'attach'
    const request = isAttach && start.request.length === 0 ? undefined : start.request
    const listener: CallListener = {
      onResponse: (response) => {
        this.#send(FRAME.message, number, response)
        if (!isAttach || !this.#isCongested || this.#pausedStreams.has(call)) return
        this.#pausedStreams.add(call)
        call.pause()
      },
      onEnd: (refusal) => {
        this.#sendEnd(number, refusal)
        this.#remove(number)
      },
    }
    const call = this.#connection.open({ method, request, authorization, timeoutMs }, listener)
    this.#calls.set(number, call)
  }

  #remove(number: number): RelayedCall | undefined {
    const call = this.#calls.get(number)
    this.#calls.delete(number)
    this.#pausedStreams.delete(call!)
    this.#endIfDrained()
    return call
  }

  #sendEnd(number: number, refusal: RefusalError | undefined): void {
    this.#send(FRAME.end, number, refusal ? Refusal.encode(toRefusal(refusal)).finish() : NO_PAYLOAD)
  }

  #send(type: number, number: number, payload: Uint8Array): void {
    this.#writer.add(type, number, payload)
    if (this.#isCongested || this.#unwrittenBytes < CONGESTED_BYTES) return
    this.#isCongested = true
    this.#readIfRoom()
  }

  get #unwrittenBytes(): number {
    return this.#accepted.socket.writableLength + this.#writer.bufferedBytes
  }

  readonly #onWritten = (): void => {
    if (!this.#isCongested || this.#unwrittenBytes >= CONGESTED_BYTES) return
    this.#isCongested = false
    for (const stream of this.#pausedStreams) stream.resume()
    this.#pausedStreams.clear()
    this.#readIfRoom()
  }

  #readIfRoom(): void {
    const { socket } = this.#accepted
    if (!this.#isEnded && (this.#isPaused || this.#isCongested)) socket.pause()
    else socket.resume()
  }

  /** Closes the connection, and sends the reason as the end of call 0. */
  #fail(code: RefusalError['code'], message: string): void {
    this.#sendEnd(0, new RefusalError(code, message))
    this.#end()
    setTimeout(() => this.#accepted.cut('it does not speak the native protocol correctly'), LINGER_MS).unref()
  }

  #endIfDrained(): void {
    if (this.#isDraining && this.#calls.size === 0) this.#end()
  }

  /**
   * Keeps reading after the end, because unread data would turn the close into a reset and lose the last
   * frames.
   */
  #end(): void {
    this.#isEnded = true
    this.#connection.close()
    this.#writer.flush()
    this.#accepted.socket.end().resume()
  }
}

/** Returns the bytes that refuse a connection: the preface, and the end of call 0. */
export function refusalOfConnection(refusal: RefusalError): Buffer {
  const pieces: Uint8Array[] = [Buffer.from(PREFACE)]
  const writer = new CallFrameWriter(systemClock, (bytes) => pieces.push(bytes))
  writer.add(FRAME.end, 0, Refusal.encode(toRefusal(refusal)).finish())
  writer.flush()
  return Buffer.concat(pieces)
}

function startIn(payload: Buffer): CallStart | undefined {
  try {
    return CallStart.decode(payload)
  } catch {
    return undefined
  }
}
