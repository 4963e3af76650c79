import { Server, ServerCredentials, setLogger } from '@grpc/grpc-js'
import type { LineLogger } from '../../platform/log/logger.js'
import type { AcceptedConnection } from '../../platform/net/accepted-connection.js'
import { NODE_LIMITS } from '../../protocol/node-limits.js'
import { MESSAGE_BYTES_MAX } from '../../protocol/request-limits.js'
import type { CallRelay } from '../admission/relay.js'
import { addEtcdServices } from '../etcd/etcd-services.js'
import { callInterceptor } from './call-interceptor.js'
import { addContract, type ConnectionOfCall } from './contract-service.js'
import { GrpcConnection } from './grpc-connection.js'
import { MEASURE_MS } from './incomplete-messages.js'
import { addStandardServices } from './standard-services.js'

/** The extra HTTP/2 streams per connection for refusals: a call can be refused only once it has a stream. */
const REFUSALS_PER_CONNECTION = 32

/** A stock gRPC server. It never listens: the client port hands it connections after the TLS handshake. */
export class GrpcServer {
  readonly setServing: (isServing: boolean) => void
  readonly #relay: CallRelay
  readonly #logger: LineLogger
  readonly #server: Server
  /** Keyed by address and port, as `getPeer()` returns them. */
  readonly #connections = new Map<string, GrpcConnection>()
  #measuring: NodeJS.Timeout | undefined

  constructor(relay: CallRelay, logger: LineLogger) {
    const { grpcCallsMax, spareCalls } = NODE_LIMITS
    this.#relay = relay
    this.#logger = logger
    // Use our logger: by default gRPC writes to stderr, and its errors can contain client data.
    setLogger({ error: (reason: unknown) => logger.warn({ kind: 'gRPC', reason }, 'gRPC reports an error') })
    const connectionOf: ConnectionOfCall = (call) => this.#connections.get(call.getPeer())
    // Rely on TCP keepalive instead of pings. A ping after GOAWAY fails, and gRPC then ends the calls in
    // progress.
    this.#server = new Server({
      interceptors: [callInterceptor(this.#connections, relay)],
      // Channelz would count every message for statistics that nobody reads.
      'grpc.enable_channelz': 0,
      'grpc.max_concurrent_streams': grpcCallsMax + spareCalls + REFUSALS_PER_CONNECTION,
      'grpc.max_receive_message_length': MESSAGE_BYTES_MAX.attach,
    })
    addContract(this.#server, connectionOf)
    addEtcdServices(this.#server, connectionOf, logger)
    this.setServing = addStandardServices(this.#server, connectionOf)
  }

  serve(accepted: AcceptedConnection): void {
    const { key, socket } = accepted
    if (socket.destroyed) return
    const injector = this.#server.createConnectionInjector(ServerCredentials.createInsecure())
    const connection = new GrpcConnection(this.#relay, accepted, injector, this.#logger)
    this.#connections.set(key, connection)
    socket.once('close', () => this.#connections.get(key) === connection && this.#connections.delete(key))
    this.#measuring ??= setInterval(() => this.#measure(), MEASURE_MS).unref()
  }

  #measure(): void {
    for (const { incomplete } of this.#connections.values()) incomplete.measure()
    if (this.#connections.size > 0) return
    clearInterval(this.#measuring)
    this.#measuring = undefined
  }
}
