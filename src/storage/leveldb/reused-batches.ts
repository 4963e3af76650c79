/**
 * Reuses batches after they are written. The `level` package frees a batch's native memory only when V8
 * collects the batch, so hundreds of MiB could wait for a full garbage collection.
 */

import { assert } from '../../../raft/index.js'
import type { Database, DatabaseBatch } from './database.js'
import { exclusively } from './exclusive.js'

/**
 * The internal method with which `abstract-level` writes a batch. Unlike `write`, it leaves the batch open.
 */
interface BatchImplementation {
  _write(options: { readonly sync: boolean }): Promise<void>
}

const unused = new WeakMap<Database, DatabaseBatch[]>()

/** An empty batch, to be written with `writeBatch`. */
export function takeBatch(database: Database): DatabaseBatch {
  return unused.get(database)?.pop() ?? database.batch()
}

/** Writes and syncs the batch. The caller must not use it again. */
export function writeBatch(batch: DatabaseBatch): Promise<void> {
  return exclusively(batch.db, () => write(batch))
}

async function write(batch: DatabaseBatch): Promise<void> {
  const database = batch.db
  // On a closed database, `write` rejects, but `_write` would crash the process.
  if (database.status !== 'open') return await batch.write()
  // The `_write` of the base class does nothing, so calling it would silently lose the data.
  assert(Object.hasOwn(Object.getPrototypeOf(batch), '_write'), 'the batches of level implement _write')
  // The native part of `level` does not close the database until this write is done.
  await (batch as unknown as BatchImplementation)._write({ sync: true })
  if (database.status === 'open') unused.set(database, [...(unused.get(database) ?? []), batch.clear()])
}
