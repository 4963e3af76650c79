import { existsSync, readFileSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'

const SECTOR_BYTES = 512
/** See Documentation/block/stat.rst of Linux. */
const WRITTEN_SECTORS_FIELD = 6

/**
 * What all programs have written so far to the device on which the servers have their data, with the journal of the file
 * system. NaN if the temporary directory is not directly on a block device.
 */
export function writtenBytes(): number {
  const { dev } = statSync(tmpdir())
  const [major, minor] = [(dev >>> 8) & 0xfff, (dev & 0xff) | ((dev >>> 12) & 0xfff00)]
  const path = `/sys/dev/block/${major}:${minor}/stat`
  if (!existsSync(path)) return Number.NaN
  return SECTOR_BYTES * Number(readFileSync(path, 'utf8').trim().split(/\s+/)[WRITTEN_SECTORS_FIELD])
}
