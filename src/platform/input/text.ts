import { isUtf8 } from 'node:buffer'
import { InputError } from './input-error.js'

const QUOTED = /^(?:"(.*)"|'(.*)'|[“„](.*)[”“]|‘(.*)’)$/s

/**
 * Decodes UTF-8. The result has no byte order mark, and its lines end with `\n`.
 * @param subject names the file in the `InputError` for any other encoding
 */
export function decodeText(bytes: Buffer, subject = 'it'): string {
  // UTF-16 without a byte order mark can pass as UTF-8, so zero bytes are rejected too.
  if (!isUtf8(bytes) || bytes.includes(0))
    throw new InputError(`${subject} is not text in UTF-8; save it as UTF-8`)
  return new TextDecoder().decode(bytes).replace(/\r\n?/g, '\n')
}

/** Strips surrounding white space and quotes, which `docker --env-file` and cmd.exe leave in place. */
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
