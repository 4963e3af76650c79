import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { OtherFormatError } from '../../platform/other-format-error.js'
import { exists } from '../../storage/files/directory.js'
import { LOG_DATABASE, WRITE_COUNTER } from '../../storage/log/index.js'
import { REPLACEMENT } from '../../storage/node-disk/replace.js'

/** The file with the write counter. Every directory of format 0 has it from its first start. */
export const WITNESS = 'witness'

/**
 * Whether a directory is of format 0, or its migration was interrupted before all new files were in place.
 */
async function needsMigration(directory: string): Promise<boolean> {
  // Errors are ignored here, because the code that opens the directory reports them.
  const names = await readdir(directory).catch((): string[] => [])
  return names.includes(WITNESS) && !names.includes(WRITE_COUNTER)
}

/**
 * True if the directory is of format 0 and its log is still in place. A migration must then start over,
 * because the old version may have run since the last attempt.
 */
export async function isOldDirectory(directory: string): Promise<boolean> {
  if (!(await needsMigration(directory))) return false
  const has = (...path: string[]): Promise<boolean> => exists(join(directory, ...path))
  return !(await has(REPLACEMENT)) || ((await has(LOG_DATABASE)) && (await has(REPLACEMENT, LOG_DATABASE)))
}

/** Rejects with an `OtherFormatError` if the directory has to be migrated first. Changes nothing. */
export async function refuseOldDirectory(directory: string): Promise<void> {
  if (!(await needsMigration(directory))) return
  throw new OtherFormatError(
    `data directory ${directory} has format 0, of an earlier version: do not empty it; stop all nodes of the cluster, and run "lockkeeper migrate --data ${directory}" for each`,
  )
}
