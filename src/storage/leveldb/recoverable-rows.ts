import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { readRemains, readStored } from '../files/read-file.js'
import { GAP, recordsIn } from './log-file.js'
import { liveTables } from './manifest.js'
import { PUT, type RecoverableRow, rowsOfTable, tableName } from './tables.js'
import { Varints } from './varints.js'

const TABLE = /^\d+\.ldb$/
const LOG = /^\d+\.log$/
/** A batch begins with its first sequence number and its number of changes. */
const BATCH_HEADER_BYTES = 12

/**
 * Yields every readable value in the files of a closed database, including replaced and deleted values. It
 * bypasses LevelDB, which would drop whatever follows a damaged byte and rewrite the rest.
 *
 * Older values come first: the tables from the highest level down, then the logs. `GAP` marks unreadable
 * data, except for blocks after the first of a table. If a table has a gap and the order of the tables is
 * unknown, another `GAP` follows the last table.
 */
export async function* recoverableRows(location: string): AsyncGenerator<RecoverableRow | typeof GAP> {
  const names = (await readdir(location)).sort((a, b) => numberOf(a) - numberOf(b))
  yield* rowsOfTables(
    location,
    names.filter((name) => TABLE.test(name)),
  )
  for (const name of names.filter((each) => LOG.test(each)))
    for (const batch of recordsIn(await readRemains(join(location, name)))) {
      if (batch === GAP) yield GAP
      else yield* putsIn(batch)
    }
}

async function* rowsOfTables(
  location: string,
  names: readonly string[],
): AsyncGenerator<RecoverableRow | typeof GAP> {
  const levels = await liveTables(location, readRemains)
  const isLive = (name: string): boolean => levels.has(numberOf(name))
  const live = [...levels].sort(([a, levelA], [b, levelB]) => levelB - levelA || a - b)
  // Tables that a crash left unfinished come first, because they only repeat rows of other files.
  const ordered = [...names.filter((name) => !isLive(name)), ...live.map(([number]) => tableName(number))]
  let hasGap = false
  for (const name of ordered)
    for (const row of names.includes(name) ? rowsOfTable(await readRemains(join(location, name))) : [GAP]) {
      hasGap ||= row === GAP
      yield row
    }
  if (hasGap && levels.size === 0) yield GAP
}

function numberOf(name: string): number {
  return Number.parseInt(name, 10)
}

/**
 * Describes a LevelDB log that is unreadable in the middle, if there is one. An unreadable end is not
 * reported, because it may be an unfinished write.
 */
export async function faultInLogs(location: string): Promise<string | undefined> {
  for (const name of (await readdir(location)).filter((each) => LOG.test(each))) {
    let afterGap = false
    for (const record of recordsIn(await readStored(join(location, name)))) {
      if (afterGap && record !== GAP) return `log ${name}: it can't be read in the middle`
      afterGap ||= record === GAP
    }
  }
  return undefined
}

function* putsIn(batch: Buffer): Generator<RecoverableRow> {
  const changes = new Varints(batch.subarray(BATCH_HEADER_BYTES))
  while (!changes.isAtEnd) {
    const kind = changes.next()
    const key = changes.take(changes.next()).toString()
    if (kind === PUT) yield [key, changes.take(changes.next())]
  }
}
