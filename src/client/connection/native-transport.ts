import type { Socket } from 'node:net'
import { systemClock } from '../../platform/clock.js'
import {
  CallFrameReader,
  CallFrameWriter,
  FRAME,
  NO_PAYLOAD,
  OversizedFrameError,
} from '../../protocol/frames.js'
import { CallStart, Refusal } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { UnreachableError } from '../errors.js'
import type { Problem } from '../ports.js'
import { toRefusedError } from '../refusals.js'
import { endedProblem } from './problems.js'
import {
  type CallHeader,
  type CallReceiver,
  type CallTransport,
  type Destination,
  PING_AFTER_MS,
  PONG_WITHIN_MS,
  RESPONSE_BYTES_MAX,
  type TransportCall,
} from './transport.js'

const TICK_MS = 1_000
const CALL_NUMBER_MAX = 2 ** 32 - 1

/** The native protocol, after the prefaces: see docs/internals/writing-a-client.md. */
export class NativeTransport implements CallTransport {
  readonly isDirect = true
  readonly #socket: Socket
  readonly #onBroken: (problem: UnreachableError) => void
  readonly #reader: CallFrameReader
  readonly #writer: CallFrameWriter
  readonly #calls = new Map<number, CallReceiver>()
  readonly #ticker = setInterval(() => this.#tick(), TICK_MS).unref()
  #lastNumber = 0
  /**
   * The time since data last arrived. It is counted in ticks, so that a blocked event loop does not look like
   * a silent node.
   */
  #silentMs = 0
  #isClosed = false

  /**
   * `onBroken` is called at most once. It must fail the open calls, because the transport does not notify
   * their receivers.
   */
  constructor(socket: Socket, { credentials }: Destination, onBroken: (problem: UnreachableError) => void) {
    this.#socket = socket
    this.#onBroken = onBroken
    this.#reader = new CallFrameReader(RESPONSE_BYTES_MAX, this.#onFrame)
    this.#writer = new CallFrameWriter(systemClock, (bytes) => socket.writable && socket.write(bytes))
    socket.on('data', (piece: Buffer) => this.#read(piece))
    socket.on('error', (error) => this.#break(endedProblem(credentials, error)))
    for (const event of ['end', 'close']) socket.on(event, () => this.#break(endedProblem(credentials)))
    socket.resume()
  }

  open(
    { method, request = NO_PAYLOAD, authorization, timeoutMs }: CallHeader,
    receiver: CallReceiver,
  ): TransportCall {
    do this.#lastNumber = (this.#lastNumber % CALL_NUMBER_MAX) + 1
    while (this.#calls.has(this.#lastNumber))
    const name = method[0]!.toUpperCase() + method.slice(1)
    const start = CallStart.encode({ method: name, request, authorization, timeoutMs }).finish()
    this.#calls.set(this.#lastNumber, receiver)
    this.#writer.add(FRAME.open, this.#lastNumber, start)
    return new NativeCall(this.#writer, this.#calls, this.#lastNumber)
  }

  setIdle(isIdle: boolean): void {
    if (isIdle) this.#socket.unref()
    else this.#socket.ref()
  }

  close(): void {
    this.#isClosed = true
    this.#calls.clear()
    clearInterval(this.#ticker)
    this.#socket.destroy()
  }

  #read(piece: Buffer): void {
    this.#silentMs = 0
    try {
      this.#reader.read(piece)
    } catch (error) {
      // The rest of this chunk is lost, so the connection cannot be read any further.
      this.#break(`a response could not be read: ${(error as Error).message}`)
      if (!(error instanceof OversizedFrameError)) throw error
    }
  }

  readonly #onFrame = (type: number, number: number, payload: Buffer): void => {
    const receiver = this.#calls.get(number)
    if (type === FRAME.message) return receiver?.onResponse(payload)
    if (type !== FRAME.end) return
    if (number === 0) return this.#break(`the node has ended the connection: ${problemIn(payload).message}`)
    this.#calls.delete(number)
    receiver?.onEnd(payload.length === 0 ? undefined : problemIn(payload))
  }

  #tick(): void {
    this.#silentMs += TICK_MS
    if (this.#silentMs === PING_AFTER_MS) {
      this.#writer.add(FRAME.ping, 0)
      this.#writer.flush()
    } else if (this.#silentMs === PING_AFTER_MS + PONG_WITHIN_MS)
      this.#break(`no reply to a ping within ${PONG_WITHIN_MS} ms`)
  }

  #break(problem: string): void {
    if (this.#isClosed) return
    this.close()
    this.#onBroken(new UnreachableError(problem))
  }
}

class NativeCall implements TransportCall {
  constructor(
    readonly writer: CallFrameWriter,
    readonly calls: Map<number, CallReceiver>,
    readonly number: number,
  ) {}

  send(request: Uint8Array): void {
    this.writer.add(FRAME.message, this.number, request)
  }

  resume(): void {
    this.writer.add(FRAME.resume, this.number)
  }

  cancel(): void {
    if (this.calls.delete(this.number)) this.writer.add(FRAME.end, this.number)
  }
}

function problemIn(payload: Buffer): Problem {
  try {
    return toRefusedError(Refusal.decode(payload))
  } catch {
    return new UnreachableError('the node sent a malformed refusal')
  }
}
