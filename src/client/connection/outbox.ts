import type { Clock } from '../../platform/clock.js'
import { type AttachRequest, NumberedRequest } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { operationTraitsOf, textLengthOf } from '../../protocol/operations.js'
import { REQUEST_LIMITS } from '../../protocol/request-limits.js'
import { RefusedError } from '../errors.js'

/** Leaves room for the other fields of a request. The cluster has a lower limit, and refuses with that. */
const NAMES_MAX = REQUEST_LIMITS.fieldsMax / 2
/**
 * A frame of this size gets no further request. The sessions of a process share connections, and a node limits the bytes that it
 * buffers for each connection: unfinished frames of all these sessions must fit.
 */
const FRAME_BYTES = 128 * 1024

/** One request without the texts in it: of numbers and flags there may be a dozen. */
const REST_BYTES = 192

/** Gathers the requests of one turn of the event loop: the cost of a frame is shared by all of them. */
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

  /** Drops what has not been sent yet. */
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

/** @throws RefusedError `LIMIT` if nodes would not decode this request: they would end the stream, and the session with it. */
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

/** An upper bound: a UTF-16 unit becomes at most 3 bytes, a number with its tag at most 11. */
function bytesMax(operation: NumberedRequest['operation']): number {
  return REST_BYTES + (operation ? 3 * textLengthOf(operation) : 0)
}
