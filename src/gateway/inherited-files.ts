import { closeSync, existsSync, readdirSync, readlinkSync, realpathSync } from 'node:fs'

const DESCRIPTORS = '/proc/self/fd'

/**
 * LevelDB opens its files without close-on-exec, so on Linux a restarted gateway inherits them. It could write to them, and deleted
 * ones would keep their disk space. The core can't leave them out, because other threads open them at any time.
 */
export function closeFilesIn(directory: string): void {
  if (!existsSync(DESCRIPTORS) || !existsSync(directory)) return
  const prefix = `${realpathSync(directory)}/`
  for (const descriptor of readdirSync(DESCRIPTORS))
    if (pathOfDescriptor(descriptor)?.startsWith(prefix)) closeSync(Number(descriptor))
}

/** Returns undefined if the descriptor has been closed since the listing, as other threads may do at any time. */
function pathOfDescriptor(descriptor: string): string | undefined {
  try {
    return readlinkSync(`${DESCRIPTORS}/${descriptor}`)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    throw error
  }
}
