/**
 * Encodes the fields of commands and records as msgpack. Every node must decode the same texts, but without its optional native
 * add-on, msgpackr drops a byte order mark (U+FEFF) at the beginning of a long one. Such texts are therefore written as an extension,
 * after a space.
 */
import { addExtension, Packr } from 'msgpackr/pack'

const BYTE_ORDER_MARK = 0xfeff
/** Part of the formats of the log and of checkpoints. */
const MARKED_TEXT_TYPE = 77

class MarkedText {
  constructor(readonly text: string) {}
}

addExtension({
  Class: MarkedText,
  type: MARKED_TEXT_TYPE,
  write: ({ text }: MarkedText) => ` ${text}`,
  read: (spaced: unknown) => {
    // Otherwise a peer could nest the extension, and each level would copy its content.
    if (typeof spaced !== 'string' || !spaced.startsWith(' \ufeff'))
      throw new RangeError('not a text with a byte order mark')
    return spaced.slice(1)
  },
})

const packr = new Packr({ useRecords: false, int64AsType: 'number' })

/** `fields` may contain arrays, but no objects. Returns a view of a larger buffer. */
export function pack(fields: readonly unknown[]): Uint8Array {
  return packr.pack(hasMarkedText(fields) ? withMarkedTexts(fields) : fields)
}

/** Throws if the bytes are not msgpack. */
export function unpack(bytes: Uint8Array): unknown {
  return packr.unpack(bytes)
}

function hasMarkedText(value: unknown): boolean {
  return Array.isArray(value) ? value.some(hasMarkedText) : isMarked(value)
}

function withMarkedTexts(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withMarkedTexts)
  return isMarked(value) ? new MarkedText(value) : value
}

function isMarked(value: unknown): value is string {
  return typeof value === 'string' && value !== '' && value.charCodeAt(0) === BYTE_ORDER_MARK
}
