/** A peer has sent what no peer of this version sends. */
export class FrameError extends Error {
  override readonly name = 'FrameError'
}
