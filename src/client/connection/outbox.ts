import type { Clock } from '../../platform/clock.js'
import { type AttachRequest, NumberedRequest } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { operationTraitsOf, textLengthOf } from '../../protocol/operations.js'
import { REQUEST_LIMITS } from '../../protocol/request-limits.js'
import { RefusedError } from '../errors.js'

/** The most names in one request: half the limit on fields, which leaves room for the other fields. */
const NAMES_MAX = REQUEST_LIMITS.fieldsMax / 2
/**
 * The size at which a batch is split into frames. It is small, because all sessions on a connection share one
 * limited buffer in the node.
 */
const FRAME_BYTES = 128 * 1024

/** An upper bound on the encoded size of a request without its strings. */
const REST_BYTES = 192

/** Batches the requests of one turn of the event loop into frames. */
export class Outbox {
  readonly #clock: Clock
  readonly #send: (frame: AttachRequest) => void
  #requests: NumberedRequest[] = []
  #scheduled = false

  constructor(clock: Clock, send: (frame: AttachRequest) => void) {
    this.#clock = clock
    this.#send = send
  }

  push(request: NumberedRequest): void {
    this.#requests.push(request)
    if (this.#scheduled) return
    this.#scheduled = true
    this.#clock.soon(() => this.#flush())
  }

  clear(): void {
    this.#requests = []
  }

  #flush(): void {
    this.#scheduled = false
    const requests = this.#requests
    this.#requests = []
    for (const part of split(requests)) this.#send({ hello: undefined, requests: part })
  }
}

/**
 * @throws RefusedError `LIMIT` if the request is so large that a node would end the stream instead of
 * decoding it
 */
export function assertFits(operation: NumberedRequest['operation']): void {
  const names = operation ? operationTraitsOf(operation).nameCount(operation.value) : 0
  if (names > NAMES_MAX) throw tooLarge(`${names} names`)
  if (bytesMax(operation) <= REQUEST_LIMITS.bytesMax) return
  const bytes = REST_BYTES + NumberedRequest.encode({ slot: 0, seq: 0, operation }).finish().length
  if (bytes > REQUEST_LIMITS.bytesMax) throw tooLarge(`${bytes} bytes`)
}

function tooLarge(size: string): RefusedError {
  return new RefusedError('LIMIT', `a request of ${size} is too large; use fewer names, or shorter texts`)
}

function split(requests: NumberedRequest[]): NumberedRequest[][] {
  const parts: NumberedRequest[][] = []
  let bytes = Number.POSITIVE_INFINITY
  for (const request of requests) {
    const more = bytesMax(request.operation)
    if (bytes + more > FRAME_BYTES) {
      parts.push([])
      bytes = 0
    }
    parts.at(-1)!.push(request)
    bytes += more
  }
  return parts
}

/** Returns an upper bound on the encoded size. A UTF-16 unit takes at most 3 bytes. */
function bytesMax(operation: NumberedRequest['operation']): number {
  return REST_BYTES + (operation ? 3 * textLengthOf(operation) : 0)
}
