import { ServerInterceptingCall, type ServerInterceptor, type ServerListener } from '@grpc/grpc-js'
import { LockkeeperService } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { PacedFlow } from '../admission/call-pacer.js'
import type { CallRelay } from '../admission/relay.js'
import type { ConnectionOfCall } from './contract-service.js'
import { purposeOfPath } from './path-purpose.js'

/** Each stream of a paused connection may still send a few frames of the size of a renewal: another one may be the cause. */
const WHILE_PAUSED = { framesMax: 32, bytesMax: 64 } as const

/**
 * Does for a connection what the handlers of its calls can't. It counts incomplete messages and all cancellations, also of
 * calls whose request has not arrived. And it applies backpressure to `Attach`: a stream that is merely paused reads 16
 * further requests, which may have 64 MiB.
 */
export function callInterceptor(connectionOf: ConnectionOfCall, { pacers }: CallRelay): ServerInterceptor {
  return ({ path, requestStream }, call) => {
    const connection = connectionOf(call)
    const isAttach = path === LockkeeperService.attach.path
    let expectsRequest = true
    let framesWhilePaused = 0
    let endedBy: 'client' | 'node' | undefined
    const expectNoMore = (): void => {
      if (expectsRequest) connection?.incomplete.expect(-1)
      expectsRequest = false
    }
    connection?.incomplete.expect(1)
    const listener: ServerListener = {
      onReceiveMetadata: (metadata, deliver) => {
        connection?.writeDeadlines.set(metadata, connection.client.relay.deadlines.next())
        connection?.incomplete.onDelivered(Object.entries(metadata.getMap()).join().length)
        // Each method is a flow of its own, so that a renewal does not wait behind the releases of its client.
        const flow: PacedFlow = { id: call.getPeer() + path, protocol: 'grpc' }
        const pacer = pacers[purposeOfPath(path)]
        if (pacer.admits(flow)) deliver(metadata)
        else pacer.wait(flow, () => endedBy === undefined && deliver(metadata))
      },
      onReceiveMessage: (request, deliver) => {
        // Only the small requests of health and reflection have no length.
        connection?.incomplete.onDelivered(request.length ?? 0)
        if (!requestStream) expectNoMore()
        framesWhilePaused = connection?.isPaused ? framesWhilePaused + 1 : 0
        const isSpared =
          request.length <= WHILE_PAUSED.bytesMax && framesWhilePaused <= WHILE_PAUSED.framesMax
        if (isAttach && !isSpared) connection?.admit(request, () => deliver(request))
        else deliver(request)
      },
      // A client on Node.js ends its requests before it cancels, and the node may then be first to end the call.
      onReceiveHalfClose: (deliver) => {
        if (expectsRequest) endedBy ??= 'client'
        deliver()
      },
      // gRPC calls this at the end of every call.
      onCancel: () => {
        expectNoMore()
        if (endedBy !== 'node') connection?.onCancelled()
        endedBy ??= 'client'
      },
    }
    return new ServerInterceptingCall(call, {
      start: (next) => next(listener),
      sendStatus: (status, next) => {
        endedBy ??= 'node'
        next(status)
      },
    })
  }
}
