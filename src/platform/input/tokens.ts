import { readFile } from 'node:fs/promises'
import { InputError } from './input-error.js'
import { expandPath } from './paths.js'
import { decodeText, unquoted } from './text.js'

/** Removes what is often copied with a token: white space, quotes, and the beginning of the header. */
export function plainToken(text: string): string {
  return unquoted(unquoted(text).replace(/^(authorization:\s*)?bearer\s+/i, ''))
}

/** Rejects with an error that names the file, and shows nothing of its content. */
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
