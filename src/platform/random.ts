import { randomInt } from 'node:crypto'

/** Returns a uniform number in [0, 1) with 53 cryptographically random bits. */
export function random(): number {
  return bits53() / 2 ** 53
}

/** Returns a secret integer from 1 to 2^53 − 1, which JSON represents exactly. Messages use 0 for "none". */
export function randomKey(source: () => number = random): number {
  return Math.max(1, Math.floor(source() * 2 ** 53))
}

/**
 * Combines two calls, because `randomInt` yields at most 48 bits. It is still much faster than `randomBytes`.
 */
function bits53(): number {
  return randomInt(2 ** 27) * 2 ** 26 + randomInt(2 ** 26)
}
