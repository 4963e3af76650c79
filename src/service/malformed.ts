import type { deserialize, MethodDefinition, ServiceDefinition } from '@grpc/grpc-js'
import { LIMITS } from '../machine/commands/limits.js'
import { LockkeeperService } from '../protocol/lockkeeper/v1/lockkeeper.js'
import { RefusalError } from '../protocol/refusal.js'
import { REQUEST_LIMITS } from '../protocol/request-limits.js'
import { RequestReader } from './request-reader.js'

type Decoding<Request> = Pick<MethodDefinition<Request, unknown>, 'path' | 'requestDeserialize'>

/** The limit of a policy is in bytes of JSON. There, every field takes at least ten bytes, except for a role of a user. */
const POLICY_FIELDS_MAX = LIMITS.userRolesMax + Math.floor(LIMITS.policyBytesMax / 10)

/** Decodes a received request. @throws RefusalError if the bytes are not that message */
export type Undecoded<Request> = () => Request | Promise<Request>

/**
 * The same service, with requests that are decoded when they are processed: one read of a socket may bring those of hundreds of calls, and gRPC
 * would report malformed bytes as an internal error.
 */
export function decodedLazily<S extends ServiceDefinition>(service: S): S {
  const methods = Object.entries(service as Record<string, MethodDefinition<unknown, unknown>>)
  return Object.fromEntries(
    methods.map(([name, method]) => [name, { ...method, requestDeserialize: undecoded(method) }]),
  ) as S
}

export function malformedRefusal(): RefusalError {
  const hint = `whole numbers are at most 2^53 - 1 and never negative; a request has at most ${REQUEST_LIMITS.fieldsMax} fields`
  return new RefusalError('INVALID', `the message can't be read; check it against lockkeeper.proto (${hint})`)
}

/** How many fields a request of this call may have. */
export function fieldsMaxOf(path: string): number {
  return path === LockkeeperService.setAccessPolicy.path ? POLICY_FIELDS_MAX : REQUEST_LIMITS.fieldsMax
}

/** Throws if the bytes are not a request of this call, or would take long to decode. */
export function decodeBounded<Request>(
  { path, requestDeserialize }: Decoding<Request>,
  bytes: Buffer,
): Request {
  const reader = new RequestReader(bytes)
  // The generated functions also take a reader.
  const request = reader.limited(fieldsMaxOf(path), () => requestDeserialize(reader as unknown as Buffer))
  if (reader.pos !== reader.len) throw new RangeError('more than a message')
  return request
}

function undecoded<Request>(method: Decoding<Request>): deserialize<Undecoded<Request>> {
  return (bytes: Buffer | undefined) => () => {
    if (bytes === undefined) throw new Error('a request is decoded once')
    try {
      return decodeBounded(method, bytes)
    } catch {
      throw malformedRefusal()
    } finally {
      // gRPC keeps the function for as long as the call lasts.
      bytes = undefined
    }
  }
}
