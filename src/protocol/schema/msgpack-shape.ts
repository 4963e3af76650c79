import { readUnsigned } from './big-endian.js'

/**
 * The most values in one input. The largest Raft append messages have about 240,000, which take 24 ms to
 * decode.
 */
const VALUES_MAX = 256 * 1024
/** The deepest nesting of arrays. Access policy rules need 7, and the rest is headroom for later versions. */
const DEPTH_MAX = 16
const CUT_OFF = 'it ends within a value'
/**
 * The msgpack marker of an extension with one data byte. msgpackr writes the wrapped value right after the
 * extension.
 */
const FIXEXT_1 = 0xd4
const BOM = 0xefbbbf

/**
 * Checks a peer's bytes before they are decoded, by reading only the value headers. They must be one msgpack
 * value made of arrays, numbers, strings, bytes, booleans and nil; otherwise this returns a problem. Other
 * types can expand hugely in memory, or decode nondeterministically. The limits are part of the log format.
 *
 * If `bomTextType` is given, the msgpack extension with that type may wrap a value, and no string may begin
 * with a byte order mark, which some decoders drop.
 */
export function shapeProblem(bytes: Uint8Array, bomTextType?: number): string | undefined {
  /** How many values the innermost open array still lacks. It starts at 1, for the top-level value. */
  let missing = 1
  /** What `missing` was when each open array began, the outermost first. */
  const missingOutside: number[] = []
  let at = 0
  let values = 0
  do {
    if (++values > VALUES_MAX) return `more than ${VALUES_MAX} values`
    if (bytes[at] === FIXEXT_1 && bytes[at + 1] === bomTextType) at += 3
    if (at >= bytes.length) return CUT_OFF
    const first = bytes[at]!
    const sizeBytes = SIZE_BYTES[first]!
    if (at + sizeBytes >= bytes.length) return CUT_OFF
    const size = sizeBytes === 0 ? SIZE[first]! : readUnsigned(bytes, at + 1, sizeBytes)
    at += 1 + sizeBytes
    missing--
    switch (KIND[first]) {
      case ARRAY:
        if (size === 0) break
        if (missingOutside.push(missing) > DEPTH_MAX) return `arrays more than ${DEPTH_MAX} deep`
        missing = size
        break
      case TEXT:
      case BYTES:
        if (at + size > bytes.length) return CUT_OFF
        if (
          bomTextType !== undefined &&
          KIND[first] === TEXT &&
          size >= 3 &&
          readUnsigned(bytes, at, 3) === BOM
        )
          return 'a text begins with a byte order mark'
        at += size
        break
      default:
        return `a value of kind 0x${first.toString(16)}`
    }
    while (missing === 0 && missingOutside.length > 0) missing = missingOutside.pop()!
  } while (missing > 0)
  return at < bytes.length ? `${bytes.length - at} extra bytes` : undefined
}

/** The kinds of content that can follow a value's first byte. */
const BYTES = 1
const TEXT = 2
const ARRAY = 3

/** Lookup tables from a value's first byte to the kind and size of its content. */
const KIND = new Uint8Array(256)
const SIZE = new Uint8Array(256)
/** The length of the size field that follows the first byte. If it is 0, `SIZE` applies. */
const SIZE_BYTES = new Uint8Array(256)

function describe(from: number, to: number, kind: number, sizeOf: (first: number) => number): void {
  for (let first = from; first <= to; first++) {
    KIND[first] = kind
    SIZE[first] = sizeOf(first)
  }
}

function describeSized(first: number, kind: number, sizeBytes: number): void {
  KIND[first] = kind
  SIZE_BYTES[first] = sizeBytes
}

const none = (): number => 0
/** Small integers, short arrays and strings, nil and booleans. */
describe(0x00, 0x7f, BYTES, none)
describe(0x90, 0x9f, ARRAY, (first) => first & 0x0f)
describe(0xa0, 0xbf, TEXT, (first) => first & 0x1f)
describe(0xc0, 0xc0, BYTES, none)
describe(0xc2, 0xc3, BYTES, none)
describe(0xe0, 0xff, BYTES, none)
/** Floats, unsigned and signed integers. */
describe(0xca, 0xcb, BYTES, (first) => 4 << (first - 0xca))
describe(0xcc, 0xcf, BYTES, (first) => 1 << (first - 0xcc))
describe(0xd0, 0xd3, BYTES, (first) => 1 << (first - 0xd0))
for (const [k, sizeBytes] of [1, 2, 4].entries()) {
  describeSized(0xc4 + k, BYTES, sizeBytes)
  describeSized(0xd9 + k, TEXT, sizeBytes)
}
describeSized(0xdc, ARRAY, 2)
describeSized(0xdd, ARRAY, 4)
