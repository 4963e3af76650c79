import { chmod, lchown, readdir, stat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { exists, makeDirectory } from './directory.js'

/**
 * Closes all that this process and its children create from now on to other users. LevelDB offers no other way, and a data
 * directory that existed may be open to everybody.
 */
export function keepFilesPrivate(): void {
  process.umask(0o077)
}

/** For directories that were made while others could read them. One that belongs to another user stays as it is. */
export async function closeToOthers(directory: string): Promise<void> {
  const { uid, mode } = await stat(directory)
  if (uid === process.getuid?.() && (mode & 0o007) !== 0) await chmod(directory, mode & ~0o077)
}

/** If root has made `path`, gives it and all below it to the owner of `model`, as whom the node runs. */
export async function ownLike(model: string, path: string): Promise<void> {
  if (process.getuid?.() !== 0) return
  const { uid, gid } = await stat(model)
  if (uid === 0) return
  const below = (await stat(path)).isDirectory() ? await readdir(path, { recursive: true }) : []
  for (const name of [...below, '']) await lchown(join(path, name), uid, gid)
}

/** As `makeDirectory`. What root makes belongs to the owner of the directory above it. */
export async function makeOwnedDirectory(directory: string): Promise<void> {
  let highestNew: string | undefined
  for (let path = directory; !(await exists(path)); path = dirname(path)) highestNew = path
  await makeDirectory(directory)
  if (highestNew !== undefined) await ownLike(dirname(highestNew), highestNew)
}
