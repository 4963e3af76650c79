import { readFileSync } from 'node:fs'
import { BinaryReader } from '@bufbuild/protobuf/wire'
import type { Server, ServerWritableStream, UntypedHandleCall } from '@grpc/grpc-js'
import { ReflectionService } from '@grpc/reflection'
import { service as HEALTH, HealthImplementation } from 'grpc-health-check'
import { DESCRIPTORS } from '../../protocol/descriptors.js'
import type { ConnectionOfCall } from './contract-service.js'

const SERVICES = ['', 'lockkeeper.v1.Lockkeeper']

/**
 * Serves health and reflection, which need no credential. Returns the function that sets the health status.
 */
export function addStandardServices(
  server: Server,
  connectionOf: ConnectionOfCall,
): (isServing: boolean) => void {
  const health = new HealthImplementation()
  const addService: Server['addService'] = (definition, handlers) =>
    server.addService(
      definition,
      Object.fromEntries(
        Object.entries(handlers).map(([name, handle]) => [name, inUse(handle, connectionOf)]),
      ),
    )
  health.addToServer({ addService } as Server)
  reflection().addToServer({ addService } as Server)
  return (isServing) => {
    for (const name of SERVICES) health.setStatus(name, isServing ? 'SERVING' : 'NOT_SERVING')
  }
}

/** Wraps a handler, so that its connection does not count as idle during the call. */
function inUse(handle: UntypedHandleCall, connectionOf: ConnectionOfCall): UntypedHandleCall {
  return (call: ServerWritableStream<unknown, unknown>, callback?: unknown) => {
    const accepted = connectionOf(call)?.accepted
    accepted?.retain()
    call.once('cancelled', () => accepted?.release())
    ;(handle as (call: unknown, callback: unknown) => void)(call, callback)
  }
}

/** Serves the compiled descriptors, because proto-loader would describe some fields differently. */
function reflection(): ReflectionService {
  const reader = new BinaryReader(readFileSync(DESCRIPTORS))
  const files: Buffer[] = []
  while (reader.pos < reader.len) {
    reader.uint32()
    files.push(Buffer.from(reader.bytes()))
  }
  const format = 'Protocol Buffer 3 EnumDescriptorProto'
  return new ReflectionService({
    lockkeeper: { format, type: {}, fileDescriptorProtos: files },
    health: HEALTH.Check!.requestType,
  })
}
