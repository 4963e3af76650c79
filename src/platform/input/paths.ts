import { existsSync } from 'node:fs'
import { homedir } from 'node:os'
import { resolve } from 'node:path'
import { InputError } from './input-error.js'
import { unquoted } from './text.js'
import { expandVariables } from './variables.js'

/**
 * Expands a path as a shell would: removes quotes, and replaces `~` and variables. A path that exists as
 * written is left alone, because a node's data may be in a directory named `~`. Throws an `InputError`.
 */
export function expandPath(written: string): string {
  if (exists(written)) return written
  const path = expandVariables(unquoted(written))
  if (path === '') throw new InputError('the path is empty; if it comes from a variable, set that')
  if (/^~[\w.-]+\//.test(path))
    throw new InputError('only "~/" stands for a home directory; write the whole path')
  return path.replace(/^~(?=\/|$)/, () => homedir())
}

/** True if the path has a `~` or a variable, but exists as written, so that `expandPath` leaves it alone. */
export function isTakenLiterally(written: string): boolean {
  return /^~|\$[{(A-Z_]/.test(written) && exists(written)
}

/**
 * Makes an existing path absolute, so that it survives a change of working directory. Other paths are
 * returned unchanged.
 */
export function anchored(written: string): string {
  return exists(written) ? resolve(written) : written
}

/** Like `existsSync`, but returns false where the permission model of Node.js or Deno makes that throw. */
function exists(path: string): boolean {
  try {
    return path !== '' && existsSync(path)
  } catch {
    return false
  }
}
