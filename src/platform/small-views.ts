/** What a buffer of its own costs in addition to its bytes. */
const BUFFER_BYTES = 128

/** A view keeps its whole buffer in memory: a read of a socket, or a pool of Node.js. So a small part of one is copied. */
export function copyIfSmallView<View extends Uint8Array>(view: View): View | Buffer {
  if (view.buffer.byteLength <= 2 * view.length + BUFFER_BYTES) return view
  const copy = Buffer.allocUnsafeSlow(view.length)
  copy.set(view)
  return copy
}
