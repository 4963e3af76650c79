import { readdir, rename, rm, rmdir } from 'node:fs/promises'
import { join } from 'node:path'
import { exists, syncDirectory } from '../files/directory.js'
import { inDirectory } from '../files/errors.js'
import { LOG_DATABASE } from '../log/index.js'
import { quarantine } from './quarantine.js'

/** In the data directory: a disk that is being built. */
export const UNFINISHED = 'unfinished'
/** In the data directory: a complete disk, which takes the place of what is there. */
export const REPLACEMENT = 'replacement'

/**
 * Has `build` make a disk in a directory of its own, and puts it in place of the one in `directory`, which is moved to
 * `quarantine`. The old disk is unchanged until the new one is complete and durable; after a crash later on, the next start
 * finishes the replacement. Files that are not a node's stay. Rejects as `build` does, or with an `UnusableDirectoryError`.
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

/** Puts the new disk in place, if there is one. Can be repeated: after a crash, the next call completes the replacement. */
export async function finishReplacement(directory: string): Promise<void> {
  const replacement = join(directory, REPLACEMENT)
  if (!(await exists(replacement))) return
  if (await exists(join(replacement, LOG_DATABASE))) {
    await quarantine(directory)
    await move(replacement, LOG_DATABASE, directory)
  }
  // From here on, only single files in the directory are old, such as the write counter. They are replaced.
  for (const name of await readdir(replacement)) await move(replacement, name, directory)
  await rmdir(replacement)
  await syncDirectory(directory)
}

async function move(from: string, name: string, to: string): Promise<void> {
  await rename(join(from, name), join(to, name))
  await syncDirectory(to)
}
