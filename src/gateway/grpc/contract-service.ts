import type { EventEmitter } from 'node:events'
import type { Writable } from 'node:stream'
import type {
  Server,
  ServerDuplexStream,
  ServerUnaryCall,
  ServerWritableStream,
  sendUnaryData,
  UntypedHandleCall,
} from '@grpc/grpc-js'
import { LockkeeperService } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import type { RefusalError } from '../../protocol/refusal.js'
import type { CallListener, RelayedCall } from '../admission/relayed-call.js'
import type { GrpcConnection } from './grpc-connection.js'
import { grpcError } from './grpc-error.js'

type ContractMethod = keyof typeof LockkeeperService
type GrpcCall = EventEmitter &
  Pick<ServerUnaryCall<Buffer, Buffer>, 'getPeer' | 'getDeadline' | 'metadata' | 'cancelled'>
/** Returns undefined if the call's connection is closed. */
export type ConnectionOfCall = (call: Pick<GrpcCall, 'getPeer'>) => GrpcConnection | undefined

const asItIs = (bytes: Buffer): Buffer => bytes
/** Smaller responses are not counted, because the call limit bounds their total size. */
const COUNTED_BYTES_MIN = 4 * 1024

/** Serves `lockkeeper.v1.Lockkeeper`. Messages pass through encoded: only the core decodes them. */
export function addContract(server: Server, connectionOf: ConnectionOfCall): void {
  for (const [name, definition] of Object.entries(LockkeeperService)) {
    const method = name as ContractMethod
    const { requestStream, responseStream } = definition
    const serve = requestStream ? serveAttach : responseStream ? serveStream : serveUnary
    const handle = (call: GrpcCall, callback: sendUnaryData<Buffer>): void => {
      const connection = connectionOf(call)
      if (connection !== undefined && !call.cancelled) serve(connection, method, call as never, callback)
    }
    server.addService(
      { [method]: { ...definition, requestDeserialize: asItIs, responseSerialize: asItIs } },
      { [method]: handle as UntypedHandleCall },
    )
  }
}

function serveUnary(
  connection: GrpcConnection,
  method: ContractMethod,
  call: ServerUnaryCall<Buffer, Buffer>,
  callback: sendUnaryData<Buffer>,
): void {
  let response: Buffer | undefined
  relay(connection, method, call, call.request, {
    onResponse: (bytes) => {
      response = bytes
      if (bytes.length >= COUNTED_BYTES_MIN) call.once('cancelled', held(connection, bytes))
    },
    onEnd: (refusal) => {
      callback(refusal ? grpcError(refusal) : null, response)
      // Free the response: gRPC has copied it, and the client may not read for a long time.
      response = undefined
    },
  })
}

function serveStream(
  connection: GrpcConnection,
  method: ContractMethod,
  call: ServerWritableStream<Buffer, Buffer>,
): void {
  let release = (): void => undefined
  call.once('cancelled', () => release())
  const relayed = relay(connection, method, call, call.request, {
    onResponse: (response) => {
      release = held(connection, response)
      call.write(response, () => {
        release()
        relayed.resume()
      })
    },
    onEnd: (refusal) => end(call, refusal),
  })
}

function serveAttach(
  connection: GrpcConnection,
  method: ContractMethod,
  call: ServerDuplexStream<Buffer, Buffer>,
): void {
  const { accepted } = connection
  let unwrittenBytes = 0
  let isPaused = false
  const count = (bytes: number): void => {
    if (call.cancelled) return
    unwrittenBytes += bytes
    accepted.heldBytes += bytes
    // Pause above the threshold and resume at 0, so that small responses do not each cost a pause.
    if (isPaused === unwrittenBytes > (isPaused ? 0 : COUNTED_BYTES_MIN)) return
    isPaused = !isPaused
    if (isPaused) relayed.pause()
    else relayed.resume()
  }
  const relayed = relay(connection, method, call, undefined, {
    onResponse: (response) => {
      count(response.length)
      call.write(response, () => count(-response.length))
    },
    onEnd: (refusal) => end(call, refusal),
  })
  // The size of the stream's last message, which grpc-js keeps until the next one begins.
  let keptBytes = 0
  call.on('data', (request: Buffer) => {
    if (!call.cancelled) accepted.heldBytes += request.length - keptBytes
    keptBytes = request.length
    relayed.send(request)
  })
  call.once('end', () => {
    relayed.cancel()
    call.end()
  })
  call.once('cancelled', () => {
    accepted.heldBytes -= unwrittenBytes + keptBytes
  })
}

/** Opens the call at the core, and cancels it on 'cancelled', which gRPC emits at the end of every call. */
function relay(
  connection: GrpcConnection,
  method: ContractMethod,
  call: GrpcCall,
  request: Buffer | undefined,
  listener: CallListener,
): RelayedCall {
  const deadlineMs = Number(call.getDeadline())
  const timeoutMs = Number.isFinite(deadlineMs) ? Math.max(1, deadlineMs - Date.now()) : 0
  const authorization = call.metadata.get('authorization')[0]?.toString() ?? ''
  const relayed = connection.client.open({ method, request, authorization, timeoutMs }, listener)
  call.once('cancelled', () => relayed.cancel())
  return relayed
}

function end(call: Writable, refusal?: RefusalError): void {
  if (refusal === undefined) call.end()
  else call.emit('error', grpcError(refusal))
}

/** Charges a response to its connection until the returned function is first called. */
function held({ accepted }: GrpcConnection, response: Buffer): () => void {
  let bytes = response.length
  accepted.heldBytes += bytes
  return () => {
    accepted.heldBytes -= bytes
    bytes = 0
  }
}
