import { join } from 'node:path'
import { codeOf } from '../files/errors.js'
import { readStored } from '../files/read-file.js'
import { GAP, recordsIn } from './log-file.js'
import { Varints } from './varints.js'

/** The field tags of a manifest edit, from db/version_edit.cc in LevelDB. */
const TAG = {
  comparator: 1,
  logNumber: 2,
  nextFile: 3,
  lastSequence: 4,
  compactPointer: 5,
  deletedFile: 6,
  newFile: 7,
  previousLog: 9,
} as const

const MANIFEST = /^MANIFEST-\d+$/

/**
 * Returns the level of each live table, by table number. Other tables are left over from a crash, and LevelDB
 * removes them. The map is empty if the manifest is missing or malformed, which LevelDB detects by itself.
 */
export async function liveTables(location: string, read = readStored): Promise<ReadonlyMap<number, number>> {
  const live = new Map<number, number>()
  try {
    const name = (await read(join(location, 'CURRENT'))).toString().trim()
    if (!MANIFEST.test(name)) return live
    for (const edit of recordsIn(await read(join(location, name)))) if (edit !== GAP) apply(edit, live)
    return live
  } catch (error) {
    if (error instanceof RangeError || codeOf(error) === 'ENOENT') return new Map()
    throw error
  }
}

function apply(edit: Buffer, live: Map<number, number>): void {
  const varints = new Varints(edit)
  const skipText = () => varints.take(varints.next())
  while (!varints.isAtEnd) {
    switch (varints.next()) {
      case TAG.comparator:
        skipText()
        break
      case TAG.logNumber:
      case TAG.nextFile:
      case TAG.lastSequence:
      case TAG.previousLog:
        varints.next()
        break
      case TAG.compactPointer:
        varints.next()
        skipText()
        break
      case TAG.deletedFile:
        varints.next()
        live.delete(varints.next())
        break
      case TAG.newFile: {
        const level = varints.next()
        live.set(varints.next(), level)
        varints.next()
        skipText()
        skipText()
        break
      }
      default:
        throw new RangeError('an edit of an unknown kind')
    }
  }
}
