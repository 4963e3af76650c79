/** The memory overhead of a separate buffer. */
const BUFFER_BYTES = 128

/**
 * Copies a view that is much smaller than its underlying buffer, so that it does not keep the whole buffer
 * alive.
 */
export function copyIfSmallView<View extends Uint8Array>(view: View): View | Buffer {
  if (view.buffer.byteLength <= 2 * view.length + BUFFER_BYTES) return view
  const copy = Buffer.allocUnsafeSlow(view.length)
  copy.set(view)
  return copy
}
