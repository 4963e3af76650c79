import { countNativeGarbage } from '../../platform/garbage-collection.js'
import type { Database } from './database.js'

interface RowRange {
  readonly gt?: string
  readonly lt?: string
  readonly lte?: string
  readonly reverse?: boolean
  readonly snapshot?: ReturnType<Database['snapshot']>
}

/**
 * An iterator that reads about `bytesPerRead` at a time, past LevelDB's cache. Even when it is closed, `level` keeps the rows of its
 * last read until V8 collects it, so they are counted as garbage.
 */
export function readRows(database: Database, range: RowRange, bytesPerRead: number) {
  countNativeGarbage(bytesPerRead)
  return database.iterator({ ...range, highWaterMarkBytes: bytesPerRead, fillCache: false })
}
