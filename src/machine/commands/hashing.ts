/** Each function mixes one field into a running hash. The hash detects mistakes, not forgeries. */

export function hashNumber(hash: number, value: number): number {
  return mix(mix(hash, value), Math.floor(value / 2 ** 32))
}

export function hashText(hash: number, text: string): number {
  let next = mix(hash, text.length)
  for (let i = 0; i < text.length; i++) next = mix(next, text.charCodeAt(i))
  return next
}

export function hashTexts(hash: number, texts: readonly string[]): number {
  let next = mix(hash, texts.length)
  for (const text of texts) next = hashText(next, text)
  return next
}

export function hashAbsent(hash: number): number {
  return mix(hash, 0x55aa55aa)
}

function mix(hash: number, word: number): number {
  const scrambled = Math.imul(word, 0xcc9e2d51)
  const next = hash ^ Math.imul((scrambled << 15) | (scrambled >>> 17), 0x1b873593)
  return (Math.imul((next << 13) | (next >>> 19), 5) + 0xe6546b64) | 0
}
