import type { Database } from './database.js'

interface RowRange {
  readonly gt?: string
  readonly lt?: string
  readonly lte?: string
  readonly reverse?: boolean
  readonly snapshot?: ReturnType<Database['snapshot']>
}

/** An iterator that reads about `bytesPerRead` at a time, past LevelDB's cache. */
export function readRows(database: Database, range: RowRange, bytesPerRead: number) {
  return database.iterator({ ...range, highWaterMarkBytes: bytesPerRead, fillCache: false })
}
