/**
 * The last queued operation of each database. Operations are serialized, because every iterator and `get`
 * takes a LevelDB snapshot, and a write during a snapshot can bring a deleted row back in LevelDB 1.20
 * (google/leveldb#320).
 */

import type { Database } from './database.js'

const newest = new WeakMap<Database, Promise<unknown>>()

/**
 * Runs the reads and writes of a database one at a time, in the order of the calls. A read must close its
 * iterator before it ends, and must never wait for a client or a peer.
 *
 * This also leaves threads for the Raft log: a read can take seconds to skip deleted rows, and four at once
 * would occupy the whole thread pool.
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
