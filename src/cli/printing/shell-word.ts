/**
 * Matches characters that are invisible, look like spaces or would not survive copying. Emoji are safe, and
 * are captured whole.
 */
const UNSAFE = /(\p{RGI_Emoji})|[[\p{C}\p{Z}\p{Default_Ignorable_Code_Point}]--[ ]]/gv

/** Quotes `text` as one shell word. */
function shellWord(text: string): string {
  const isPlain = Array.from(text.matchAll(UNSAFE)).every(([, emoji]) => emoji !== undefined)
  if (isPlain) return `'${text.replaceAll("'", "'\\''")}'`
  const quoted = text.replace(/['\\!]/g, octal)
  return `$'${quoted.replace(UNSAFE, (char, emoji?: string) => emoji ?? octal(char))}'`
}

/**
 * Escapes each UTF-8 byte as three octal digits, which work in every locale and can't absorb a following
 * digit.
 */
function octal(char: string): string {
  return Array.from(new TextEncoder().encode(char), (byte) => `\\${byte.toString(8).padStart(3, '0')}`).join(
    '',
  )
}

/** Returns a `lockkeeper` command for `name` that is safe to paste into a shell. */
export function commandFor(words: string, name: string, flags = ''): string {
  const parts = name.startsWith('-') ? [flags, '--', shellWord(name)] : [shellWord(name), flags]
  return ['lockkeeper', words, ...parts].filter((part) => part !== '').join(' ')
}
