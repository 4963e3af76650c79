/**
 * A restore cannot replace the disk of a node that is running and waiting for its cluster. So it stages the
 * new disk in the data directory, and the node installs it.
 */
import { rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { exists, syncDirectory } from '../files/directory.js'
import { inDirectory } from '../files/errors.js'
import { hasWrites } from '../log/index.js'
import { QUARANTINE } from './quarantine.js'
import { finishReplacement, REPLACEMENT } from './replace.js'

/** The folder of the staged disk. It appears only when that disk is complete. */
export const STAGED = 'restored'

export function hasStagedDisk(directory: string): Promise<boolean> {
  return inDirectory(directory, () => exists(join(directory, STAGED)))
}

export function dropStagedDisk(directory: string): Promise<void> {
  return inDirectory(directory, () => rm(join(directory, STAGED), { recursive: true, force: true }))
}

/**
 * Installs the staged disk, unless the node has voted or received data meanwhile. Call this before the disk
 * is opened.
 */
export async function takeStagedDisk(directory: string): Promise<void> {
  if (!(await hasStagedDisk(directory))) return
  if (await hasWrites(directory)) return await dropStagedDisk(directory)
  await inDirectory(directory, async () => {
    await rename(join(directory, STAGED), join(directory, REPLACEMENT))
    await syncDirectory(directory)
    await finishReplacement(directory)
    await rm(join(directory, QUARANTINE), { recursive: true, force: true })
  })
}
