import { randomInt } from 'node:crypto'

/** Uniform in [0, 1), with 53 bits from the generator of the runtime. */
export function random(): number {
  return bits53() / 2 ** 53
}

/** A secret that JSON and protobuf represent exactly: an integer from 1 to 2^53 − 1 (0 means "none" in messages). */
export function randomKey(source: () => number = random): number {
  return Math.max(1, Math.floor(source() * 2 ** 53))
}

/** `randomInt` has 48 bits at most. It takes them from a cache, which is much faster than `randomBytes`. */
function bits53(): number {
  return randomInt(2 ** 27) * 2 ** 26 + randomInt(2 ** 26)
}
