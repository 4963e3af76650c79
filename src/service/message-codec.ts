import { readFileSync } from 'node:fs'
import {
  createFileRegistry,
  type DescMessage,
  type DescMethod,
  fromBinary,
  fromJson,
  type JsonObject,
  type JsonValue,
  toBinary,
  toJson,
} from '@bufbuild/protobuf'
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt'
import { LIMITS } from '../machine/commands/limits.js'
import { Refusal } from '../protocol/lockkeeper/v1/lockkeeper.js'
import { METHODS as CALLS, type RequestTo, type UnaryMethod } from '../protocol/methods.js'
import { RefusalError, toRefusal } from '../protocol/refusal.js'
import { parseBounded } from './bounded-json.js'
import { DESCRIPTORS } from './descriptors.js'
import { decodeBounded, fieldsMaxOf } from './malformed.js'

const registry = createFileRegistry(fromBinary(FileDescriptorSetSchema, readFileSync(DESCRIPTORS)))
const { method: METHODS } = registry.getService('lockkeeper.v1.Lockkeeper')!
const REFUSAL = registry.getMessage('lockkeeper.v1.Refusal')!

/**
 * A field takes up to 10 µs in code that V8 has not optimised yet, ten times as long as in protobuf. Only an access policy can have
 * more, and must then be sent as protobuf.
 */
export const JSON_FIELDS_MAX = 2_048

/** More than any field may have. To read a string of digits as a number takes quadratic time. */
const JSON_TEXT_MAX = 2 * LIMITS.dataBytesMax

/** The unary calls, by the names that they have in the contract: `Acquire`. */
const NAMES: ReadonlyMap<string, UnaryMethod> = new Map(
  Object.values(METHODS)
    .filter(({ methodKind }) => methodKind === 'unary')
    .map(({ name, localName }) => [name, localName as UnaryMethod]),
)

/** Undefined if there is no such unary call. */
export function methodNamed(name: string): UnaryMethod | undefined {
  return NAMES.get(name)
}

/** How the messages of a call are written, as media types name it. The JSON is that to which protobuf maps messages. */
export type MessageFormat = 'application/json' | 'application/proto'

/** @throws RefusalError */
export function decodeRequest<M extends UnaryMethod>(
  method: M,
  format: MessageFormat,
  body: Buffer,
): RequestTo<M> {
  const { input } = descriptorOf(method)
  const definition = CALLS[method]
  try {
    const bytes =
      format === 'application/proto'
        ? body
        : fromJsonText(input, body.toString('utf8'), Math.min(JSON_FIELDS_MAX, fieldsMaxOf(definition.path)))
    return decodeBounded<unknown>(definition, bytes) as RequestTo<M>
  } catch (error) {
    throw new RefusalError('INVALID', `the request is not a ${input.typeName}: ${(error as Error).message}`)
  }
}

/** `bytes`: the response as protobuf. */
export function encodeResponse(method: UnaryMethod, format: MessageFormat, bytes: Buffer): Buffer {
  if (format === 'application/proto') return bytes
  return Buffer.from(JSON.stringify(toReadableJson(descriptorOf(method).output, bytes)))
}

function fromJsonText(descriptor: DescMessage, json: string, fieldsMax: number): Buffer {
  const limits = { valuesMax: fieldsMax, textLengthMax: JSON_TEXT_MAX }
  const message = fromJson(descriptor, json === '' ? {} : parseBounded(json, limits))
  return Buffer.from(toBinary(descriptor, message))
}

export function refusalToJson(refusal: RefusalError): JsonObject {
  return toReadableJson(REFUSAL, Refusal.encode(toRefusal(refusal)).finish()) as JsonObject
}

/** Fields that are 0, false or empty are there as well. */
function toReadableJson(descriptor: DescMessage, bytes: Uint8Array): JsonValue {
  return toJson(descriptor, fromBinary(descriptor, bytes), { alwaysEmitImplicit: true })
}

function descriptorOf(method: UnaryMethod): DescMethod {
  return METHODS[method]!
}
