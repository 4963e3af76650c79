import type { Socket } from 'node:net'
import { systemClock } from '../../../src/platform/clock.js'
import { CallFrameReader, CallFrameWriter, FRAME, PREFACE } from '../../../src/protocol/frames.js'
import { CallStart, Refusal } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { codeOf } from '../../../src/protocol/refusal.js'
import type { Wire, WireCall, WireListener, WireMethod } from './contract-client.js'
import { authorizationOf, type Endpoint, socketTo } from './endpoint.js'
import { CANCELLED, CallFailure, DEADLINE, DISCONNECTED } from './lock-client.js'

const FRAME_BYTES_MAX = 64 * 1024 * 1024

/** A connection of the native protocol, as docs/internals/writing-a-client.md describes it. A call reconnects if need be. */
export class NativeWire implements Wire {
  readonly #endpoint: Endpoint
  readonly #calls = new Map<number, WireListener<Buffer>>()
  readonly #writer = new CallFrameWriter(systemClock, (bytes) => this.#socket?.write(bytes))
  #socket: Socket | undefined
  #lastNumber = 0
  #isClosed = false

  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint
  }

  open<Request, Response>(
    method: WireMethod<Request, Response>,
    request: Request,
    { onResponse, onEnd }: WireListener<Response>,
    timeoutMs = 0,
  ): WireCall<Request> {
    if (this.#isClosed) throw DISCONNECTED
    this.#socket ??= this.#connect()
    const number = ++this.#lastNumber
    const cancel = (failure = CANCELLED): void => {
      this.#writer.add(FRAME.end, number)
      this.#end(number, failure)
    }
    const timeout = timeoutMs > 0 ? setTimeout(cancel, timeoutMs, DEADLINE) : undefined
    this.#calls.set(number, {
      onResponse: (bytes) => {
        if (method.responseStream && !method.requestStream) this.#writer.add(FRAME.resume, number)
        onResponse(method.responseDeserialize(bytes))
      },
      onEnd: (failure) => {
        clearTimeout(timeout)
        onEnd(failure)
      },
    })
    const name = method.path.split('/').at(-1)!
    const start = {
      method: name,
      request: method.requestSerialize(request),
      timeoutMs,
      authorization: authorizationOf(this.#endpoint),
    }
    this.#writer.add(FRAME.open, number, CallStart.encode(start).finish())
    return { cancel, send: (next) => this.#send(number, method.requestSerialize(next)) }
  }

  close(): void {
    this.#isClosed = true
    this.#socket?.destroy()
  }

  #connect(): Socket {
    const socket = socketTo(this.#endpoint)
    const reader = new CallFrameReader(FRAME_BYTES_MAX, (type, number, payload) => {
      if (type === FRAME.message) this.#calls.get(number)?.onResponse(payload)
      else if (type === FRAME.end) this.#end(number, failureIn(payload))
    })
    let receivedBytes = 0
    socket.on('data', (piece: Buffer) => {
      reader.read(piece.subarray(Math.max(0, PREFACE.length - receivedBytes)))
      receivedBytes += piece.length
    })
    socket.on('error', () => undefined)
    socket.on('close', () => {
      this.#socket = undefined
      this.#writer.flush()
      for (const number of this.#calls.keys()) this.#end(number, DISCONNECTED)
    })
    socket.write(PREFACE)
    return socket
  }

  #send(number: number, request: Buffer): Promise<unknown> {
    this.#writer.add(FRAME.message, number, request)
    // Writes finish in order, so an empty one finishes after the frame.
    return new Promise((resolve) => setImmediate(() => this.#socket?.write('', resolve)))
  }

  #end(number: number, failure: CallFailure | undefined): void {
    const call = this.#calls.get(number)
    this.#calls.delete(number)
    call?.onEnd(failure)
  }
}

function failureIn(payload: Buffer): CallFailure | undefined {
  if (payload.length === 0) return undefined
  const refusal = Refusal.decode(payload)
  return new CallFailure(codeOf(refusal), refusal.message)
}
