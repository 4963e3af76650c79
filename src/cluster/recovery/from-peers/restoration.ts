import { type Entry, type HardState, type LogStart, NOBODY } from '../../../../raft/index.js'
import { DamagedLogError } from '../../../replica/ports/disk-errors.js'
import type { LogPosition } from '../../../replica/ports/log-store.js'
import type { IntactParts } from '../../../replica/ports/node-disk.js'
import type { SnapshotSource } from '../../../replica/ports/snapshot.js'
import { before, decodeChecksummed, type LogEnd } from '../../../storage/log/index.js'

/** A point at which a restored log may begin. The checkpoint contains what was committed up to `start`. */
export interface RecoveryBase {
  readonly start: LogStart
  /** The checkpoint, or undefined if nothing precedes `start`. */
  readonly checkpoint: SnapshotSource | undefined
}

export interface RestoredLog extends RecoveryBase {
  readonly hardState: HardState
  readonly entries: readonly Entry[]
}

/** A disk can't be restored from what can be read at the moment. The message says what is missing. */
export class UnrestorableError extends Error {
  override readonly name = 'UnrestorableError'
}

/**
 * Reassembles a log backwards from its known last entry. By Log Matching, an entry with the right index and
 * term is the right entry, whichever source has it.
 *
 * If no source has an entry, a checkpoint at that index or later replaces the whole log. This loses no
 * committed entry: if the log went past the checkpoint, it had another term at the checkpoint's index, so the
 * rest was never committed.
 *
 * Without such a checkpoint, rejects with an `UnrestorableError`, because the missing entry may have been
 * committed.
 */
export async function restoreLog(
  { hardState, last }: LogEnd,
  bases: readonly RecoveryBase[],
  sources: readonly IntactParts[],
): Promise<RestoredLog> {
  const newestFirst: Entry[] = []
  const baseAt = ({ index, term }: LogPosition): RecoveryBase | undefined =>
    bases.find(({ start }) => start.index === index && start.term === term)
  let at = last
  for (;;) {
    const base = baseAt(at)
    if (base !== undefined) return { ...base, hardState, entries: newestFirst.reverse() }
    const found = await logUpTo(at, sources)
    if (found.length === 0) break
    for (const logged of found) {
      newestFirst.push(logged.entry)
      at = before(logged)
      if (baseAt(at) !== undefined) break
    }
  }
  const later = newest(bases.filter(({ start }) => start.index >= at.index))
  if (later === undefined)
    throw new UnrestorableError(`no node that responds has entry ${at.index} of term ${at.term}`)
  return { ...later, hardState: withTermOf(later.start, hardState), entries: [] }
}

async function logUpTo(last: LogPosition, sources: readonly IntactParts[]) {
  for (const source of sources) {
    const found = matchingEntries(await source.logUpTo(last), last)
    if (found.length > 0) return found
  }
  return []
}

function matchingEntries(newestFirst: readonly Uint8Array[], last: LogPosition) {
  const entries = []
  let at = last
  for (const checksummed of newestFirst) {
    try {
      const logged = decodeChecksummed(checksummed, at)
      entries.push(logged)
      at = before(logged)
    } catch (error) {
      if (!(error instanceof DamagedLogError)) throw error
      break
    }
  }
  return entries
}

function newest(bases: readonly RecoveryBase[]): RecoveryBase | undefined {
  return bases.reduce<RecoveryBase | undefined>(
    (most, each) => (most === undefined || each.start.index > most.start.index ? each : most),
    undefined,
  )
}

function withTermOf({ term }: LogStart, hardState: HardState): HardState {
  return term > hardState.term ? { term, vote: NOBODY } : hardState
}
