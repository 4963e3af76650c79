import {
  type Metadata,
  ServerInterceptingCall,
  type ServerInterceptingCallInterface,
  type ServerInterceptor,
} from '@grpc/grpc-js'
import { LockkeeperService } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { PacedFlow } from '../admission/call-pacer.js'
import type { CallRelay } from '../admission/relay.js'
import type { GrpcConnection } from './grpc-connection.js'
import { purposeOfPath } from './path-purpose.js'

/**
 * While a connection is paused, each stream may still send a few renewal-sized frames, so that another
 * stream's flood does not block its renewals.
 */
const WHILE_PAUSED = { framesMax: 32, bytesMax: 64 } as const

type GrpcMethod = Parameters<ServerInterceptor>[0]
type GrpcListener = Parameters<ServerInterceptingCallInterface['start']>[0]

/** `connections` is keyed by address and port, as `getPeer()` returns them. */
export function callInterceptor(
  connections: ReadonlyMap<string, GrpcConnection>,
  relay: CallRelay,
): ServerInterceptor {
  return (method, call) => new AccountedCall(method, call, connections, relay)
}

/**
 * Does the accounting that call handlers can't: it counts incomplete messages, and calls that are cancelled
 * before their request arrives. It also applies backpressure to `Attach`, because `pause()` still lets gRPC
 * read 16 more requests, up to 64 MiB.
 *
 * Delaying a request keeps the order, because gRPC delivers the next only when the handler asks.
 */
class AccountedCall extends ServerInterceptingCall implements GrpcListener {
  readonly #method: GrpcMethod
  readonly #call: ServerInterceptingCallInterface
  readonly #relay: CallRelay
  readonly #peer: string
  readonly #connection: GrpcConnection | undefined
  /**
   * Cleared when the call ends, because an ended HTTP/2 stream often keeps its references alive until a full
   * GC.
   */
  #handler: GrpcListener | undefined
  #expectsRequest = true
  #framesWhilePaused = 0
  #endedBy: 'client' | 'node' | undefined

  constructor(
    method: GrpcMethod,
    call: ServerInterceptingCallInterface,
    connections: ReadonlyMap<string, GrpcConnection>,
    relay: CallRelay,
  ) {
    super(call)
    this.#method = method
    this.#call = call
    this.#relay = relay
    this.#peer = call.getPeer()
    this.#connection = connections.get(this.#peer)
    this.#connection?.incomplete.expect(1)
  }

  override getPeer(): string {
    return this.#peer
  }

  override start(handler: GrpcListener): void {
    this.#handler = handler
    this.#call.start(this)
  }

  override sendMessage(message: unknown, onSent: () => void): void {
    this.#call.sendMessage(message, onSent)
  }

  override sendStatus(status: Parameters<ServerInterceptingCallInterface['sendStatus']>[0]): void {
    this.#endedBy ??= 'node'
    this.#call.sendStatus(status)
  }

  onReceiveMetadata(metadata: Metadata): void {
    const { path } = this.#method
    this.#connection?.writeDeadlines.set(metadata, this.#relay.deadlines.next())
    this.#connection?.incomplete.onDelivered(lengthOf(metadata))
    // Each method is a separate flow, so that a renewal does not wait behind its client's releases.
    const flow: PacedFlow = { id: this.#peer + path, protocol: 'grpc' }
    const pacer = this.#relay.pacers[purposeOfPath(path)]
    if (pacer.admits(flow)) this.#handler?.onReceiveMetadata(metadata)
    else pacer.wait(flow, () => this.#endedBy === undefined && this.#handler?.onReceiveMetadata(metadata))
  }

  onReceiveMessage(request: Buffer): void {
    const connection = this.#connection
    connection?.incomplete.onDelivered(request.length ?? 0)
    if (!this.#method.requestStream) this.#expectNoMore()
    this.#framesWhilePaused = connection?.isPaused ? this.#framesWhilePaused + 1 : 0
    const isSpared =
      request.length <= WHILE_PAUSED.bytesMax && this.#framesWhilePaused <= WHILE_PAUSED.framesMax
    if (this.#method.path === LockkeeperService.attach.path && !isSpared)
      connection?.admit(request, () => this.#handler?.onReceiveMessage(request))
    else this.#handler?.onReceiveMessage(request)
  }

  /**
   * A half-close while a request is expected counts as a cancellation: a Node.js client half-closes before it
   * cancels, and the node may end the call in between.
   */
  onReceiveHalfClose(): void {
    if (this.#expectsRequest) this.#endedBy ??= 'client'
    this.#handler?.onReceiveHalfClose()
  }

  /** gRPC calls this at the end of every call. */
  onCancel(): void {
    const handler = this.#handler
    this.#handler = undefined
    this.#expectNoMore()
    if (this.#endedBy !== 'node') this.#connection?.onCancelled()
    this.#endedBy ??= 'client'
    handler?.onCancel()
  }

  #expectNoMore(): void {
    if (this.#expectsRequest) this.#connection?.incomplete.expect(-1)
    this.#expectsRequest = false
  }
}

function lengthOf(metadata: Metadata): number {
  const headers = metadata.getMap()
  let length = 0
  for (const name in headers) length += name.length + headers[name]!.length + 2
  return length
}
