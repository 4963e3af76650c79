/** These characters are invisible, look like a space, or would not survive being printed and copied. An emoji is matched whole. */
const UNSAFE = /(\p{RGI_Emoji})|[[\p{C}\p{Z}\p{Default_Ignorable_Code_Point}]--[ ]]/gv

/** The text as one word of a command that the reader may paste into a shell. */
function shellWord(text: string): string {
  const isPlain = Array.from(text.matchAll(UNSAFE)).every(([, emoji]) => emoji !== undefined)
  if (isPlain) return `'${text.replaceAll("'", "'\\''")}'`
  const quoted = text.replace(/['\\!]/g, octal)
  return `$'${quoted.replace(UNSAFE, (char, emoji?: string) => emoji ?? octal(char))}'`
}

/** Bytes mean the same in every locale, and three octal digits never take in the digit that follows. */
function octal(char: string): string {
  return Array.from(new TextEncoder().encode(char), (byte) => `\\${byte.toString(8).padStart(3, '0')}`).join(
    '',
  )
}

/** A command for exactly this name, which the reader may paste into a shell. */
export function commandFor(words: string, name: string, flags = ''): string {
  const parts = name.startsWith('-') ? [flags, '--', shellWord(name)] : [shellWord(name), flags]
  return ['lockkeeper', words, ...parts].filter((part) => part !== '').join(' ')
}
