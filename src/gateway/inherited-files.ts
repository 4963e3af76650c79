import { closeSync, existsSync, readdirSync, readlinkSync, realpathSync } from 'node:fs'

const DESCRIPTORS = '/proc/self/fd'

/**
 * Closes the inherited descriptors of files in `directory`. LevelDB opens its files without close-on-exec, so
 * on Linux a restarted gateway inherits them. It could write to them, and deleted ones would keep their disk
 * space.
 */
export function closeFilesIn(directory: string): void {
  if (!existsSync(DESCRIPTORS) || !existsSync(directory)) return
  const prefix = `${realpathSync(directory)}/`
  for (const descriptor of readdirSync(DESCRIPTORS))
    if (pathOfDescriptor(descriptor)?.startsWith(prefix)) closeSync(Number(descriptor))
}

/** Returns undefined if another thread has closed the descriptor since the listing. */
function pathOfDescriptor(descriptor: string): string | undefined {
  try {
    return readlinkSync(`${DESCRIPTORS}/${descriptor}`)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    throw error
  }
}
