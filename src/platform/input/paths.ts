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
  if (existsSync(written)) return written
  const path = expandVariables(unquoted(written))
  if (path === '') throw new InputError('the path is empty; if it comes from a variable, set that')
  if (/^~[\w.-]+\//.test(path))
    throw new InputError('only "~/" stands for a home directory; write the whole path')
  return path.replace(/^~(?=\/|$)/, () => homedir())
}

/** True if `expandPath` leaves this path alone only because it exists. */
export function isTakenLiterally(written: string): boolean {
  return /^~|\$[{(A-Z_]/.test(written) && existsSync(written)
}

/** Returns a path that leads to the same file after the program has changed its directory. One that leads nowhere stays as it is. */
export function anchored(written: string): string {
  return existsSync(written) ? resolve(written) : written
}
