/** RFC 7541, section 5.1. */
const CONTINUES = 0x80
const DIGIT = 0x7f
/** By their first byte: an indexed field, a literal that is added to the table, a new size of the table, and other literals. */
const REPRESENTATIONS = [
  { from: 0x80, prefix: 0x7f, hasValue: false },
  { from: 0x40, prefix: 0x3f, hasValue: true },
  { from: 0x20, prefix: 0x1f, hasValue: false },
  { from: 0x00, prefix: 0x0f, hasValue: true },
] as const

/**
 * Finds the ends of the fields in a block of encoded headers, without decoding them (HPACK, RFC 7541, section 6). A field is an integer
 * and up to two strings, each of which begins with an integer for its length. If a block is malformed, HTTP/2 ignores all further input.
 */
export class FieldScanner {
  /** The strings of the current field that have not begun. */
  #strings = 0
  /** The remaining bytes of the current string, as far as its length has arrived. */
  #stringBytes = 0
  #isInInteger = false
  /** What a digit of the current integer adds to the length of the string. 0 for the first integer of a field. */
  #digitBytes = 0

  /** Takes the next byte of the block. Returns whether it ends a field. */
  scan(byte: number): boolean {
    if (this.#isInInteger) this.#continueInteger(byte)
    else if (this.#stringBytes > 0) this.#stringBytes--
    else if (this.#strings > 0) this.#beginString(byte)
    else this.#beginField(byte)
    return !this.#isInInteger && this.#stringBytes === 0 && this.#strings === 0
  }

  #beginField(byte: number): void {
    const { prefix, hasValue } = REPRESENTATIONS.find(({ from }) => byte >= from)!
    const index = byte & prefix
    // Without an index, the name is a string too.
    if (hasValue) this.#strings = index === 0 ? 2 : 1
    this.#isInInteger = index === prefix
    this.#digitBytes = 0
  }

  #beginString(byte: number): void {
    this.#strings--
    this.#stringBytes = byte & DIGIT
    this.#isInInteger = this.#stringBytes === DIGIT
    this.#digitBytes = 1
  }

  #continueInteger(byte: number): void {
    this.#stringBytes += (byte & DIGIT) * this.#digitBytes
    this.#digitBytes *= DIGIT + 1
    this.#isInInteger = (byte & CONTINUES) !== 0
  }
}
