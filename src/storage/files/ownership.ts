import { chmod, lchown, readdir, stat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { exists, makeDirectory } from './directory.js'

/**
 * Denies other users access to all files that this process and its children create. The umask is the only way
 * to set the mode of LevelDB's files, and an existing data directory may be open to everybody.
 */
export function keepFilesPrivate(): void {
  process.umask(0o077)
}

/** Makes a directory private if everybody has access to it, unless it belongs to another user. */
export async function closeToOthers(directory: string): Promise<void> {
  const { uid, mode } = await stat(directory)
  if (uid === process.getuid?.() && (mode & 0o007) !== 0) await chmod(directory, mode & ~0o077)
}

/**
 * If this process runs as root, gives `path` and its contents to the owner of `model`, so that the node's
 * user can open them.
 */
export async function ownLike(model: string, path: string): Promise<void> {
  if (process.getuid?.() !== 0) return
  const { uid, gid } = await stat(model)
  if (uid === 0) return
  const below = (await stat(path)).isDirectory() ? await readdir(path, { recursive: true }) : []
  for (const name of [...below, '']) await lchown(join(path, name), uid, gid)
}

/** Like `makeDirectory`, but when run as root, gives the new directories to the owner of their parent. */
export async function makeOwnedDirectory(directory: string): Promise<void> {
  let highestNew: string | undefined
  for (let path = directory; !(await exists(path)); path = dirname(path)) highestNew = path
  await makeDirectory(directory)
  if (highestNew !== undefined) await ownLike(dirname(highestNew), highestNew)
}
