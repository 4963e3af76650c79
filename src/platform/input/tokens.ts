import { readFile } from 'node:fs/promises'
import { InputError } from './input-error.js'
import { expandPath } from './paths.js'
import { decodeText, unquoted } from './text.js'

/** Strips what is often copied along with a token: white space, quotes and "Authorization: Bearer". */
export function plainToken(text: string): string {
  return unquoted(unquoted(text).replace(/^(authorization:\s*)?bearer\s+/i, ''))
}

/** Reads a token from a file. Errors name the file, but never show its content. */
export async function readTokenFile(file: string): Promise<string> {
  const bytes = await readFile(expandPath(file)).catch((cause: Error) => {
    throw new InputError(`can't read ${file}: ${cause.message}`, { cause })
  })
  const token = plainToken(decodeText(bytes, file))
  if (token === '') throw new InputError(`${file} is empty`)
  if (/[^\w.~+/=-]/.test(token))
    throw new InputError(`${file} has more than a token, such as JSON or a second line; keep only the token`)
  return token
}
