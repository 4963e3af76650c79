/**
 * No row may be written while a LevelDB snapshot is open, and every iterator and `get` takes a snapshot. A
 * compaction would then keep two versions of a key, and LevelDB 1.20 can later move the newer version below
 * the older one. That brings a deleted row back (google/leveldb#320).
 */

import type { Database } from './database.js'

const newest = new WeakMap<Database, Promise<unknown>>()

/**
 * Runs the reads and writes of a database one at a time, in the order of the calls. A read must close its
 * iterator before it ends, and must never wait for a client or a peer.
 *
 * This also leaves threads for the Raft log. One read can take seconds to skip deleted rows. Four such reads
 * would occupy the whole thread pool, and the leader would step down because its log is not written.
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
