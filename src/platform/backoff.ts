/**
 * How long to pause before attempt `n` (from 0), in milliseconds: doubled each time up to `maxMs`, with jitter, so that processes that failed
 * together do not retry together.
 */
export function backoffMs(n: number, firstMs: number, maxMs: number, random: () => number): number {
  return Math.min(maxMs, firstMs * 2 ** Math.min(n, 30)) * (0.5 + random() / 2)
}
