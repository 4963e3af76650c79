import { readdir, rename, rm, rmdir } from 'node:fs/promises'
import { join } from 'node:path'
import { exists, syncDirectory } from '../files/directory.js'
import { inDirectory } from '../files/errors.js'
import { LOG_DATABASE } from '../log/index.js'
import { quarantine } from './quarantine.js'

/** The folder in which a new disk is built. */
export const UNFINISHED = 'unfinished'
/** The folder of a complete new disk that is about to replace the current one. */
export const REPLACEMENT = 'replacement'

/**
 * Replaces the disk in `directory` with the one that `build` creates, and moves the old disk to the
 * quarantine. The old disk is unchanged until the new one is complete and durable. If the process crashes
 * after that, the next start finishes the replacement. Unrelated files stay. Rejects with the error of
 * `build`, or with an `UnusableDirectoryError`.
 */
export function replaceNodeDisk(
  directory: string,
  build: (unfinished: string) => Promise<unknown>,
): Promise<void> {
  return inDirectory(directory, async () => {
    const unfinished = join(directory, UNFINISHED)
    await rm(unfinished, { recursive: true, force: true })
    await build(unfinished)
    await rename(unfinished, join(directory, REPLACEMENT))
    await syncDirectory(directory)
    await finishReplacement(directory)
  })
}

/**
 * Puts the new disk in place, if there is one. After a crash, calling this again completes the replacement.
 */
export async function finishReplacement(directory: string): Promise<void> {
  const replacement = join(directory, REPLACEMENT)
  if (!(await exists(replacement))) return
  if (await exists(join(replacement, LOG_DATABASE))) {
    await quarantine(directory)
    await move(replacement, LOG_DATABASE, directory)
  }
  // The old databases are gone. The remaining old files, such as the write counter, are simply overwritten.
  for (const name of await readdir(replacement)) await move(replacement, name, directory)
  await rmdir(replacement)
  await syncDirectory(directory)
}

async function move(from: string, name: string, to: string): Promise<void> {
  await rename(join(from, name), join(to, name))
  await syncDirectory(to)
}
