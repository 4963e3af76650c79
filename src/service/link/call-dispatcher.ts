import type { LinkedStart, ShownCredential } from '../../protocol/link.js'
import { type AnyMethod, METHODS, type StreamingMethod, type UnaryMethod } from '../../protocol/methods.js'
import type { Check } from '../../protocol/readiness.js'
import { CALLER_LEFT, internalRefusal, RefusalError } from '../../protocol/refusal.js'
import { atExpiry, type CredentialRules, identityOf } from '../access/authentication.js'
import type { ConnectedClient } from '../access/caller.js'
import { type CatchUp, EMPTY_NODE, NOT_CAUGHT_UP } from '../access/catch-up.js'
import { ANONYMOUS, type ClientIdentity, revocationOf } from '../access/client-identity.js'
import type { Audit } from '../audit-log/audit.js'
import type { CallTable } from '../calls/call-table.js'
import { decodedLater } from '../messages/malformed.js'
import type { ServedClients } from '../served-clients.js'
import type { ClientStream } from '../stream/client-stream.js'
import type { LinkServer } from './gateway-link.js'
import type { LinkedCall } from './linked-call.js'

export interface CallDispatcherParts {
  readonly servedClients: ServedClients
  readonly service: CallTable
  readonly credentialRules: CredentialRules
  /** Undefined if the node has no audit log. */
  readonly audit?: Audit | undefined
  /** Undefined on a simulated node. */
  readonly catchUp?: CatchUp
  /** The data for the admin port. Undefined on a simulated node. */
  readonly admin?: {
    readonly metrics: () => Promise<string>
    /** The subset of the metrics that reveals no more than `readiness` does. */
    readonly healthMetrics: () => Promise<string>
    readonly readiness: () => readonly Check[]
  }
}

const NO_REQUEST = Buffer.alloc(0)

/** Every call of a client enters the core here, whatever its protocol. */
export class CallDispatcher implements LinkServer {
  readonly queues: LinkServer['queues']
  readonly #parts: CallDispatcherParts
  #metrics: Promise<string> | undefined

  constructor(parts: CallDispatcherParts) {
    const { replyQueue, workQueue, readQueue } = parts.servedClients.context
    this.queues = { keeps: replyQueue, takes: workQueue, reads: readQueue }
    this.#parts = parts
  }

  /**
   * The selectors of revoked certificates, whose connections must be closed. A change always yields a new
   * set.
   */
  get revoked(): ReadonlySet<string> {
    return this.#parts.servedClients.context.directory.revoked
  }

  /** Never throws. */
  open(call: LinkedCall, start: LinkedStart): void {
    const [address, shown, method, timeoutMs, request] = start
    try {
      if (method === 'readiness')
        return respond(call, Buffer.from(JSON.stringify(this.#parts.admin!.readiness())))
      const principal = this.#authenticate(method === 'metrics' ? 'getStatus' : method, start)
      if (this.#parts.catchUp?.holdsBack(method, principal))
        return void this.#holdBack(call, start, principal).catch((error: unknown) => this.#fail(call, error))
      if (principal.name !== '') call.connection.user = `name ${principal.name}`
      const audit = this.#parts.audit?.of(principal, address)
      if (method === 'attach') return this.#attach(new AttachCall(call, principal, audit), shown)
      const client: ConnectedClient = {
        connection: call.connection,
        principal,
        audit,
        remainingMs: timeoutMs || Number.POSITIVE_INFINITY,
        onGone: (action) => call.onGone(action),
        onQueued: () => call.returnCredit(),
      }
      const served =
        method === 'metrics'
          ? this.#serveMetrics(call, client)
          : this.#serve(
              call,
              method,
              decodedLater(method, (request as Buffer | undefined) ?? NO_REQUEST),
              client,
              shown,
            )
      served.catch((error: unknown) => this.#fail(call, error))
    } catch (error) {
      this.#fail(call, error)
    }
  }

  async #holdBack(call: LinkedCall, start: LinkedStart, principal: ClientIdentity): Promise<void> {
    const [, , method, timeoutMs] = start
    const { catchUp, admin, servedClients } = this.#parts
    await catchUp!.wait(timeoutMs || Number.POSITIVE_INFINITY)
    if (!call.isOpen) return
    if (!catchUp!.holdsBack(method, principal)) this.open(call, start)
    else if (method === 'metrics') respond(call, Buffer.from(await admin!.healthMetrics()))
    else call.end(servedClients.context.isWaiting() ? EMPTY_NODE : NOT_CAUGHT_UP)
  }

  /** @throws RefusalError */
  #authenticate(
    method: keyof typeof METHODS,
    [address, shown, , , , selectors]: LinkedStart,
  ): ClientIdentity {
    const { servedClients, credentialRules, audit } = this.#parts
    let client = ANONYMOUS
    try {
      client = identityOf(shown, servedClients, credentialRules)
      if (selectors !== undefined) client = { ...client, selectors }
      const revocation = revocationOf(client, servedClients.context)
      if (revocation !== undefined) throw revocation
      return client
    } catch (error) {
      if (error instanceof RefusalError) audit?.of(client, address)(method, {})(error.code)
      throw error
    }
  }

  #attach(client: AttachCall, shown: ShownCredential): void {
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
    call.returnCredit()
  }

  async #serve(
    call: LinkedCall,
    method: AnyMethod,
    decode: () => never,
    client: ConnectedClient,
    shown: ShownCredential,
  ): Promise<void> {
    if (METHODS[method].responseStream)
      await this.#stream(call, method as StreamingMethod, decode, client, shown)
    else respond(call, await this.#parts.service.call(method as UnaryMethod, decode, client))
  }

  /** Serves a streaming call. Each response waits until the client has asked for it. */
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
    call.returnCredit()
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

  /** Serves the metrics to a client that may call `getStatus`. Concurrent requests share one collection. */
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

class AttachCall implements ClientStream {
  cancelExpiry: (() => void) | undefined

  constructor(
    readonly call: LinkedCall,
    readonly principal: ClientIdentity,
    readonly audit: ClientStream['audit'],
  ) {}

  get connection(): object {
    return this.call.connection
  }

  send(frame: Uint8Array, onWritten: () => void): void {
    this.call.send(frame, onWritten)
  }

  end(refusal?: RefusalError): void {
    this.cancelExpiry?.()
    this.call.end(refusal)
  }
}

function respond(call: LinkedCall, response: Uint8Array): void {
  call.send(response)
  call.end()
}
