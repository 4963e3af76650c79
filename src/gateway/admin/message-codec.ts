import { readFileSync } from 'node:fs'
import { createFileRegistry, fromBinary, fromJsonString, toBinary, toJsonString } from '@bufbuild/protobuf'
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt'
import { DESCRIPTORS } from '../../protocol/descriptors.js'
import { RefusalError } from '../../protocol/refusal.js'

const registry = createFileRegistry(fromBinary(FileDescriptorSetSchema, readFileSync(DESCRIPTORS)))
const { method: METHODS } = registry.getService('lockkeeper.v1.Lockkeeper')!
/** Unlike `Buffer.toString`, a `TextDecoder` drops a byte order mark. */
const DECODER = new TextDecoder()

/** Converts a request from protobuf's JSON mapping to its binary encoding. @throws RefusalError */
export function requestFromJson(method: string, body: Buffer): Uint8Array {
  const { input } = METHODS[method]!
  try {
    return toBinary(input, fromJsonString(input, DECODER.decode(body).trim() || '{}'))
  } catch (error) {
    throw new RefusalError('INVALID', `the request is not a ${input.typeName}: ${(error as Error).message}`)
  }
}

/** The JSON includes fields that are 0, false or empty. */
export function responseToJson(method: string, response: Uint8Array): string {
  const { output } = METHODS[method]!
  return toJsonString(output, fromBinary(output, response), { alwaysEmitImplicit: true })
}
