import { purposeOf } from '../../protocol/call-purpose.js'
import { KEY_CALLS } from '../../protocol/key-calls.js'
import type { LinkedStart, ShownCredential } from '../../protocol/link.js'
import { type AnyMethod, METHODS, type StreamingMethod, type UnaryMethod } from '../../protocol/methods.js'
import type { Check } from '../../protocol/readiness.js'
import { CALLER_LEFT, internalRefusal, RefusalError } from '../../protocol/refusal.js'
import { atExpiry, type CredentialRules, identityOf } from '../access/authentication.js'
import type { ConnectedClient } from '../access/caller.js'
import { ANONYMOUS, type ClientIdentity } from '../access/client-identity.js'
import { API_LIMITS } from '../admission/limits.js'
import type { Audit } from '../audit-log/audit.js'
import type { CallTable } from '../calls/call-table.js'
import { decodedLater } from '../messages/malformed.js'
import type { ServedClients } from '../served-clients.js'
import type { ClientStream } from '../stream/client-stream.js'
import type { LinkedCall } from './gateway-link.js'

export interface CallDispatcherParts {
  readonly servedClients: ServedClients
  readonly service: CallTable
  readonly credentialRules: CredentialRules
  /** Undefined if the node has no audit log. */
  readonly audit?: Audit | undefined
  /** For the admin port. A simulated node has none. */
  readonly admin?: { readonly metrics: () => Promise<string>; readonly readiness: () => readonly Check[] }
}

/** Smaller requests are bounded by the number of calls. */
const COUNTED_BYTES_MIN = 1024
const NO_REQUEST = Buffer.alloc(0)

/** Every call of a client enters the core here, whatever its protocol. */
export class CallDispatcher {
  readonly #parts: CallDispatcherParts
  /** The large requests of calls in progress. */
  #requestBytes = 0
  #metrics: Promise<string> | undefined

  constructor(parts: CallDispatcherParts) {
    this.#parts = parts
  }

  /** Never throws. */
  open(call: LinkedCall, start: LinkedStart): void {
    const [, address, shown, method, timeoutMs, request] = start
    try {
      if (method === 'readiness')
        return respond(call, Buffer.from(JSON.stringify(this.#parts.admin!.readiness())))
      const principal = this.#authenticate(method === 'metrics' ? 'getStatus' : method, shown, address)
      call.connection.user = principal.name === '' ? `at ${hostOf(address)}` : `name ${principal.name}`
      const audit = this.#parts.audit?.of(principal, address)
      if (method === 'attach') return this.#attach(new AttachCall(call, principal, audit), shown, request)
      const client: ConnectedClient = {
        connection: call.connection,
        principal,
        audit,
        remainingMs: timeoutMs || Number.POSITIVE_INFINITY,
        onGone: (action) => call.onGone(action),
      }
      const served =
        method === 'metrics'
          ? this.#serveMetrics(call, client)
          : this.#serve(call, method, (request as Buffer | undefined) ?? NO_REQUEST, client, shown)
      served.catch((error: unknown) => this.#fail(call, error))
    } catch (error) {
      this.#fail(call, error)
    }
  }

  /** @throws RefusalError */
  #authenticate(method: keyof typeof METHODS, shown: ShownCredential, address: string): ClientIdentity {
    const { servedClients, credentialRules, audit } = this.#parts
    try {
      return identityOf(shown, servedClients, credentialRules)
    } catch (error) {
      if (error instanceof RefusalError) audit?.of(ANONYMOUS, address)(method, {})(error.code)
      throw error
    }
  }

  #attach(client: AttachCall, shown: ShownCredential, request: Uint8Array | undefined): void {
    const { servedClients } = this.#parts
    const { call } = client
    const stream = servedClients.attach(client)
    client.cancelExpiry = atExpiry(servedClients.context, call.connection, shown, {
      halt: () => stream.halt(),
      end: (refusal) => stream.refuse(refusal),
    })
    call.receiver = stream
    call.onGone(() => {
      client.cancelExpiry?.()
      stream.onClosed()
    })
    if (request !== undefined) stream.receive(request)
  }

  async #serve(
    call: LinkedCall,
    method: AnyMethod,
    request: Buffer,
    client: ConnectedClient,
    shown: ShownCredential,
  ): Promise<void> {
    const bytes = request.length < COUNTED_BYTES_MIN ? 0 : request.length
    if (bytes > 0 && this.#requestBytes + bytes > API_LIMITS.requestBytesMax && takes(method, request))
      throw new RefusalError('BUSY', 'too many large requests are in progress here; repeat this one later')
    const decode = decodedLater(method, request)
    this.#requestBytes += bytes
    try {
      if (METHODS[method].responseStream)
        await this.#stream(call, method as StreamingMethod, decode, client, shown)
      else respond(call, await this.#parts.service.call(method as UnaryMethod, decode, client))
    } finally {
      this.#requestBytes -= bytes
    }
  }

  /** Each response waits until the client has asked for it. */
  async #stream(
    call: LinkedCall,
    method: StreamingMethod,
    decode: () => never,
    client: ConnectedClient,
    shown: ShownCredential,
  ): Promise<void> {
    const { servedClients, service } = this.#parts
    let rejectPut = (_: RefusalError): void => undefined
    let hasLeft = false
    call.onGone(() => {
      hasLeft = true
      rejectPut(CALLER_LEFT)
    })
    const put = (response: unknown): Promise<void> =>
      new Promise((resolve, reject) => {
        if (hasLeft) throw CALLER_LEFT
        rejectPut = reject
        call.setPaused(true)
        call.send(
          Buffer.isBuffer(response) ? response : METHODS[method].responseSerialize(response as never),
          resolve,
        )
      })
    const cancelExpiry = atExpiry(servedClients.context, call.connection, shown, {
      end: (refusal) => call.cancel(refusal),
    })
    try {
      await service.stream(method, decode(), client, put)
      call.end()
    } finally {
      cancelExpiry?.()
    }
  }

  /** For those who may see the status of the node. They are collected once for all who ask at the same time. */
  async #serveMetrics(call: LinkedCall, client: ConnectedClient): Promise<void> {
    const { service, admin } = this.#parts
    await service.call('getStatus', () => ({}), client)
    this.#metrics ??= admin!.metrics().finally(() => {
      this.#metrics = undefined
    })
    respond(call, Buffer.from(await this.#metrics))
  }

  #fail(call: LinkedCall, error: unknown): void {
    call.end(
      error instanceof RefusalError
        ? error
        : internalRefusal(this.#parts.servedClients.context.logger, error),
    )
  }
}

/** A call of `Attach`, as its stream needs it. */
class AttachCall implements ClientStream {
  cancelExpiry: (() => void) | undefined

  constructor(
    readonly call: LinkedCall,
    readonly principal: ClientIdentity,
    readonly audit: ClientStream['audit'],
  ) {}

  get connection(): unknown {
    return this.call.connection
  }

  get isCrowded(): boolean {
    return this.call.isCrowded
  }

  send(frame: Uint8Array, onWritten: () => void): void {
    this.call.send(frame, onWritten)
  }

  hold(bytes: number): void {
    this.call.hold(bytes)
  }

  end(refusal?: RefusalError): void {
    this.cancelExpiry?.()
    this.call.end(refusal)
  }
}

/** A request of a client is not decoded for this. */
function takes(method: AnyMethod, request: Buffer): boolean {
  return purposeOf(method, method in KEY_CALLS ? decodedLater(method, request)() : undefined) === 'takes'
}

function respond(call: LinkedCall, response: Uint8Array): void {
  call.send(response)
  call.end()
}

function hostOf(address: string): string {
  return address.slice(0, address.lastIndexOf(':'))
}
