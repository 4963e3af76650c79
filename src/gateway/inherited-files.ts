import { closeSync, existsSync, readdirSync, readlinkSync, realpathSync } from 'node:fs'

const DESCRIPTORS = '/proc/self/fd'

/**
 * LevelDB opens its files without close-on-exec, so on Linux a restarted gateway inherits them. It could write to them, and deleted
 * ones would keep their disk space. The core can't leave them out, because other threads open them at any time.
 */
export function closeFilesIn(directory: string): void {
  if (!existsSync(DESCRIPTORS) || !existsSync(directory)) return
  const prefix = `${realpathSync(directory)}/`
  for (const descriptor of readdirSync(DESCRIPTORS)) {
    const link = `${DESCRIPTORS}/${descriptor}`
    // The descriptor of the listing itself is closed by now.
    if (existsSync(link) && readlinkSync(link).startsWith(prefix)) closeSync(Number(descriptor))
  }
}
