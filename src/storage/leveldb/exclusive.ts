/**
 * No row may be written while a snapshot of LevelDB is open, and every iterator and `get` takes one. A compaction would keep two versions of
 * a key, and LevelDB 1.20 can later move the newer one below the older one: a deleted row comes back (google/leveldb#320).
 */

import type { Database } from './database.js'

const newest = new WeakMap<Database, Promise<unknown>>()

/**
 * Runs one read or write of a database at a time, in the order of the calls. A read closes its iterator before it ends, and never
 * waits for a client or a peer.
 *
 * This also leaves threads for the log. LevelDB skips any number of deleted rows in one read, which can take seconds. Four such
 * reads would occupy the whole pool, and the leader would step down because its log is not written.
 */
export function exclusively<T>(database: Database, work: () => Promise<T>): Promise<T> {
  const result = newest.get(database)?.then(work) ?? work()
  const leave = (): void => {
    if (newest.get(database) === ended) newest.delete(database)
  }
  const ended = result.then(leave, leave)
  newest.set(database, ended)
  return result
}
