/** A peer has sent data that violates this version's protocol. */
export class FrameError extends Error {
  override readonly name = 'FrameError'
}
