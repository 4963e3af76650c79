import { readUnsigned } from './big-endian.js'

/**
 * The largest frames between nodes are appends, with 4 values in 24 bytes: some 240,000. Decoding this many takes 24 ms. A batch of
 * commands has less than half of them.
 */
const VALUES_MAX = 256 * 1024
/** The deepest value is a rule of the access policy, in a batch of commands: 7 arrays. The rest is for later versions. */
const DEPTH_MAX = 16
const CUT_OFF = 'it ends within a value'
/** The first byte of an extension with one byte of data. msgpackr writes the value that it wraps after it. */
const FIXEXT_1 = 0xd4
/** In UTF-8. */
const BOM = 0xefbbbf

/**
 * Why the bytes are not one msgpack value of the kinds that nodes write: arrays, numbers, texts, bytes, booleans and nil. Undefined if they
 * are. It only reads the head of each value, so it protects the decoder from the bytes of a peer. Other values may take many times their size in
 * memory, and the result of decoding them may depend on the free stack or on earlier input. The limits are part of the log's format.
 * `bomTextType`: if given, this extension may wrap a value, and no text may begin with a byte order mark, which some decoders drop.
 */
export function shapeProblem(bytes: Uint8Array, bomTextType?: number): string | undefined {
  /** The number of values missing from the innermost open array; at first, the one value of the input. */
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

/** What follows the first byte of a value: a number of bytes, or of values. */
const BYTES = 1
const TEXT = 2
const ARRAY = 3

/** By the first byte of a value, according to msgpack's specification: what follows, and how much of it. */
const KIND = new Uint8Array(256)
const SIZE = new Uint8Array(256)
/** If this is more than 0, the size is in this many next bytes, and not in `SIZE`. */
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
