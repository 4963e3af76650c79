/**
 * Encodes the fields of commands and records as msgpack. Every node must decode the same texts, but without its optional native
 * add-on, msgpackr drops a byte order mark (BOM, U+FEFF) at the beginning of a long one. Such texts are therefore written as an extension,
 * after a space.
 */
import { addExtension, Packr } from 'msgpackr/pack'
import { shapeProblem } from '../schema/msgpack-shape.js'

const BYTE_ORDER_MARK = 0xfeff
/** Part of the formats of the log and of checkpoints. */
const BOM_TEXT_TYPE = 77

class BomText {
  constructor(readonly text: string) {}
}

addExtension({
  Class: BomText,
  type: BOM_TEXT_TYPE,
  write: ({ text }: BomText) => ` ${text}`,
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
  return packr.pack(hasBomText(fields) ? withBomTexts(fields) : fields)
}

/** Throws if the bytes are not msgpack. */
export function unpack(bytes: Uint8Array): unknown {
  return packr.unpack(bytes)
}

/** For bytes of a peer. Every node gets the same result: no fields, unless the bytes are an array that `pack` could have written. */
export function unpackFromPeer(bytes: Uint8Array): unknown[] {
  if (shapeProblem(bytes, BOM_TEXT_TYPE) !== undefined) return []
  try {
    const value = unpack(bytes)
    return Array.isArray(value) ? value : []
  } catch {
    // The extension wraps another value.
    return []
  }
}

function hasBomText(value: unknown): boolean {
  return Array.isArray(value) ? value.some(hasBomText) : startsWithBom(value)
}

function withBomTexts(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withBomTexts)
  return startsWithBom(value) ? new BomText(value) : value
}

function startsWithBom(value: unknown): value is string {
  return typeof value === 'string' && value !== '' && value.charCodeAt(0) === BYTE_ORDER_MARK
}
