/**
 * The clock is too far behind. A new cluster takes its first fencing token from the clock, so it could repeat
 * earlier tokens.
 */
export class ClockBehindError extends Error {
  override readonly name = 'ClockBehindError'

  constructor(nowMs: number, earliestMs: number) {
    const [now, earliest] = [nowMs, earliestMs].map((ms) => new Date(ms).toISOString())
    super(
      `the clock of this machine says ${now}, but this cluster can start at ${earliest} or later, because its first fencing token is taken from the clock; set the clock and try again`,
    )
  }
}
