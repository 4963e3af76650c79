import { readFileSync } from 'node:fs'
import { BinaryReader } from '@bufbuild/protobuf/wire'
import type { Server, ServerDuplexStream } from '@grpc/grpc-js'
import { ReflectionService } from '@grpc/reflection'
import type { GrpcPort } from '../platform/port/index.js'
import { DESCRIPTORS } from './descriptors.js'
import { readingSwitch } from './reading-switch.js'

type ReflectionCall = ServerDuplexStream<unknown, unknown>

/** Serves the contract to tools such as grpcurl, as it is written: proto-loader would describe some fields in another way. */
export function addReflection(port: GrpcPort): void {
  const reader = new BinaryReader(readFileSync(DESCRIPTORS))
  const files: Buffer[] = []
  while (reader.pos < reader.len) {
    reader.uint32()
    files.push(Buffer.from(reader.bytes()))
  }
  // The service takes the files from any definition of a package, and looks at nothing else in it.
  const format = 'Protocol Buffer 3 EnumDescriptorProto'
  const service = new ReflectionService({ lockkeeper: { format, type: {}, fileDescriptorProtos: files } })
  const addService: Server['addService'] = (definition, { ServerReflectionInfo: handle }) =>
    port.addPublicService(definition, {
      ServerReflectionInfo: (call: ReflectionCall) =>
        (handle as (call: ReflectionCall) => void)(oneAtATime(call)),
    })
  service.addToServer({ addService } as Server)
}

/** Adds backpressure: the service would reply to all requests at once, even if the client reads nothing. */
function oneAtATime(call: ReflectionCall): ReflectionCall {
  const write = call.write.bind(call)
  const setReading = readingSwitch(call)
  call.write = (reply: unknown): boolean => {
    setReading(false)
    return write(reply, () => setReading(true))
  }
  return call
}
