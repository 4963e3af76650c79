/** Prefixes of names as people type them. A backslash makes an asterisk or a separator literal. */

export const ESCAPED: RegExp = /\\([,;|* ])/g
/** A comma, or another separator after what looks like a whole prefix. */
const LIST = /,|\/\s*[;|]|\/\s+\S/

export type PrefixMistake = 'list' | 'pattern' | 'space'

/** Throws what `refusal` returns if the prefix would not match the names that its author meant. */
export function parsePrefix(typed: string, refusal: (mistake: PrefixMistake) => Error): string {
  const unescaped = typed.replace(ESCAPED, '_')
  if (LIST.test(unescaped)) throw refusal('list')
  if (unescaped.includes('*')) throw refusal('pattern')
  if (unescaped !== unescaped.trim()) throw refusal('space')
  return typed.replace(ESCAPED, '$1')
}

/** Returns what has to be typed to get this prefix. */
export function escapePrefix(prefix: string): string {
  return prefix.replace(/[,*]|(?<=\\|\/\s*)[;| ]|^ | $/g, '\\$&')
}
