/**
 * Batches that are used again after they were written. `level` frees the memory of a batch only when V8 collects it, and V8 does not
 * know its size: hundreds of MiB could wait for a full collection. A database keeps as many batches as were in use at once.
 */

import { assert } from '../../../raft/index.js'
import type { Database, DatabaseBatch } from './database.js'
import { exclusively } from './exclusive.js'

/** The method with which an implementation of `abstract-level` writes a batch. Unlike `write`, it leaves the batch open. */
interface BatchImplementation {
  _write(options: { readonly sync: boolean }): Promise<void>
}

const unused = new WeakMap<Database, DatabaseBatch[]>()

/** An empty batch, to be written with `writeBatch`. */
export function takeBatch(database: Database): DatabaseBatch {
  return unused.get(database)?.pop() ?? database.batch()
}

/** Resolves when the batch will survive a power cut; rejects as its `write` does. The caller must not use it again. */
export function writeBatch(batch: DatabaseBatch): Promise<void> {
  return exclusively(batch.db, () => write(batch))
}

async function write(batch: DatabaseBatch): Promise<void> {
  const database = batch.db
  // On a closed database, `write` rejects, but `_write` would crash the process.
  if (database.status !== 'open') return await batch.write()
  // The inherited method does nothing, and would lose the data.
  assert(Object.hasOwn(Object.getPrototypeOf(batch), '_write'), 'the batches of level implement _write')
  // The native part of `level` delays the closing of the database until this is done.
  await (batch as unknown as BatchImplementation)._write({ sync: true })
  if (database.status === 'open') unused.set(database, [...(unused.get(database) ?? []), batch.clear()])
}
