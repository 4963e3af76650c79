/**
 * Reads and writes unsigned big-endian numbers of up to six bytes. `Buffer`'s methods spend too much time
 * checking their arguments for this hot path.
 */

/** Returns the offset after the number. Throws a `RangeError` if the number does not fit. */
export function writeUnsigned(bytes: Uint8Array, value: number, at: number, length: number): number {
  let rest = value
  for (let k = at + length - 1; k >= at; k--) {
    bytes[k] = rest % 256
    rest = Math.floor(rest / 256)
  }
  if (rest !== 0 || at < 0 || at + length > bytes.length)
    throw new RangeError(`${value} does not fit into ${length} bytes at offset ${at} of ${bytes.length}`)
  return at + length
}

/** Throws a `RangeError` if the bytes end before the number does. */
export function readUnsigned(bytes: Uint8Array, at: number, length: number): number {
  if (at < 0 || at + length > bytes.length)
    throw new RangeError(`${bytes.length} bytes have no number of ${length} bytes at offset ${at}`)
  let value = 0
  for (let k = at; k < at + length; k++) value = value * 256 + bytes[k]!
  return value
}
