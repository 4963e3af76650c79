/**
 * Encodes the fields of commands and records as msgpack. Without its optional native add-on, msgpackr drops a
 * byte order mark (BOM, U+FEFF) from the start of a long string, so nodes could decode different strings.
 * Such strings are therefore written as an extension type, with a leading space.
 */
import { addExtension, Packr } from 'msgpackr/pack'
import { shapeProblem } from '../protocol/schema/msgpack-shape.js'

const BYTE_ORDER_MARK = 0xfeff
/** This number is part of the formats of the log and of checkpoints. */
const BOM_TEXT_TYPE = 77
/** From this length on, a substring in V8 is a view of its parent instead of a copy. */
const SLICED_FROM = 13

class BomText {
  constructor(readonly text: string) {}
}

addExtension({
  Class: BomText,
  type: BOM_TEXT_TYPE,
  write: ({ text }: BomText) => ` ${text}`,
  read: (spaced: unknown) => {
    // Accept only what `write` produces. Otherwise a peer could nest the extension, and each level would copy
    // its content.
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
  const value: unknown = packr.unpack(bytes)
  if (Array.isArray(value)) copyTexts(value)
  return value
}

/**
 * Unpacks untrusted bytes, with the same result on every node. Returns an empty array for bytes that `pack`
 * could not have written.
 */
export function unpackFromPeer(bytes: Uint8Array): unknown[] {
  if (shapeProblem(bytes, BOM_TEXT_TYPE) !== undefined) return []
  try {
    const value = unpack(bytes)
    return Array.isArray(value) ? value : []
  } catch {
    // The BOM extension has refused its content.
    return []
  }
}

/**
 * Replaces all strings with copies. The native add-on of msgpackr returns short strings as slices of one
 * string of up to 6 KB, which a single stored name would keep in memory.
 */
function copyTexts(values: unknown[]): void {
  for (let k = 0; k < values.length; k++) {
    const value = values[k]
    if (typeof value === 'string') values[k] = copyOf(value)
    else if (Array.isArray(value)) copyTexts(value)
  }
}

/** V8 has no function that copies a string, but `join` copies its parts into a new one. */
function copyOf(text: string): string {
  return text.length < SLICED_FROM ? text : [text[0], text.slice(1)].join('')
}

function hasBomText(values: readonly unknown[]): boolean {
  for (let k = 0; k < values.length; k++) {
    const value = values[k]
    if (Array.isArray(value) ? hasBomText(value) : startsWithBom(value)) return true
  }
  return false
}

function withBomTexts(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withBomTexts)
  return startsWithBom(value) ? new BomText(value) : value
}

function startsWithBom(value: unknown): value is string {
  return typeof value === 'string' && value !== '' && value.charCodeAt(0) === BYTE_ORDER_MARK
}
