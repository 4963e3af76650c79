import type { EventEmitter } from 'node:events'
import type {
  ServerUnaryCall,
  ServerWritableStream,
  ServiceDefinition,
  sendUnaryData,
  UntypedServiceImplementation,
} from '@grpc/grpc-js'
import { heapBytesOf } from '../machine/held-bytes.js'
import type { JwtVerifier } from '../platform/jwt/verifier.js'
import { type ConnectionFigures, connectionOfCall, GrpcPort } from '../platform/port/index.js'
import type { CredentialFiles } from '../platform/tls/credential-files.js'
import { LockkeeperService } from '../protocol/lockkeeper/v1/lockkeeper.js'
import type { RequestTo, StreamingMethod, UnaryMethod } from '../protocol/methods.js'
import { CALLER_LEFT, internalRefusal, RefusalError } from '../protocol/refusal.js'
import { Audit, type AuditedMethod, type AuditedOperations } from './audit.js'
import type { AuditLog } from './audit-log/audit-log.js'
import { Authentication, atExpiry, type CallOrigin, type Credential } from './authentication.js'
import type { ConnectedClient } from './caller.js'
import { ANONYMOUS, type ClientIdentity } from './client-identity.js'
import type { Diagnose } from './debug-calls.js'
import type { FrontEnd } from './front-end.js'
import { type AttachCall, GrpcClientStream, grpcError } from './grpc-client-stream.js'
import { Health } from './health.js'
import type { PortsStatus } from './inspection.js'
import { decodedLazily, type Undecoded } from './malformed.js'
import { clientPortLimits } from './port-limits.js'
import { addReflection } from './reflection.js'
import { Service } from './service.js'

/** Between the end of the streams and of the connections: the last replies are still delivered. */
const DRAIN_MS = 1_000

const asItIs = (bytes: Buffer): Buffer => bytes
/** Large messages are decoded and encoded elsewhere, in steps that are measured. */
const SERVICE = {
  ...encodedOnce(decodedLazily(LockkeeperService)),
  attach: { ...LockkeeperService.attach, requestDeserialize: asItIs, responseSerialize: asItIs },
}

type UnaryCall = ServerUnaryCall<Undecoded<never>, unknown>
type StreamCall = ServerWritableStream<Undecoded<never>, unknown>
type AnyCall = Pick<UnaryCall, 'getPeer' | 'getAuthContext' | 'getDeadline' | 'metadata' | 'cancelled'> &
  EventEmitter

/** What the process may have open, and what the port for peers uses of it. */
interface Sockets {
  readonly descriptorsMax: number
  /** Of clients. */
  readonly connectionsMax: number
  /** Calls in progress are limited to a part of it. */
  readonly heapLimitBytes: number
  /** Of this node, for clients; undefined: without TLS. */
  readonly credentials?: CredentialFiles | undefined
  /** Of this node, the first; 0 without TLS. */
  readonly certificateExpiresMs: () => number
  /** Of the port for peers. */
  readonly peerFigures: () => ConnectionFigures | undefined
}

export interface ApiServerParts {
  readonly sockets: Sockets
  /** Verifies the tokens of clients, if they may have some. */
  readonly jwt: JwtVerifier | undefined
  /** If the node has an audit log. */
  readonly audit: { readonly log: AuditLog; readonly operations: AuditedOperations } | undefined
  /** Gives secrets from 1 to 2^53 - 1. */
  readonly randomKey: () => number
  readonly diagnose: Diagnose
}

/** A client that does not use gRPC, and its credential. */
export interface HttpClient extends Omit<ConnectedClient, 'principal' | 'audit'> {
  readonly origin: Omit<CallOrigin, 'onGone'>
  /** Its credential is valid, and has this name. */
  onAuthenticated(name: string): void
}

/** The gRPC server for clients: the contract, the standard health service, and reflection for tools. */
export class ApiServer {
  readonly #frontEnd: FrontEnd
  readonly #service: Service
  readonly #port: GrpcPort
  readonly #health: Health
  readonly #authentication: Authentication
  readonly #audit: Audit | undefined
  readonly #sockets: Sockets

  constructor(frontEnd: FrontEnd, { sockets, jwt, audit, randomKey, diagnose }: ApiServerParts) {
    const { clock, logger, workQueue, replica } = frontEnd.context
    const userOfToken = (hash: string) => replica.machine.access.rules.userOfToken(hash)
    const isRequired = sockets.credentials !== undefined
    const hasStaticTokens = () => replica.machine.access.policy.tokens.length > 0
    this.#authentication = new Authentication({
      jwt,
      hasStaticTokens,
      userOfToken,
      isUpToDate: () => frontEnd.isUpToDate,
      isRequired,
      workQueue,
    })
    this.#audit = audit && new Audit(frontEnd.context, audit.log, audit.operations)
    this.#frontEnd = frontEnd
    this.#sockets = sockets
    this.#service = new Service(frontEnd, randomKey, () => this.portsStatus, diagnose)
    this.#port = new GrpcPort({
      limits: clientPortLimits(sockets.connectionsMax, sockets.heapLimitBytes),
      credentials: sockets.credentials,
      refusalWithoutCertificate: () => {
        const refusal = this.#authentication.refusalWithoutCertificate()
        return refusal && grpcError(refusal)
      },
      refused: (code, reason) => grpcError(new RefusalError(code, reason)),
      clock,
      logger,
      listensFor: 'clients',
    })
    this.#health = new Health(workQueue)
    this.#port.addService(SERVICE, this.#implementation())
    this.#health.addTo(this.#port)
    addReflection(this.#port)
  }

  get portsStatus(): PortsStatus {
    const { peerFigures, descriptorsMax, certificateExpiresMs } = this.#sockets
    const peers = peerFigures()
    return {
      clientPort: this.#port.figures,
      // Peers make no calls.
      peerPort: peers && { ...peers, calls: 0, callsMax: 0, callsPerConnectionMax: 0, callsRefused: 0 },
      descriptorsMax,
      certificateExpiresMs: certificateExpiresMs(),
    }
  }

  /**
   * A call that does not come over gRPC. Its request is decoded once the client is authenticated. Resolves with the encoded
   * response. Rejects with a `RefusalError`.
   */
  async call<M extends UnaryMethod>(
    method: M,
    request: Undecoded<RequestTo<M>>,
    { origin, onAuthenticated, ...client }: HttpClient,
  ): Promise<Buffer> {
    try {
      const { principal } = await this.#authenticated(
        method,
        { ...origin, onGone: client.onGone },
        origin.address,
      )
      onAuthenticated(principal.name)
      const audit = this.#audit?.of(principal, origin.address)
      return await this.#service.call(method, request, { ...client, principal, audit })
    } catch (error) {
      throw this.#refusalOf(error)
    }
  }

  /** Rejects with a `ListenError`. */
  listen(address: string): Promise<void> {
    return this.#port.listen(address)
  }

  /** For the health service: whether there is a leader. Without one, requests can't succeed. */
  setServing(isServing: boolean): void {
    this.#health.setServing(isServing)
  }

  /** Sends clients away with STOPPING, and cuts off those that stay. */
  async stop(): Promise<void> {
    this.setServing(false)
    this.#frontEnd.stop()
    await new Promise<void>((resolve) => {
      const timer = this.#frontEnd.context.clock.after(DRAIN_MS, () => {
        this.#port.close()
        resolve()
      })
      void this.#port.drain().then(() => {
        timer.cancel()
        this.#port.close()
        resolve()
      })
    })
    this.#audit?.stop()
  }

  #implementation(): UntypedServiceImplementation {
    const { attach: _, ...calls } = LockkeeperService
    const handlers = Object.entries(calls).map(([method, { responseStream }]) => [
      method,
      responseStream
        ? (call: StreamCall) => void this.#stream(method as StreamingMethod, call)
        : (call: UnaryCall, callback: sendUnaryData<unknown>) =>
            void this.#answer(method as UnaryMethod, call, callback),
    ])
    return { ...Object.fromEntries(handlers), attach: (call: AttachCall) => void this.#attach(call) }
  }

  /** Never rejects. */
  async #answer(method: UnaryMethod, call: UnaryCall, callback: sendUnaryData<unknown>): Promise<void> {
    const connection = connectionOfCall(call)
    let wideBytes = 0
    const decode = async () => {
      const request = await call.request()
      wideBytes = wideTextBytes(request)
      this.#port.connections.countReceived(connection, wideBytes)
      return request
    }
    try {
      const { principal } = await this.#credentialOf(method, call)
      callback(null, await this.#service.call(method, decode, this.#callerOf(call, principal)))
    } catch (error) {
      if (error !== CALLER_LEFT) callback(grpcError(this.#refusalOf(error)))
    } finally {
      this.#port.connections.countReceived(connection, -wideBytes)
    }
  }

  /** Never rejects. */
  async #stream(method: StreamingMethod, call: StreamCall): Promise<void> {
    const put = (response: unknown): Promise<void> =>
      new Promise((resolve, reject) => {
        call.write(response, (error: unknown) => {
          if (error) reject(CALLER_LEFT)
          else resolve()
        })
      })
    let cancelExpiry = (): void => undefined
    try {
      const credential = await this.#credentialOf(method, call)
      cancelExpiry = atExpiry(this.#frontEnd.context, connectionOfCall(call), credential, {
        end: (refusal) => {
          call.emit('error', grpcError(refusal))
          // The service stops as if the client had left.
          call.emit('cancelled', refusal.message)
        },
      })
      await this.#service.stream(
        method,
        await call.request(),
        this.#callerOf(call, credential.principal),
        put,
      )
      call.end()
    } catch (error) {
      if (error !== CALLER_LEFT) call.emit('error', grpcError(this.#refusalOf(error)))
    } finally {
      cancelExpiry()
    }
  }

  /** Never rejects. */
  async #attach(call: AttachCall): Promise<void> {
    try {
      this.#serve(call, await this.#credentialOf('attach', call))
    } catch (error) {
      if (error !== CALLER_LEFT) call.emit('error', grpcError(this.#refusalOf(error)))
    }
  }

  #serve(call: AttachCall, credential: Credential): void {
    const peer = call.getPeer()
    const connection = connectionOfCall(call)
    const client = new GrpcClientStream(call, {
      connection,
      principal: credential.principal,
      audit: this.#audit?.of(credential.principal, peer),
      onHeld: (more) => this.#port.connections.countReceived(connection, more),
      isCrowded: () => this.#port.connections.isCrowded(connection),
    })
    const stream = this.#frontEnd.attach(client)
    const cancelExpiry = atExpiry(this.#frontEnd.context, connection, credential, {
      halt: () => stream.halt(),
      end: (refusal) => stream.refuse(refusal),
    })
    call.on('data', (frame) => stream.receive(frame))
    call.on('end', () => {
      stream.onClosed()
      client.end()
    })
    call.on('cancelled', () => stream.onClosed())
    call.on('close', () => {
      cancelExpiry()
      stream.onClosed()
    })
  }

  /** Rejects with a `RefusalError`. */
  async #credentialOf(method: AuditedMethod, call: AnyCall): Promise<Credential> {
    const peer = call.getPeer()
    const connection = connectionOfCall(call)
    const origin = {
      address: connection.address,
      owner: connection.owner,
      authorization: call.metadata.get('authorization')[0]?.toString(),
      onGone: onGoneOf(call),
    }
    const credential = await this.#authenticated(method, origin, peer)
    this.#port.connections.onAuthenticated(connection, credential.principal.name)
    if (call.cancelled || connection.isClosing) throw CALLER_LEFT
    return credential
  }

  /** Rejects with a `RefusalError`. `peer`: for the audit log. */
  async #authenticated(method: AuditedMethod, origin: CallOrigin, peer: string): Promise<Credential> {
    try {
      return await this.#authentication.credentialOf(origin)
    } catch (error) {
      if (error instanceof RefusalError && error !== CALLER_LEFT)
        this.#audit?.of(ANONYMOUS, peer)(method, {})(error.code)
      throw error
    }
  }

  #callerOf(call: AnyCall, principal: ClientIdentity): ConnectedClient {
    const peer = call.getPeer()
    return {
      connection: connectionOfCall(call),
      principal,
      audit: this.#audit?.of(principal, peer),
      remainingMs: Number(call.getDeadline()) - Date.now(),
      onGone: onGoneOf(call),
    }
  }

  #refusalOf(error: unknown): RefusalError {
    return error instanceof RefusalError ? error : internalRefusal(this.#frontEnd.context.logger, error)
  }
}

/** What a request may take beyond its encoded size, which the port counts: one character beyond Latin-1 doubles the size of a whole string. */
function wideTextBytes(request: object): number {
  let bytes = 0
  for (const value of Object.values(request).flat())
    if (typeof value === 'string') bytes += heapBytesOf(value) - value.length
  return bytes
}

function onGoneOf(call: AnyCall): ConnectedClient['onGone'] {
  return (action) => (call.cancelled ? queueMicrotask(action) : call.once('cancelled', action))
}

/** The same service, for handlers that may return encoded responses. */
function encodedOnce(service: ServiceDefinition): ServiceDefinition {
  const methods = Object.entries(service).map(([name, method]) => {
    const serialize = (response: unknown): Buffer =>
      Buffer.isBuffer(response) ? response : method.responseSerialize(response)
    return [name, { ...method, responseSerialize: serialize }]
  })
  return Object.fromEntries(methods)
}
