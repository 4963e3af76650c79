import { readFileSync } from 'node:fs'
import { createFileRegistry, fromBinary, fromJsonString, toBinary, toJsonString } from '@bufbuild/protobuf'
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt'
import { DESCRIPTORS } from '../../protocol/descriptors.js'
import { RefusalError } from '../../protocol/refusal.js'

const registry = createFileRegistry(fromBinary(FileDescriptorSetSchema, readFileSync(DESCRIPTORS)))
const { method: METHODS } = registry.getService('lockkeeper.v1.Lockkeeper')!
/** It drops a byte order mark. */
const DECODER = new TextDecoder()

/** Converts JSON, as protobuf maps messages to it, to an encoded request. @throws RefusalError */
export function requestFromJson(method: string, body: Buffer): Uint8Array {
  const { input } = METHODS[method]!
  try {
    return toBinary(input, fromJsonString(input, DECODER.decode(body).trim() || '{}'))
  } catch (error) {
    throw new RefusalError('INVALID', `the request is not a ${input.typeName}: ${(error as Error).message}`)
  }
}

/** Fields that are 0, false or empty are there as well. */
export function responseToJson(method: string, response: Uint8Array): string {
  const { output } = METHODS[method]!
  return toJsonString(output, fromBinary(output, response), { alwaysEmitImplicit: true })
}
