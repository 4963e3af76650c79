import { constants, fstatSync, readFileSync } from 'node:fs'

/** True if this descriptor is a regular file that is not opened for appending, as after `>`. */
export function replacesFile(descriptor: number): boolean {
  const stats = fstatSync(descriptor)
  if (!stats.isFile()) return false
  const flags = flagsOf(descriptor)
  // Only Linux exposes the flags. Elsewhere, assume that an empty file was truncated by the shell.
  return flags === undefined ? stats.size === 0 : (flags & constants.O_APPEND) === 0
}

function flagsOf(descriptor: number): number | undefined {
  try {
    const octal = /^flags:\s*(\d+)/m.exec(readFileSync(`/proc/self/fdinfo/${descriptor}`, 'utf8'))?.[1]
    return octal === undefined ? undefined : Number.parseInt(octal, 8)
  } catch {
    return undefined
  }
}
