/** Text as editors and shells leave it. */

const QUOTED = /^(?:"(.*)"|'(.*)'|[“„](.*)[”“]|‘(.*)’)$/s

/** Decodes UTF-8, or UTF-16 as PowerShell writes it. The result has no byte order mark, and its lines end with `\n`. */
export function decodeText(bytes: Buffer): string {
  // Without a mark, the zero in the first character shows UTF-16: all our files begin with ASCII.
  const [first, second] = bytes
  const isLittleEndian = (first === 0xff && second === 0xfe) || (first !== 0 && second === 0)
  const isBigEndian = (first === 0xfe && second === 0xff) || (first === 0 && second !== 0)
  const units = bytes.subarray(0, bytes.length - (bytes.length % 2))
  const text = isBigEndian
    ? Buffer.from(units).swap16().toString('utf16le')
    : bytes.toString(isLittleEndian ? 'utf16le' : 'utf8')
  return text.replace(/^\uFEFF/, '').replace(/\r\n?/g, '\n')
}

/** Removes the white space and the quotes around a value. `docker --env-file` and cmd.exe pass both on. */
export function unquoted(text: string): string {
  const trimmed = text.trim()
  const inner = QUOTED.exec(trimmed)?.slice(1).join('')
  return inner?.trim() ?? trimmed
}

/** Reads true, yes, on and 1, and their opposites, in any case. Returns undefined for anything else. */
export function parseBoolean(text: string): boolean | undefined {
  if (/^(true|yes|on|1)$/i.test(unquoted(text))) return true
  return /^(false|no|off|0)$/i.test(unquoted(text)) ? false : undefined
}

/** Reads digits, which may be grouped as in 10_000. Returns undefined for anything else. */
export function parseWholeNumber(text: string): number | undefined {
  const digits = unquoted(text)
  return /^\d+(_\d{3})*$/.test(digits) ? Number(digits.replaceAll('_', '')) : undefined
}
