import { type Entry, type HardState, type LogStart, NOBODY } from '../../../../raft/index.js'
import { DamagedLogError } from '../../../replica/ports/disk-errors.js'
import type { LogPosition } from '../../../replica/ports/log-store.js'
import type { IntactParts } from '../../../replica/ports/node-disk.js'
import type { SnapshotSource } from '../../../replica/ports/snapshot.js'
import { before, decodeChecksummed, type LogEnd } from '../../../storage/log/index.js'

/** Where a restored log may begin: the checkpoint contains what was committed up to `start`. */
export interface RecoveryBase {
  readonly start: LogStart
  /** Undefined: there is nothing before `start`. */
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
 * Reassembles a log of which the end is known. The last entry determines all others (Log Matching): an entry with the right index
 * and term is the right entry, whichever source it comes from. If no source has an entry, a checkpoint of that entry or a later
 * one replaces it. It contains what was committed, so what this log had up to there is in it, or was never committed and never
 * will be. The same is true of the entries that this log had after the checkpoint's: the way back from the last entry passed the
 * checkpoint's index and found another term, so they follow an entry that was never committed.
 * Otherwise rejects with an `UnrestorableError`: the entry may have been committed.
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

/** From the first source that has the entry at `last`. */
async function logUpTo(last: LogPosition, sources: readonly IntactParts[]) {
  for (const source of sources) {
    const found = matchingEntries(await source.logUpTo(last), last)
    if (found.length > 0) return found
  }
  return []
}

/** Up to the first that is altered, or not the expected entry. */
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

/** A node that has a checkpoint is at least in its term. */
function withTermOf({ term }: LogStart, hardState: HardState): HardState {
  return term > hardState.term ? { term, vote: NOBODY } : hardState
}
