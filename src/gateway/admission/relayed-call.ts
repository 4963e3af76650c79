import { purposeOf } from '../../protocol/call-purpose.js'
import { FRAME } from '../../protocol/frames.js'
import { encodeStart, type LinkedMethod, type ShownCredential } from '../../protocol/link.js'
import { AttachResponse } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { METHODS } from '../../protocol/methods.js'
import type { CallPurpose } from '../../protocol/operations.js'
import { type RefusalError, toRefusal } from '../../protocol/refusal.js'
import { type FrameSink, splitFrame } from './attach-frames.js'
import { type ConnectionCredit, waitingBytesOf } from './connection-credit.js'
import type { ResponseSink } from './core-link.js'
import { BACKLOG_IS_FULL, type CallRelay, sizeRefusal } from './relay.js'

export interface CallOpening {
  readonly method: LinkedMethod
  /** The encoded request. Only `Attach` may begin without one. */
  readonly request: Uint8Array | undefined
  /** The `authorization` header, or '' if the client has no token. */
  readonly authorization: string
  /**
   * The client's timeout, or 0 for none. Without a leader, the core refuses the call shortly before the
   * timeout.
   */
  readonly timeoutMs: number
  /** The default is the method's purpose. */
  readonly purpose?: CallPurpose
  /** How many calls of the client were merged into this one. The default is 1. */
  readonly mergedCalls?: number
}

/** Neither method is called from within `open`, or after `cancel`. */
export interface CallListener {
  onResponse(response: Buffer): void
  /** Called once. `refusal` is undefined if the call has succeeded. */
  onEnd(refusal: RefusalError | undefined): void
}

/** A call in progress. After its end, the methods have no effect. */
export interface RelayedCall {
  /** Sends a further request of `Attach`. */
  send(request: Uint8Array): void
  /** Asks `Attach` to send no more responses for now. */
  pause(): void
  /** Ends a pause. Streaming calls other than `Attach` must be resumed after each response. */
  resume(): void
  cancel(): void
}

interface CallHost {
  readonly relay: CallRelay
  readonly credit: ConnectionCredit
  readonly socket: { readonly key: string; readonly selectors?: readonly string[] }
  remove(call: ConnectionCall): void
}

const NO_RESPONSE = AttachResponse.decode(new Uint8Array(0))
const REFUSED = { $case: 'refusal', value: toRefusal(BACKLOG_IS_FULL) } as const

export class ConnectionCall implements RelayedCall, ResponseSink, FrameSink {
  readonly number: number
  readonly isAttach: boolean
  hasReachedCore = false
  signer: string | undefined
  readonly #host: CallHost
  #listener: CallListener | undefined
  /** The frames that arrive while the token is being verified. Undefined afterwards. */
  #early: Uint8Array[] | undefined = []
  #isAnswered = false
  #isPaused = false

  constructor(host: CallHost, method: LinkedMethod, listener: CallListener) {
    this.#host = host
    this.isAttach = method === 'attach'
    this.#listener = listener
    this.number = host.relay.link.calls.add(this)
  }

  get isOver(): boolean {
    return this.#listener === undefined
  }

  get awaitsWelcome(): boolean {
    return !this.#isAnswered
  }

  /** False for a paused stream, because its client would not read the refusals. */
  get refusesTakes(): boolean {
    return this.#isAnswered && !this.#isPaused && this.#host.credit.isBacklogFull
  }

  start(credential: ShownCredential, opening: CallOpening): void {
    if (this.isOver) return
    const { method, timeoutMs, request, purpose = purposeOf(method), mergedCalls = 1 } = opening
    const { credit, socket } = this.#host
    if (credential[0] === 'jwt' && mayLast(method)) this.signer = credential[4]
    const payload = encodeStart([
      socket.key,
      credential,
      method,
      timeoutMs,
      this.isAttach ? undefined : request,
      socket.selectors,
    ])
    credit.send(this.isAttach ? 'keeps' : purpose, {
      type: FRAME.open,
      call: this,
      payload,
      requests: 1,
      mergedCalls,
    })
    const early = this.#takeEarly()
    if (request !== undefined) this.send(request)
    for (const frame of early) this.send(frame)
  }

  send(frame: Uint8Array): void {
    if (this.isOver || !this.isAttach) return
    const refusal = sizeRefusal('attach', frame)
    if (refusal !== undefined) return this.refuse(refusal)
    if (this.#early !== undefined) {
      this.#early.push(frame)
      return this.#host.credit.hold(waitingBytesOf(frame))
    }
    const replies = splitFrame(frame, this).map((numbers) => ({ ...numbers, result: REFUSED }))
    if (replies.length > 0)
      this.onResponse(Buffer.from(AttachResponse.encode({ ...NO_RESPONSE, replies }).finish()))
  }

  /**
   * Until the hello is answered, every frame has the priority of a renewal, because the hello may resume a
   * session.
   */
  forward(purpose: CallPurpose, payload: Uint8Array, requests: number): void {
    this.#host.credit.send(this.#isAnswered ? purpose : 'keeps', {
      type: FRAME.message,
      call: this,
      payload,
      requests,
    })
  }

  pause(): void {
    if (!this.#isPaused) this.#signal(FRAME.pause)
    this.#isPaused = true
  }

  resume(): void {
    if (this.#isPaused) this.#signal(FRAME.resume)
    this.#isPaused = false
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
    this.#isAnswered = true
    if (!this.isAttach) this.#isPaused = true
    this.#listener?.onResponse(response)
  }

  onEnded(refusal: RefusalError | undefined): void {
    this.#finish()?.onEnd(refusal)
  }

  /**
   * Sends a pause, resume or end frame. These need no credit, because there are only a few per call or
   * response.
   */
  #signal(type: number): void {
    if (!this.isOver && this.hasReachedCore) this.#host.relay.link.send(type, this.number)
  }

  #takeEarly(): readonly Uint8Array[] {
    const early = this.#early ?? []
    this.#early = undefined
    for (const frame of early) this.#host.credit.hold(-waitingBytesOf(frame))
    return early
  }

  #finish(): CallListener | undefined {
    const listener = this.#listener
    if (listener === undefined) return undefined
    this.#listener = undefined
    this.#takeEarly()
    this.#host.relay.link.calls.delete(this.number)
    this.#host.remove(this)
    return listener
  }
}

/**
 * True for long-lived calls. Only these end when their signing key is withdrawn, because aborting a short
 * call would hide its outcome.
 */
function mayLast(method: LinkedMethod): boolean {
  return (
    method === 'acquire' || (method !== 'metrics' && method !== 'readiness' && METHODS[method].responseStream)
  )
}

export function refusedCall(refusal: RefusalError, listener: CallListener): RelayedCall {
  let isCancelled = false
  queueMicrotask(() => isCancelled || listener.onEnd(refusal))
  const ignore = (): void => undefined
  const cancel = (): void => {
    isCancelled = true
  }
  return { send: ignore, pause: ignore, resume: ignore, cancel }
}
