import { readdir, rename, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { isRecordsName } from '../checkpoints/index.js'
import { makeDirectory, syncDirectory } from '../files/directory.js'
import { readRemains } from '../files/read-file.js'
import { LOG_DATABASE, WRITE_COUNTER } from '../log/index.js'

/** The folder that keeps the most recently replaced databases, for an operator to examine. */
export const QUARANTINE = 'quarantine'

/**
 * Moves a node's databases into the quarantine, and copies the write counter. The log is moved first, so that
 * an interruption leaves a directory that counts as damaged, on which no node starts.
 */
export async function quarantine(directory: string): Promise<void> {
  const names = await readdir(directory)
  const hasLog = names.includes(LOG_DATABASE)
  const databases = [...(hasLog ? [LOG_DATABASE] : []), ...names.filter(isRecordsName)]
  if (databases.length === 0) return
  const destination = join(directory, QUARANTINE)
  if (hasLog) await rm(destination, { recursive: true, force: true })
  await makeDirectory(destination)
  if (names.includes(WRITE_COUNTER))
    await writeFile(join(destination, WRITE_COUNTER), await readRemains(join(directory, WRITE_COUNTER)))
  for (const name of databases) {
    await rm(join(destination, name), { recursive: true, force: true })
    await rename(join(directory, name), join(destination, name))
    await syncDirectory(directory)
  }
}
