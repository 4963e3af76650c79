import { CommanderError } from 'commander'
import { FEATURE_LEVEL } from '../machine/cluster/feature-level.js'

/** The version of the data directory's layout. Records have their own format version. */
const DIRECTORY_FORMAT = 2

/**
 * After `--version`, prints the format versions and the feature level. They go to stderr, because scripts
 * compare stdout with a version number.
 */
export async function completeVersion(ending: unknown): Promise<void> {
  if (!(ending instanceof CommanderError) || ending.code !== 'commander.version') return
  const { RECORD_FORMAT } = await import('../machine/records/records.js')
  process.stderr.write(`format ${RECORD_FORMAT}, feature level ${FEATURE_LEVEL}\n`)
  process.stderr.write(`Formats: records ${RECORD_FORMAT}, data directory ${DIRECTORY_FORMAT}\n`)
}
