import { CommanderError } from 'commander'
import { FEATURE_LEVEL } from '../machine/cluster/feature-level.js'

/** The layout of a data directory. The records in it have a format of their own. */
const DIRECTORY_FORMAT = 2

/**
 * If the program has ended with `--version`, adds what decides whether this build can open a directory and join a cluster.
 * That goes to stderr, because scripts compare stdout with a version number.
 */
export async function completeVersion(ending: unknown): Promise<void> {
  if (!(ending instanceof CommanderError) || ending.code !== 'commander.version') return
  const { RECORD_FORMAT } = await import('../machine/records/records.js')
  process.stderr.write(`format ${RECORD_FORMAT}, feature level ${FEATURE_LEVEL}\n`)
  process.stderr.write(`Formats: records ${RECORD_FORMAT}, data directory ${DIRECTORY_FORMAT}\n`)
}
