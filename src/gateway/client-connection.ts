import { Fifo } from '../collections/fifo.js'
import type { AcceptedConnection } from '../platform/net/accepted-connection.js'
import { type CallPurpose, purposeOf } from '../protocol/call-purpose.js'
import { FRAME, NO_PAYLOAD } from '../protocol/frames.js'
import type { ReadKeysRequest } from '../protocol/key-calls.js'
import { costOf, encodeStart, type LinkedMethod, type ShownCredential } from '../protocol/link.js'
import { METHODS, type RequestTo, type ResponseOf, type UnaryMethod } from '../protocol/methods.js'
import type { RefusalError } from '../protocol/refusal.js'
import type { FrameSource, QueuedFrame, ResponseSink } from './core-link.js'
import { readSparingHolders } from './holder-reads.js'
import { GATEWAY_LIMITS } from './limits.js'
import { busy, type CallRelay, sizeRefusal } from './relay.js'

export interface ConnectionTerms {
  /** Calls and streams at the same time. */
  readonly callsMax: number
  /** Whether `Attach` streams take so little memory here that they don't count towards the calls of the gateway. */
  readonly hasLightStreams?: boolean
  /** The protocol should stop reading its client, or may go on. */
  readonly onPaused?: (isPaused: boolean) => void
}

export interface CallOpening {
  readonly method: LinkedMethod
  /** Encoded. Only `Attach` may begin without one. */
  readonly request: Uint8Array | undefined
  /** As in the header of that name; empty if the client has no token. */
  readonly authorization: string
  /** How long the client waits; 0 if as long as it takes. The core refuses the call shortly before that, if it has no leader. */
  readonly timeoutMs: number
  /** By default, it follows from the method. */
  readonly purpose?: CallPurpose
}

/** Neither is called from within `open`, or after `cancel`. */
export interface CallListener {
  onResponse(response: Buffer): void
  /** Called once. Without a refusal, the call has succeeded. */
  onEnd(refusal: RefusalError | undefined): void
}

/** A call in progress. After its end, the methods have no effect. */
export interface RelayedCall {
  /** Sends a further request of `Attach`. */
  send(request: Uint8Array): void
  /** Asks `Attach` to send no more responses for now. */
  pause(): void
  /** Ends a pause. Other streaming calls need it after each response. */
  resume(): void
  cancel(): void
}

/** What a connection needs of its socket. */
export type ClientSocket = Pick<
  AcceptedConnection,
  'key' | 'address' | 'owner' | 'heldBytes' | 'retain' | 'release'
>

/**
 * The calls of one connection of a client, whatever protocol it speaks. Every call reaches the core through here, with
 * the identity of the client.
 */
export class ClientConnection implements FrameSource {
  readonly relay: CallRelay
  readonly socket: ClientSocket
  readonly number: number
  user: string
  readonly #terms: ConnectionTerms
  readonly #calls = new Set<ConnectionCall>()
  /** The frames that wait for the credit window. */
  readonly #frames = new Fifo<QueuedFrame>()
  #waitingCost = 0
  #isPausedByCore = false
  #isPaused = false

  constructor(relay: CallRelay, socket: ClientSocket, terms: ConnectionTerms) {
    this.relay = relay
    this.socket = socket
    this.user = socket.address
    this.#terms = terms
    this.number = relay.link.connections.add(this)
  }

  get callCount(): number {
    return this.#calls.size
  }

  get hasFrames(): boolean {
    return this.#frames.first !== undefined
  }

  /** A call that exceeds a limit ends with `BUSY` or `LIMIT`, and has had no effect. */
  open(opening: CallOpening, listener: CallListener): RelayedCall {
    const { method, authorization } = opening
    this.relay.onProgress()
    const isCounted = method !== 'attach' || this.#terms.hasLightStreams !== true
    const refusal = this.#refusalOf(opening, isCounted)
    if (refusal !== undefined) {
      this.relay.callsRefused++
      return refusedCall(refusal, listener)
    }
    const call = new ConnectionCall(this, method, isCounted, listener)
    this.#calls.add(call)
    this.socket.retain()
    if (isCounted) this.relay.calls++
    if (method === 'getStatus' || method === 'metrics') this.relay.beforeStatus()
    const credential = this.relay.readCredential(this.socket.owner, authorization)
    if (credential instanceof Promise) void credential.then((shown) => call.start(shown, opening))
    else call.start(credential, opening)
    return call
  }

  /** Resolves with the encoded response of a unary call. Rejects with a `RefusalError`. Never settles after `close`. */
  exchange(opening: CallOpening): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      this.open(opening, { onResponse: resolve, onEnd: (refusal) => refusal && reject(refusal) })
    })
  }

  /** As `exchange`, with messages that are not encoded. */
  call<M extends UnaryMethod>(
    method: M,
    request: RequestTo<M>,
    authorization: string,
    timeoutMs = 0,
  ): Promise<ResponseOf<M>> {
    if (method !== 'readKeys') return this.#callOnce(method, request, authorization, timeoutMs)
    return readSparingHolders(
      (each) => this.#callOnce('readKeys', each, authorization, timeoutMs),
      request as ReadKeysRequest,
    ) as Promise<ResponseOf<M>>
  }

  async #callOnce<M extends UnaryMethod>(
    method: M,
    request: RequestTo<M>,
    authorization: string,
    timeoutMs: number,
  ): Promise<ResponseOf<M>> {
    const purpose = purposeOf(method, request)
    const { requestSerialize, responseDeserialize } = METHODS[method]
    const encoded = requestSerialize(request as never)
    const response = await this.exchange({ method, request: encoded, authorization, timeoutMs, purpose })
    return responseDeserialize(response) as ResponseOf<M>
  }

  /** Cancels all calls. */
  close(): void {
    for (const call of this.#calls) call.cancel()
    this.relay.link.connections.delete(this.number)
  }

  setPausedByCore(isPaused: boolean): void {
    this.#isPausedByCore = isPaused
    this.#updatePause()
  }

  takeFrame(): QueuedFrame {
    const frame = this.#frames.shift()!
    this.hold(-costOf(frame.payload))
    return frame
  }

  /** For its calls. */
  sendFrame(type: number, call: number, payload: Uint8Array = NO_PAYLOAD): void {
    const { link } = this.relay
    if (!this.hasFrames) {
      if (link.trySend(type, call, payload)) return
      link.schedule(this)
    }
    this.#frames.push({ type, call, payload })
    this.hold(costOf(payload))
  }

  /** For its calls: counts frames that wait. */
  hold(cost: number): void {
    this.#waitingCost += cost
    this.socket.heldBytes += cost
    this.#updatePause()
  }

  /** For its calls. */
  remove(call: ConnectionCall, isCounted: boolean): void {
    this.#calls.delete(call)
    this.socket.release()
    if (isCounted) this.relay.calls--
    this.relay.onProgress()
  }

  #refusalOf({ method, request, purpose }: CallOpening, isCounted: boolean): RefusalError | undefined {
    const { relay } = this
    if (relay.link.refusal !== undefined) return relay.link.refusal
    if (this.#waitingCost > GATEWAY_LIMITS.refusedAtCost)
      return busy('this connection sends faster than the node can serve it; repeat the request later')
    return (
      (request && sizeRefusal(method, request)) ??
      relay.refusalOf(method, this.#calls.size, this.#terms.callsMax, isCounted, purpose)
    )
  }

  #updatePause(): void {
    const limit = this.#isPaused ? 0 : GATEWAY_LIMITS.pausedAtCost
    const isPaused = this.#isPausedByCore || this.#waitingCost > limit
    if (isPaused === this.#isPaused) return
    this.#isPaused = isPaused
    // Later, because a protocol that goes on reading sends frames.
    queueMicrotask(() => this.#terms.onPaused?.(this.#isPaused))
  }
}

class ConnectionCall implements RelayedCall, ResponseSink {
  readonly #connection: ClientConnection
  readonly #method: LinkedMethod
  readonly #isCounted: boolean
  readonly #number: number
  /** Undefined when the call is over. */
  #listener: CallListener | undefined
  /** The requests that have come while its token is verified. Undefined once the core knows the call. */
  #early: Uint8Array[] | undefined = []

  constructor(
    connection: ClientConnection,
    method: LinkedMethod,
    isCounted: boolean,
    listener: CallListener,
  ) {
    this.#connection = connection
    this.#method = method
    this.#isCounted = isCounted
    this.#listener = listener
    this.#number = connection.relay.link.calls.add(this)
  }

  start(credential: ShownCredential, { method, timeoutMs, request }: CallOpening): void {
    if (this.#listener === undefined) return
    const connection = this.#connection
    if (credential[0] !== 'none' && credential[0] !== 'invalid') connection.user = credential[1]
    const start = encodeStart([
      connection.number,
      connection.socket.key,
      credential,
      method,
      timeoutMs,
      request,
    ])
    connection.sendFrame(FRAME.open, this.#number, start)
    for (const early of this.#takeEarly()) this.send(early)
  }

  send(request: Uint8Array): void {
    if (this.#listener === undefined || this.#method !== 'attach') return
    const refusal = sizeRefusal('attach', request)
    if (refusal !== undefined) return this.refuse(refusal)
    if (this.#early === undefined) return this.#connection.sendFrame(FRAME.message, this.#number, request)
    this.#early.push(request)
    this.#connection.hold(costOf(request))
  }

  pause(): void {
    this.#signal(FRAME.pause)
  }

  resume(): void {
    this.#signal(FRAME.resume)
  }

  cancel(): void {
    this.#signal(FRAME.end)
    this.#finish()
  }

  refuse(refusal: RefusalError): void {
    this.#signal(FRAME.end)
    this.onEnded(refusal)
  }

  onResponse(response: Buffer): void {
    this.#listener?.onResponse(response)
  }

  onEnded(refusal: RefusalError | undefined): void {
    this.#finish()?.onEnd(refusal)
  }

  #signal(type: number): void {
    if (this.#listener !== undefined && this.#early === undefined)
      this.#connection.sendFrame(type, this.#number)
  }

  #takeEarly(): readonly Uint8Array[] {
    const early = this.#early ?? []
    this.#early = undefined
    for (const request of early) this.#connection.hold(-costOf(request))
    return early
  }

  /** Returns the listener, unless the call was over before. */
  #finish(): CallListener | undefined {
    const listener = this.#listener
    if (listener === undefined) return undefined
    this.#listener = undefined
    this.#takeEarly()
    this.#connection.relay.link.calls.delete(this.#number)
    this.#connection.remove(this, this.#isCounted)
    return listener
  }
}

function refusedCall(refusal: RefusalError, listener: CallListener): RelayedCall {
  let isCancelled = false
  queueMicrotask(() => isCancelled || listener.onEnd(refusal))
  const ignore = (): void => undefined
  const cancel = (): void => {
    isCancelled = true
  }
  return { send: ignore, pause: ignore, resume: ignore, cancel }
}
