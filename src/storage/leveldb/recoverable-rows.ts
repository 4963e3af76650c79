import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { readRemains, readStored } from '../files/read-file.js'
import { GAP, recordsIn } from './log-file.js'
import { liveTables } from './manifest.js'
import { PUT, type RecoverableRow, rowsOfTable, tableName } from './tables.js'
import { Varints } from './varints.js'

const TABLE = /^\d+\.ldb$/
const LOG = /^\d+\.log$/
/** Number of the first change, number of changes. The changes of the batch follow. */
const BATCH_HEADER_BYTES = 12

/**
 * Every value that can be read in the files of a database that nobody has open. LevelDB is not used: it would drop what follows
 * a damaged byte, and rewrite the rest. Values that were replaced or deleted since are among them; the caller must tell by their
 * content. Older values come before newer ones: first tables, by level and number, then logs. `GAP` stands for what can't be
 * read, except for rows of a table that are not its first ones. It also comes last if it is unknown which table is newer.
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
  // Tables that a crash left unfinished were made of older ones.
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
 * What is wrong with a log of the database at `location`: something in it can't be read, although later records can. If the
 * unreadable part is at the end, it was never finished or is lost: this function can't tell which, and reports nothing.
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
