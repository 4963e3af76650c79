import type { Entries, LogIndex, LogStart, Term } from '../../../raft/index.js'
import { DamagedLogError, DamagedRecordsError } from '../../replica/ports/disk-errors.js'
import type { RecoveredDisk } from '../../replica/ports/node-disk.js'

/**
 * Checks that the checkpoint ends at an entry of the log, or at its start. Throws a `DamagedLogError` or a
 * `DamagedRecordsError` otherwise.
 */
export function checkConsistency({ start, entries, checkpoint }: Omit<RecoveredDisk, 'hardState'>): void {
  if (checkpoint === undefined) {
    if (start === undefined || start.index === 0) return
    throw new DamagedRecordsError(
      `the log begins after entry ${start.index}, and the checkpoint of what came before is missing`,
    )
  }
  if (start !== undefined && checkpoint.index < start.index) {
    throw new DamagedRecordsError(
      `the log begins after entry ${start.index}, and the newest checkpoint found is of entry ${checkpoint.index}: a later one is lost`,
    )
  }
  const term = termAt(checkpoint.index, start, entries)
  if (term === undefined) {
    throw new DamagedLogError(
      `the checkpoint is of entry ${checkpoint.index}, and the log ends before it: the end of the log is lost`,
    )
  }
  if (term !== checkpoint.term) {
    throw new DamagedLogError(
      `the checkpoint is of entry ${checkpoint.index} of term ${checkpoint.term}, and in the log that entry is of term ${term}`,
    )
  }
}

function termAt(index: LogIndex, start: LogStart | undefined, entries: Entries): Term | undefined {
  const begin = start?.index ?? 0
  return index === begin ? (start?.term ?? 0) : entries.at(index - begin - 1)?.term
}
