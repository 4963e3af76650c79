/** Matches a backslash escape in a typed prefix, which makes an asterisk or a separator literal. */

export const ESCAPED: RegExp = /\\([,;|* ])/g
/** Detects several prefixes typed as one: any comma, or another separator after a slash. */
const LIST = /,|\/\s*[;|]|\/\s+\S/

export type PrefixMistake = 'list' | 'pattern' | 'space'

/** Unescapes a typed prefix. Throws the result of `refusal` for a likely mistake. */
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
