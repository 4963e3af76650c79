import { systemClock } from '../platform/clock.js'
import type { PortFigures } from '../platform/gateway-control.js'
import type { AcceptedConnection } from '../platform/net/accepted-connection.js'
import { Listener } from '../platform/net/listener.js'
import { NATIVE_ALPN, PREFACE } from '../protocol/frames.js'
import { NODE_LIMITS } from '../protocol/node-limits.js'
import { RefusalError } from '../protocol/refusal.js'
import { MEMORY_IS_FULL } from './admission/connection-memory.js'
import { clientLimits, type GatewayParts } from './gateway-parts.js'
import type { GrpcServer } from './grpc/grpc-server.js'
import { NativeConnection, refusalOfConnection } from './native/native-connection.js'

const NATIVE_REFUSAL = refusalOfConnection(new RefusalError('BUSY', MEMORY_IS_FULL))

/**
 * The port for clients. The first byte of a connection shows whether it speaks the native protocol or gRPC.
 */
export class ClientPort {
  readonly listener: Listener
  readonly #parts: GatewayParts
  /**
   * The gRPC server is loaded on first use, because it accounts for a third of a gateway's memory and startup
   * time.
   */
  #grpc: Promise<GrpcServer> | undefined
  #isServing = false

  constructor(parts: GatewayParts) {
    const { credentials: files, memory, logger } = parts
    this.#parts = parts
    this.listener = new Listener({
      listensFor: 'clients',
      limits: clientLimits(parts),
      tls: files && {
        files,
        protocols: [NATIVE_ALPN, 'h2'],
        isCertificateOptional: true,
        admitsHandshake: memory.admitsHandshake,
      },
      clock: systemClock,
      logger,
      onConnection: (accepted) =>
        accepted.socket.once('data', (first: Buffer) => this.#serve(accepted, first)),
    })
  }

  get figures(): PortFigures {
    const { calls, callsMax, callsRefused } = this.#parts.relay
    const callsPerConnectionMax = NODE_LIMITS.grpcCallsMax
    const connectionsRefusedForMemory = this.#parts.memory.refused
    return {
      ...this.listener.figures,
      calls,
      callsMax,
      callsPerConnectionMax,
      callsRefused,
      connectionsRefusedForMemory,
    }
  }

  setServing(isServing: boolean): void {
    if (isServing === this.#isServing) return
    this.#isServing = isServing
    void this.#grpc?.then((server) => server.setServing(isServing))
  }

  #serve(accepted: AcceptedConnection, first: Buffer): void {
    const { relay, memory, logger, load } = this.#parts
    const isNative = first[0] === PREFACE.charCodeAt(0)
    // A refused gRPC client gets no reply: an HTTP/2 SETTINGS frame would make it stay with this node instead
    // of trying the next.
    if (!(isNative ? memory.admits(accepted, 'native', NATIVE_REFUSAL) : memory.admits(accepted, 'grpc')))
      return
    accepted.socket.pause().unshift(first)
    if (isNative) return void new NativeConnection(relay, accepted)
    this.#grpc ??= load(async () => {
      const { GrpcServer } = await import('./grpc/grpc-server.js')
      const server = new GrpcServer(relay, logger)
      server.setServing(this.#isServing)
      return server
    })
    void this.#grpc.then((server) => server.serve(accepted))
  }
}
