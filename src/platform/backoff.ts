/**
 * Returns the pause before attempt `n` (from 0). Jitter keeps processes that failed together from retrying
 * together.
 */
export function backoffMs(n: number, firstMs: number, maxMs: number, random: () => number): number {
  return Math.min(maxMs, firstMs * 2 ** Math.min(n, 30)) * (0.5 + random() / 2)
}
