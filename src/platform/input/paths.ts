import { existsSync } from 'node:fs'
import { homedir } from 'node:os'
import { resolve } from 'node:path'
import { InputError } from './input-error.js'
import { unquoted } from './text.js'
import { expandVariables } from './variables.js'

/**
 * Does for a path what a shell would have done: removes quotes, and replaces `~` and variables. A path that exists as it
 * is written stays as it is, because a node may have its data in a directory named `~`. Throws an `InputError`.
 */
export function expandPath(written: string): string {
  if (exists(written)) return written
  const path = expandVariables(unquoted(written))
  if (path === '') throw new InputError('the path is empty; if it comes from a variable, set that')
  if (/^~[\w.-]+\//.test(path))
    throw new InputError('only "~/" stands for a home directory; write the whole path')
  return path.replace(/^~(?=\/|$)/, () => homedir())
}

/** True if `expandPath` leaves this path alone only because it exists. */
export function isTakenLiterally(written: string): boolean {
  return /^~|\$[{(A-Z_]/.test(written) && exists(written)
}

/** Returns a path that leads to the same file after the program has changed its directory. One that leads nowhere stays as it is. */
export function anchored(written: string): string {
  return exists(written) ? resolve(written) : written
}

/** The permissions of Node.js and Deno make the question throw, and Deno may ask its user first. */
function exists(path: string): boolean {
  try {
    return path !== '' && existsSync(path)
  } catch {
    return false
  }
}
