import { mkdir, open, stat } from 'node:fs/promises'
import { dirname } from 'node:path'
import { codeOf } from './errors.js'

export async function exists(path: string): Promise<boolean> {
  try {
    await stat(path)
    return true
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return false
    throw error
  }
}

/** Only the owner may read the data, because it contains session keys. */
const OWNER_ONLY = 0o700
const ANYBODY = 0o777

/**
 * Creates the directory if it is missing, by default for its owner only. Missing parents are created with the
 * usual permissions.
 */
export async function makeDirectory(directory: string, mode = OWNER_ONLY): Promise<void> {
  try {
    await mkdir(directory, { mode })
  } catch (error) {
    const code = codeOf(error)
    if (code === 'EEXIST') return
    if (code !== 'ENOENT' || dirname(directory) === directory) throw error
    await makeDirectory(dirname(directory), ANYBODY)
    await mkdir(directory, { mode })
  }
}

export async function syncDirectory(directory: string): Promise<void> {
  const handle = await open(directory)
  try {
    await handle.sync()
  } finally {
    await handle.close()
  }
}
