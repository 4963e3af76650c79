import { constants, type ServerHttp2Session, type ServerHttp2Stream } from 'node:http2'
import type { Socket } from 'node:net'
import {
  type ConnectionInjector,
  Server,
  ServerCredentials,
  type ServerInterceptingCall,
  type ServerInterceptingCallInterface,
  type ServerMethodDefinition,
  type ServiceDefinition,
  status,
  type UntypedServiceImplementation,
} from '@grpc/grpc-js'
import { Fifo } from '../../collections/fifo.js'
import { countGarbage } from '../garbage-collection.js'
import type { CredentialFiles } from '../tls/credential-files.js'
import { Acceptor } from './acceptor.js'
import { AnonymousStreams } from './anonymous-streams.js'
import { type CallHeaders, readHeaders } from './call-headers.js'
import { CallInput } from './call-input.js'
import { STEPS_PER_READING } from './call-steps.js'
import type { PortConnection } from './connection.js'
import { GrpcConnections, type GrpcConnectionsOptions } from './grpc-connections.js'
import { interceptSessions, readInPieces, type StartCall, setPeerAddress } from './internals.js'
import { CALL_BYTES, METADATA_BYTES_MAX, type PortFigures, WAITING_CALL_BYTES } from './limits.js'
import { type GrpcStatus, MeteredCall, type NewCall } from './metered-call.js'
import { PacedInput } from './paced-input.js'
import { completeWritesInSteps } from './paced-output.js'
import { SessionEnd, StreamDestroyer } from './session-end.js'

export interface GrpcPortOptions extends GrpcConnectionsOptions {
  /** Of this node. Without them, anyone can connect, and read along. */
  readonly credentials?: CredentialFiles | undefined
  /**
   * With TLS: why all calls of clients without a certificate are refused now; undefined: they are not. Without this
   * option, such clients can't connect.
   */
  readonly refusalWithoutCertificate?: () => GrpcStatus | undefined
}

/** A call that has arrived, but has not been passed to gRPC. */
type ArrivedCall = Pick<NewCall, 'stream' | 'connection' | 'headers' | 'input' | 'messageBytesMax'>

/** Streams of public services that clients without a certificate can have open, for each connection that the port allows. */
const ANONYMOUS_PART = 1 / 8
/**
 * HTTP/2 streams of a connection beyond its calls, for calls that are refused until the client has read the refusal.
 */
const REFUSALS_PER_CONNECTION = 64
/**
 * Decoded; see also `HEADER_BLOCK_BYTES_MAX`. A call with larger headers closes its connection. Their strings are outside of the
 * heap, so V8 doesn't count them.
 */
const HEADERS_BYTES_MAX = 2 * METADATA_BYTES_MAX

/**
 * A gRPC server with limits on connections, calls and buffered data. It accepts the sockets itself, so it can refuse a
 * connection before HTTP/2 handles it.
 */
export class GrpcPort {
  readonly connections: GrpcConnections
  readonly #options: GrpcPortOptions
  readonly #server: Server
  readonly #injector: ConnectionInjector
  readonly #acceptor: Acceptor
  /** By path. */
  readonly #publicMethods = new Map<string, ServiceDefinition[string]>()
  readonly #anonymousStreams: AnonymousStreams
  /** Passes a stream to gRPC. */
  readonly #startCall: StartCall
  /** The call that is being passed to gRPC. */
  #starting: ArrivedCall | undefined
  readonly #sessions = new Set<ServerHttp2Session>()
  readonly #destroyer = new StreamDestroyer()
  /** The connection for which HTTP/2 is about to begin a session, and the socket that it will read. */
  #opening: { readonly connection: PortConnection; readonly socket: Socket } | undefined

  constructor(options: GrpcPortOptions) {
    this.#options = options
    this.connections = new GrpcConnections(options)
    this.#anonymousStreams = new AnonymousStreams(Math.ceil(options.limits.connectionsMax * ANONYMOUS_PART))
    this.#server = new Server({
      // Otherwise it counts every message, for statistics that are not used.
      'grpc.enable_channelz': 0,
      'grpc.max_concurrent_streams': options.limits.callsPerConnectionMax + REFUSALS_PER_CONNECTION,
      interceptors: [(method, call) => this.#intercept(method, call)],
    })
    const { credentials: files, clock } = options
    const isCertificateOptional = options.refusalWithoutCertificate !== undefined
    this.#acceptor = new Acceptor(
      this.connections,
      files && { files, isCertificateOptional, protocol: 'h2', clock },
      (connection, socket) => this.#open(connection, socket),
    )
    this.#injector = this.#server.createConnectionInjector(ServerCredentials.createInsecure())
    this.#startCall = interceptSessions(this.#server, (session) => this.#begin(session))
  }

  get figures(): PortFigures {
    return this.connections.figures
  }

  addService(service: ServiceDefinition, implementation: UntypedServiceImplementation): void {
    this.#server.addService(service, implementation)
  }

  /** Its calls need no credential. With TLS, clients without a certificate can have few of them open. */
  addPublicService(service: ServiceDefinition, implementation: UntypedServiceImplementation): void {
    for (const method of Object.values(service)) this.#publicMethods.set(method.path, method)
    this.addService(service, implementation)
  }

  /** Rejects with a `ListenError`. */
  async listen(address: string): Promise<void> {
    await this.#acceptor.listen(address, this.#options.listensFor)
  }

  /** Accepts no more connections and calls. Resolves when all open calls have ended; `close` ends them at once. */
  async drain(): Promise<void> {
    this.#acceptor.stop()
    // Newer versions of Node.js begin to close the sessions themselves, and gRPC then does not wait for them.
    const closed = [...this.#sessions].map(
      (session) => new Promise((resolve) => session.once('close', resolve)),
    )
    this.#server.tryShutdown(() => {})
    await Promise.all(closed)
  }

  close(): void {
    this.#acceptor.stop()
    this.#server.forceShutdown()
    this.connections.close()
  }

  #open(connection: PortConnection, socket: Socket): void {
    if (socket !== connection.socket) this.connections.observeEnd(connection, socket)
    connection.isAnonymous = this.#lacksCertificate(connection)
    connection.input = new PacedInput(
      socket,
      (lane, step) => this.connections.scheduleInput(connection, lane, step),
      (reason) => this.connections.closeAbusive(connection, reason),
    )
    readInPieces(socket)
    this.#opening = { connection, socket }
    this.#injector.injectConnection(socket)
    this.#opening = undefined
  }

  #begin(session: ServerHttp2Session): void {
    this.#sessions.add(session)
    session.once('close', () => this.#sessions.delete(session))
    const { connection, socket } = this.#opening!
    setPeerAddress(session, connection.socket)
    connection.session = session
    const end = new SessionEnd(session, socket, connection.input!, this.#destroyer)
    completeWritesInSteps(socket, this.connections.writeCompletions, connection, () => end.endedStreams)
    const waiting = new Fifo<ArrivedCall>()
    const onTrailers = () => this.connections.closeAbusive(connection, 'trailers, which no gRPC request has')
    session.on('stream', (stream, headers, _flags, namesAndValues?: string[]) => {
      // gRPC listens for errors once it has the call. Until then, an error is followed by 'close', which is handled.
      stream.on('error', () => undefined)
      stream.on('trailers', onTrailers)
      countGarbage('call')
      countGarbage('key', namesAndValues!.length / 2)
      const call = this.#receive(connection, stream, readHeaders(headers, namesAndValues!))
      if (call === undefined) return
      // It is passed to gRPC at the end of this turn, or in a later one.
      if (waiting.first === undefined)
        this.connections.work.add(connection, () => !end.isDestroying && this.#startNext(waiting))
      waiting.push(call)
    })
  }

  /** Undefined if the call is over already. */
  #receive(
    connection: PortConnection,
    stream: ServerHttp2Stream,
    headers: CallHeaders,
  ): ArrivedCall | undefined {
    const count = (bytes: number): void => this.connections.countReceived(connection, bytes)
    if (stream.closed) this.connections.cancelledEarly(connection)
    else if (headers.bytes > HEADERS_BYTES_MAX)
      this.connections.closeAbusive(connection, `headers of more than ${HEADERS_BYTES_MAX} bytes`)
    else {
      count(headers.bytes + WAITING_CALL_BYTES)
      const messageBytesMax = this.#options.limits.messageBytesMax(headers.forGrpc[':path'] ?? '')
      const input = new CallInput(stream, messageBytesMax, count)
      return { stream, connection, headers, input, messageBytesMax }
    }
    return undefined
  }

  /**
   * Passes the next waiting call to gRPC. Returns whether more are waiting. Calls that the client has cancelled are
   * skipped.
   */
  #startNext(waitingCalls: Fifo<ArrivedCall>): boolean {
    for (let next = waitingCalls.shift(); next !== undefined; next = waitingCalls.shift()) {
      const { stream, connection, headers } = next
      this.connections.countReceived(connection, -headers.bytes - WAITING_CALL_BYTES)
      if (stream.closed || stream.destroyed) {
        this.connections.cancelledEarly(connection)
        continue
      }
      this.#starting = next
      this.#startCall(stream, headers.forGrpc)
      this.connections.work.spend(STEPS_PER_READING)
      if (this.#starting !== undefined) this.#closeRefused(next)
      this.#starting = undefined
      return waitingCalls.first !== undefined
    }
    return false
  }

  /** gRPC has refused the call by itself, for its method or its content type. It stays in memory until that is written. */
  #closeRefused({ stream, connection, headers }: ArrivedCall): void {
    const bytes = headers.bytes + CALL_BYTES
    this.connections.countReceived(connection, bytes)
    stream.once('close', () => this.connections.countReceived(connection, -bytes))
    this.connections.countStatus(connection, stream, headers.forGrpc[':path'] ?? '')
    stream.close(constants.NGHTTP2_NO_ERROR)
  }

  #intercept(
    method: ServerMethodDefinition<unknown, unknown>,
    base: ServerInterceptingCallInterface,
  ): ServerInterceptingCall {
    if (this.#starting === undefined) throw new Error('gRPC started a call that this port did not pass to it')
    const starting = this.#starting
    const { stream, connection } = starting
    this.#starting = undefined
    const isSpare = this.connections.takeSpareCall(connection, stream, method.path)
    const call = new MeteredCall(base, this.connections, {
      ...starting,
      method,
      isSpare,
      refusal: this.#refusalOf(starting, method.path, isSpare),
    })
    this.connections.onCallOpened(connection, call)
    stream.once('close', () => this.connections.onCallEnded(connection, call))
    return call
  }

  #refusalOf(
    { stream, connection, headers }: ArrivedCall,
    path: string,
    isSpare: boolean,
  ): GrpcStatus | undefined {
    if (headers.bytes > METADATA_BYTES_MAX)
      return this.connections.tooLarge('the headers', headers.bytes, METADATA_BYTES_MAX)
    if (headers.error !== undefined) return { code: status.INTERNAL, details: headers.error }
    const refusal = isSpare
      ? this.connections.replyRefusal(connection)
      : this.connections.refusalOf(connection)
    if (refusal !== undefined || !this.#lacksCertificate(connection)) return refusal
    return this.#options.refusalWithoutCertificate?.() ?? this.#publicRefusalOf(stream, connection, path)
  }

  /** These calls need no credential, and even a unary one stays open while its reply is not read. */
  #publicRefusalOf(
    stream: ServerHttp2Stream,
    connection: PortConnection,
    path: string,
  ): GrpcStatus | undefined {
    const method = this.#publicMethods.get(path)
    if (method === undefined) return undefined
    return method.responseStream
      ? this.#anonymousStreams.add(stream)
      : this.connections.addPublicCall(connection, stream)
  }

  #lacksCertificate({ certificate }: PortConnection): boolean {
    return this.#options.credentials !== undefined && certificate === undefined
  }
}
