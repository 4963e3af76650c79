import type { AcceptedConnection } from '../../platform/net/accepted-connection.js'
import { purposeOf, usesSession } from '../../protocol/call-purpose.js'
import type { ReadKeysRequest, SwapRequest } from '../../protocol/key-calls.js'
import { METHODS, type RequestTo, type ResponseOf, type UnaryMethod } from '../../protocol/methods.js'
import { CALLER_LEFT, type RefusalError } from '../../protocol/refusal.js'
import { ConnectionCredit, type CreditTerms } from './connection-credit.js'
import { readSparingHolders } from './holder-reads.js'
import { BACKLOG_IS_FULL, type CallRelay, sizeRefusal } from './relay.js'
import {
  type CallListener,
  type CallOpening,
  ConnectionCall,
  type RelayedCall,
  refusedCall,
} from './relayed-call.js'

export interface ConnectionTerms extends CreditTerms {
  /** The limit on concurrent calls and streams. */
  readonly callsMax: number
  /** True if `Attach` streams use so little memory that they don't count towards the gateway's call limit. */
  readonly hasLightStreams?: boolean
}

export type ClientSocket = Pick<
  AcceptedConnection,
  'key' | 'address' | 'owner' | 'selectors' | 'heldBytes' | 'hasUsedSession' | 'retain' | 'release'
>

/**
 * The calls of one client connection, in any protocol. Every call reaches the core through this class, which
 * adds the client's identity.
 */
export class ClientConnection {
  readonly relay: CallRelay
  readonly socket: ClientSocket
  readonly credit: ConnectionCredit
  readonly #terms: ConnectionTerms
  readonly #calls = new Set<ConnectionCall>()

  constructor(relay: CallRelay, socket: ClientSocket, terms: ConnectionTerms) {
    this.relay = relay
    this.socket = socket
    this.credit = new ConnectionCredit(relay, socket, terms)
    this.#terms = terms
  }

  get number(): number {
    return this.credit.number
  }

  get callCount(): number {
    return this.#calls.size
  }

  /** A call that exceeds a limit ends with `BUSY` or `LIMIT`, and has had no effect. */
  open(opening: CallOpening, listener: CallListener): RelayedCall {
    const { method, authorization } = opening
    if (this.credit.isClosed) return refusedCall(CALLER_LEFT, listener)
    this.relay.onProgress()
    const isCounted = this.#isCounted(method === 'attach')
    const refusal = this.#refusalOf(opening, isCounted)
    if (refusal !== undefined) {
      this.relay.callsRefused++
      return refusedCall(refusal, listener)
    }
    const call = new ConnectionCall(this, method, listener)
    this.#calls.add(call)
    this.socket.retain()
    this.socket.hasUsedSession ||= usesSession(method)
    if (isCounted) this.relay.calls++
    if (method === 'getStatus' || method === 'metrics') this.relay.beforeStatus()
    const credential = this.relay.readCredential(this.socket.owner, authorization)
    if (credential instanceof Promise) void credential.then((shown) => call.start(shown, opening))
    else call.start(credential, opening)
    return call
  }

  /**
   * Resolves with the encoded response of a unary call. Rejects with a `RefusalError`. Never settles if
   * `close` cancels it.
   */
  exchange(opening: CallOpening): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      this.open(opening, { onResponse: resolve, onEnd: (refusal) => refusal && reject(refusal) })
    })
  }

  /** Like `exchange`, but encodes the request and decodes the response. */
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
    const mergedCalls = (method === 'swap' && (request as SwapRequest).requests) || 1
    const response = await this.exchange({
      method,
      request: encoded,
      authorization,
      timeoutMs,
      purpose,
      mergedCalls,
    })
    return responseDeserialize(response) as ResponseOf<M>
  }

  close(): void {
    for (const call of this.#calls) call.cancel()
    this.credit.close()
  }

  remove(call: ConnectionCall): void {
    this.#calls.delete(call)
    this.socket.release()
    if (this.#isCounted(call.isAttach)) this.relay.calls--
    this.relay.onProgress()
  }

  #isCounted(isAttach: boolean): boolean {
    return !isAttach || this.#terms.hasLightStreams !== true
  }

  #refusalOf(opening: CallOpening, isCounted: boolean): RefusalError | undefined {
    const { method, request, purpose = purposeOf(method) } = opening
    const { relay, credit } = this
    const isShed = purpose === 'takes' && method !== 'attach' && credit.isBacklogFull
    return (
      relay.link.refusal ??
      (request && sizeRefusal(method, request)) ??
      (isShed ? BACKLOG_IS_FULL : relay.refusalOf(purpose, this.#calls.size, this.#terms.callsMax, isCounted))
    )
  }
}
