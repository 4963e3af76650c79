import { LIMITS } from '../../machine/commands/limits.js'
import { copyIfSmallView } from '../../platform/small-views.js'
import { LockkeeperService } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { type AnyMethod, METHODS } from '../../protocol/methods.js'
import { RefusalError } from '../../protocol/refusal.js'
import { REQUEST_LIMITS } from '../../protocol/request-limits.js'
import { RequestReader } from '../../protocol/request-reader.js'

/**
 * The most protobuf fields in a valid policy. In the policy's size-limited JSON, every field except a user's
 * role takes at least ten bytes.
 */
const POLICY_FIELDS_MAX = LIMITS.userRolesMax + Math.floor(LIMITS.policyBytesMax / 10)

/**
 * Each session takes three protobuf fields. Four are allowed, so that a request with slightly too many
 * sessions is decoded, and gets a precise refusal.
 */
const RENEWAL_FIELDS_MAX = 4 * LIMITS.renewalsMax
const FIELDS_MAX: { readonly [M in AnyMethod]?: number } = {
  setAccessPolicy: POLICY_FIELDS_MAX,
  keepAliveSessions: RENEWAL_FIELDS_MAX,
}

/** Decodes a received request. @throws RefusalError if the bytes are not that message */
export type Undecoded<Request> = () => Request

export function malformedRefusal(): RefusalError {
  const hint = `whole numbers are at most 2^53 - 1 and never negative; a request has at most ${REQUEST_LIMITS.fieldsMax} fields`
  return new RefusalError('INVALID', `the message can't be read; check it against lockkeeper.proto (${hint})`)
}

/**
 * Returns a function that decodes the request in bounded time, or throws a `RefusalError`. Call it only once.
 * Calls that are not in lockkeeper.proto need no bound, because the gateway itself has encoded them.
 */
export function decodedLater(method: AnyMethod, received: Buffer): () => never {
  // A policy waits before it is decoded, so it is copied to avoid keeping a larger buffer alive.
  let bytes: Buffer | undefined = method === 'setAccessPolicy' ? copyIfSmallView(received) : received
  return () => {
    const request = bytes!
    bytes = undefined
    if (!(method in LockkeeperService)) return METHODS[method].requestDeserialize(request) as never
    try {
      return decodeBounded(method, request) as never
    } catch {
      throw malformedRefusal()
    }
  }
}

function decodeBounded(method: AnyMethod, bytes: Buffer): unknown {
  const reader = new RequestReader(bytes)
  const fieldsMax = FIELDS_MAX[method] ?? REQUEST_LIMITS.fieldsMax
  // The cast is safe, because the generated decoders also accept a reader.
  const request = reader.limited(fieldsMax, () =>
    METHODS[method].requestDeserialize(reader as unknown as Buffer),
  )
  if (reader.pos !== reader.len) throw new RangeError('more than a message')
  return request
}
