/** Matches a backslash escape, which makes an asterisk or a separator in a name prefix literal. */

export const ESCAPED: RegExp = /\\([,;|* ])/g
/** Matches several prefixes written as one: any comma, or a semicolon, bar or space after a slash. */
const LIST = /,|\/\s*[;|]|\/\s+\S/

export type PrefixMistake = 'list' | 'pattern' | 'space'

/** Unescapes a prefix that a user wrote. Throws the result of `refusal` for a likely mistake. */
export function parsePrefix(typed: string, refusal: (mistake: PrefixMistake) => Error): string {
  const unescaped = typed.replace(ESCAPED, '_')
  if (LIST.test(unescaped)) throw refusal('list')
  if (unescaped.includes('*')) throw refusal('pattern')
  if (unescaped !== unescaped.trim()) throw refusal('space')
  return typed.replace(ESCAPED, '$1')
}

/** The inverse of `parsePrefix`. */
export function escapePrefix(prefix: string): string {
  return prefix.replace(/[,*]|(?<=\\|\/\s*)[;| ]|^ | $/g, '\\$&')
}
