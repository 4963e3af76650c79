import { ClientHello, NumberedRequest } from '../../protocol/lockkeeper/v1/lockkeeper.js'
import { REQUEST_LIMITS } from '../../protocol/request-limits.js'
import type { RequestReader } from '../../protocol/request-reader.js'

/** One field of a frame. `unreadable` means that the remaining bytes are malformed. */
export type FramePart =
  | { readonly kind: 'hello'; readonly hello: ClientHello }
  | { readonly kind: 'request'; readonly request: NumberedRequest }
  | { readonly kind: 'end' }
  | { readonly kind: 'unreadable' }

const HELLO_TAG = (1 << 3) | 2
const REQUESTS_TAG = (2 << 3) | 2
const END: FramePart = { kind: 'end' }
const UNREADABLE: FramePart = { kind: 'unreadable' }

export function nextPart(reader: RequestReader): FramePart {
  try {
    while (reader.pos < reader.len) {
      const tag = reader.uint32()
      if (tag === HELLO_TAG) return { kind: 'hello', hello: messageIn(reader, ClientHello) }
      if (tag === REQUESTS_TAG) return { kind: 'request', request: messageIn(reader, NumberedRequest) }
      reader.skipField(tag & 7)
    }
    return END
  } catch {
    return UNREADABLE
  }
}

/**
 * Decodes a nested message. Throws at once if it is longer than any valid message, because decoding megabytes
 * takes too long.
 */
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
