import { isOldHello } from '../../cluster/format-0/wire.js'
import { Fifo } from '../../collections/fifo.js'
import { copyIfSmallView } from '../../platform/small-views.js'
import { ClientHello, NumberedRequest } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { REQUEST_LIMITS } from '../../protocol/request-limits.js'
import { RequestReader } from '../messages/request-reader.js'

/** One field of a frame. `unreadable`: the bytes that follow are not a message. */
export type FramePart =
  | { readonly kind: 'hello'; readonly hello: ClientHello }
  | { readonly kind: 'request'; readonly request: NumberedRequest; readonly bytes: number }
  | { readonly kind: 'end' }
  | { readonly kind: 'unreadable' }
  | { readonly kind: 'oldHello' }

interface Frame {
  readonly reader: RequestReader
  /** Where the renewal begins that was processed before the other requests. */
  readonly renewalAt: number | undefined
}

/** Number and wire type of the fields of an `AttachRequest`. */
const HELLO_TAG = (1 << 3) | 2
const REQUESTS_TAG = (2 << 3) | 2
/** A `NumberedRequest` that is a renewal ends with these bytes: field 6, which is empty. */
const RENEWAL_END = [(6 << 3) | 2, 0]
/** Fields of another version, one after the other. */
const UNKNOWN_FIELDS_MAX = 1_000
/** How far to look for a renewal: it takes up to 5 ms. */
const SEARCHED_FIELDS_MAX = 20_000
/** About what a frame costs in addition to its bytes. */
const FRAME_COST_BYTES = 512
const END: FramePart = { kind: 'end' }
const UNREADABLE: FramePart = { kind: 'unreadable' }

/** The received frames of one client. A frame may have 400,000 requests: they are decoded one by one. */
export class ClientFrames {
  readonly #frames = new Fifo<Frame>()
  #bytes = 0

  /** The cost of the frames that have not been processed to their end. */
  get bytes(): number {
    return this.#bytes
  }

  get isEmpty(): boolean {
    return this.#frames.first === undefined
  }

  /** Adds a frame. With `takesRenewal`, its last renewal is returned, to be processed at once; `next()` then skips it. */
  push(bytes: Uint8Array, takesRenewal: boolean): NumberedRequest | undefined {
    const renewal = takesRenewal ? lastRenewalIn(bytes) : undefined
    const kept = this.isEmpty ? bytes : copyIfSmallView(bytes)
    this.#frames.push({ reader: new RequestReader(kept), renewalAt: renewal?.at })
    this.#bytes += bytes.length + FRAME_COST_BYTES
    return renewal?.request
  }

  /**
   * Undefined if there is no frame. `end` follows the last part of a frame, unless that is a request: the stream may pause after
   * a request, and should not keep the frame meanwhile.
   */
  next(): FramePart | undefined {
    const frame = this.#frames.first
    if (frame === undefined) return undefined
    const part = partOf(frame)
    if (part.kind === 'end' || (part.kind === 'request' && frame.reader.pos === frame.reader.len)) {
      this.#frames.shift()
      this.#bytes -= frame.reader.len + FRAME_COST_BYTES
    }
    return part
  }

  clear(): void {
    while (this.#frames.shift() !== undefined);
    this.#bytes = 0
  }
}

/** Found without decoding the other requests, by how it ends in the encoding of a client that writes fields in their order. */
function lastRenewalIn(
  bytes: Uint8Array,
): { readonly request: NumberedRequest; readonly at: number } | undefined {
  try {
    const at = lastRenewalAt(bytes)
    if (at === undefined) return undefined
    const reader = new RequestReader(bytes)
    reader.pos = at
    const request = messageIn(reader, NumberedRequest)
    return request.operation?.$case === 'keepAlive' ? { request, at } : undefined
  } catch {
    // The frame will be refused when it is processed.
    return undefined
  }
}

/** Where the length of the last request that ends like a renewal is. */
function lastRenewalAt(bytes: Uint8Array): number | undefined {
  const reader = new RequestReader(bytes)
  let last: number | undefined
  for (let fields = 0; reader.pos < reader.len && fields < SEARCHED_FIELDS_MAX; fields++) {
    const tag = reader.uint32()
    const at = reader.pos
    reader.skipField(tag & 7)
    const isRenewal = bytes[reader.pos - 2] === RENEWAL_END[0] && bytes[reader.pos - 1] === RENEWAL_END[1]
    if (tag === REQUESTS_TAG && isRenewal) last = at
  }
  return last
}

function partOf({ reader, renewalAt }: Frame): FramePart {
  const start = reader.pos
  try {
    for (let unknown = 0; reader.pos < reader.len; unknown++) {
      if (unknown > UNKNOWN_FIELDS_MAX) return UNREADABLE
      const tag = reader.uint32()
      if (tag === HELLO_TAG) return helloIn(reader)
      if (tag === REQUESTS_TAG && reader.pos !== renewalAt)
        return { kind: 'request', request: messageIn(reader, NumberedRequest), bytes: reader.pos - start }
      reader.skipField(tag & 7)
    }
    return END
  } catch {
    return UNREADABLE
  }
}

function helloIn(reader: RequestReader): FramePart {
  const start = reader.pos
  const isOld = reader.uint32() > 0 && isOldHello(reader.uint32())
  reader.pos = start
  return isOld ? { kind: 'oldHello' } : { kind: 'hello', hello: messageIn(reader, ClientHello) }
}

/** Throws if no valid message is as long: to decode megabytes takes too long. */
function messageIn<Message>(
  reader: RequestReader,
  type: { decode(reader: RequestReader, length: number): Message },
): Message {
  const bytes = reader.uint32()
  if (bytes > REQUEST_LIMITS.bytesMax) throw new RangeError(`a message of ${bytes} bytes`)
  return reader.within(bytes, () =>
    reader.limited(REQUEST_LIMITS.fieldsMax, () => type.decode(reader, bytes)),
  )
}
