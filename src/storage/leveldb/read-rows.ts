import type { Database } from './database.js'
import { exclusively } from './exclusive.js'

export type LevelRow = [key: string, value: Buffer]

interface RowRange {
  readonly gt?: string
  readonly gte?: string
  readonly lt?: string
}

/** The most that one read returns. It may exceed `bytes` by one row. */
interface ReadSize {
  readonly rows: number
  readonly bytes: number
}

/**
 * Reads the first rows of a range, without filling LevelDB's cache. The result is empty only if the range is.
 * No iterator stays open.
 */
export function readRows(
  database: Database,
  range: RowRange,
  { rows, bytes }: ReadSize,
): Promise<LevelRow[]> {
  return exclusively(database, async () => {
    const iterator = database.iterator({ ...range, highWaterMarkBytes: bytes, fillCache: false })
    try {
      return await iterator.nextv(rows)
    } finally {
      await iterator.close()
    }
  })
}

/** Yields all rows of a range in batches. The caller may write between two batches. */
export async function* rowsIn(
  database: Database,
  range: RowRange,
  size: ReadSize,
): AsyncGenerator<LevelRow[]> {
  const { gte, ...rest } = range
  let rows = await readRows(database, range, size)
  while (rows.length > 0) {
    yield rows
    rows = await readRows(database, { ...rest, gt: rows.at(-1)![0] }, size)
  }
}
