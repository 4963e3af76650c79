import {
  createFileRegistry,
  type DescField,
  type DescFile,
  type DescMessage,
  type DescMethod,
  fromBinary,
  ScalarType,
} from '@bufbuild/protobuf'
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt'

type Json = { readonly [key: string]: unknown }

const SERVICE = 'lockkeeper.v1.Lockkeeper'
const LARGE_NUMBERS: readonly ScalarType[] = [ScalarType.UINT64, ScalarType.INT64]

/** What every refused call returns: see the Connect protocol. */
const ERROR = {
  type: 'object',
  required: ['code', 'message'],
  properties: {
    code: {
      type: 'string',
      description: 'As the Connect protocol names it.',
      example: 'failed_precondition',
    },
    message: { type: 'string', description: 'What happened, and what to do next.' },
    details: {
      type: 'array',
      items: {
        type: 'object',
        properties: {
          type: { type: 'string', example: 'lockkeeper.v1.Refusal' },
          value: { type: 'string', description: 'The message in protobuf, as base64.' },
          debug: { $ref: reference('Refusal') },
        },
      },
    },
  },
}

/** The unary calls as OpenAPI 3.1. `descriptors`: a `FileDescriptorSet` with comments. */
export function openApiOf(descriptors: Uint8Array): Json {
  const registry = createFileRegistry(fromBinary(FileDescriptorSetSchema, descriptors))
  const { methods } = registry.getService(SERVICE)!
  const unary = methods.filter(({ methodKind }) => methodKind === 'unary')
  const messages = new Map<string, DescMessage>()
  const add = (message: DescMessage): void => {
    if (messages.has(message.name)) return
    messages.set(message.name, message)
    for (const field of message.fields) if (field.message !== undefined) add(field.message)
  }
  for (const { input, output } of unary) {
    add(input)
    add(output)
  }
  add(registry.getMessage('lockkeeper.v1.Refusal')!)
  const schemas = [...messages].sort(([one], [other]) => (one < other ? -1 : 1))
  return {
    openapi: '3.1.0',
    info: {
      title: 'Lockkeeper',
      version: '1',
      description:
        'The calls of a Lockkeeper node over HTTP, at its `admin` address. lockkeeper.proto explains sessions, numbers and errors.',
      license: { name: 'Apache-2.0', identifier: 'Apache-2.0' },
    },
    security: [{}, { token: [] }],
    paths: Object.fromEntries(
      unary.map((method) => [`/${SERVICE}/${method.name}`, { post: operationOf(method) }]),
    ),
    components: {
      securitySchemes: { token: { type: 'http', scheme: 'bearer' } },
      schemas: {
        ...Object.fromEntries(schemas.map(([name, message]) => [name, schemaOf(message)])),
        Error: ERROR,
      },
    },
  }
}

function operationOf(method: DescMethod): Json {
  const contentOf = (name: string): Json => ({ 'application/json': { schema: { $ref: reference(name) } } })
  return {
    operationId: method.name,
    ...described(method),
    requestBody: { required: true, content: contentOf(method.input.name) },
    responses: {
      200: { description: 'Done.', content: contentOf(method.output.name) },
      default: { description: 'Refused, or not in time.', content: contentOf('Error') },
    },
  }
}

function schemaOf(message: DescMessage): Json {
  const properties = message.fields.map((field) => [
    field.jsonName,
    { ...typeOf(field), ...described(field) },
  ])
  return { type: 'object', ...described(message), properties: Object.fromEntries(properties) }
}

function typeOf(field: DescField): Json {
  if (field.fieldKind === 'list') return { type: 'array', items: itemOf(field) }
  if (field.fieldKind === 'map') throw new Error(`${field.name}: write how maps look in JSON`)
  return itemOf(field)
}

function itemOf({ message, enum: choice, scalar }: DescField): Json {
  if (message !== undefined) return { $ref: reference(message.name) }
  if (choice !== undefined) return { type: 'string', enum: choice.values.map(({ name }) => name) }
  if (scalar === ScalarType.BOOL) return { type: 'boolean' }
  if (scalar === ScalarType.STRING) return { type: 'string' }
  if (scalar === ScalarType.BYTES) return { type: 'string', contentEncoding: 'base64' }
  // Protobuf writes large numbers as strings in JSON, and reads both.
  if (LARGE_NUMBERS.includes(scalar!)) return { type: ['string', 'integer'], pattern: '^[0-9]+$' }
  return { type: 'integer', minimum: 0 }
}

function reference(name: string): string {
  return `#/components/schemas/${name}`
}

/** The comment above it in the contract. */
function described(subject: DescMessage | DescField | DescMethod): Json {
  const { sourceCodeInfo } = fileOf(subject).proto
  const path = pathOf(subject).join()
  const text = sourceCodeInfo?.location.find((location) => location.path.join() === path)?.leadingComments
  return text === undefined || text === '' ? {} : { description: text.replace(/^ /gm, '').trim() }
}

function fileOf(subject: DescMessage | DescField | DescMethod): DescFile {
  return subject.kind === 'message' ? subject.file : subject.parent!.file
}

/** Where it is in the file, as numbers of fields and indexes: see `SourceCodeInfo` in descriptor.proto. */
function pathOf(subject: DescMessage | DescField | DescMethod): readonly number[] {
  if (subject.kind === 'message') return [4, subject.file.messages.indexOf(subject)]
  if (subject.kind === 'rpc') return [6, 0, 2, subject.parent.methods.indexOf(subject)]
  return [...pathOf(subject.parent!), 2, subject.parent!.fields.indexOf(subject)]
}
