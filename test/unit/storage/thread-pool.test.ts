import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { closeSync, openSync } from 'node:fs'
import { mkdtemp, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { it } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { openRecords } from '../../../src/storage/checkpoints/directories.js'
import { CHECKPOINT_KEY } from '../../../src/storage/checkpoints/format.js'
import { LevelRecordStore } from '../../../src/storage/checkpoints/index.js'
import { LevelSnapshotSource } from '../../../src/storage/checkpoints/snapshot.js'
import type { Database } from '../../../src/storage/leveldb/database.js'
import { openLog } from '../../../src/storage/log/index.js'
import { within } from '../../support/harness/eventually.js'
import { writeCheckpoint } from '../../support/suites/checkpoint.js'
import { run, startAt, write } from '../../support/suites/log-store-suite.js'
import { put } from '../../support/suites/node-disk-suite.js'

/** Twice as many as the pool has threads. */
const READERS = 8
const SOON_MS = 20_000

it('the log is written while many snapshots are in a read that does not end', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'lockkeeper-'))
  t.after(() => rm(directory, { recursive: true }))
  const { log } = await openLog(join(directory, 'data'), { clusterId: 'blue', nodeId: 1 })
  await log.load()
  const { database, pipe } = await recordsBehindPipe(directory)
  const sources = await Promise.all(Array.from({ length: READERS }, () => LevelSnapshotSource.open(database)))
  let ended = 0
  const reads = Promise.allSettled(sources.map((source) => source.chunk(0).finally(() => ended++)))
  await nextTurn()
  const written = log.write(write({ entries: run(1, 1, 0) }))
  try {
    await within('the entry is written', SOON_MS, written)
    assert.equal(ended, 0, 'the reads still wait')
  } finally {
    // Synchronous, because no thread may be free.
    const writer = openSync(pipe, 'r+')
    await Promise.all([reads, written])
    closeSync(writer)
    await Promise.all([database.close(), log.close()])
  }
  assert.ok((await reads).every(({ status }) => status === 'rejected'))
  const healthy = await storeWithRecord(directory, 2)
  const { isLast } = await (await healthy.openSnapshot()).chunk(0)
  await healthy.close()
  assert.equal(isLast, false, 'reads go on after some have failed')
})

async function storeWithRecord(directory: string, generation: number): Promise<LevelRecordStore> {
  const store = await LevelRecordStore.open(directory, generation)
  await store.load(() => undefined)
  await writeCheckpoint(store, startAt(1, 1), [put('key', 'value')])
  return store
}

/** The table of the records is replaced by a pipe: to open it blocks a thread until the pipe has a writer. */
async function recordsBehindPipe(directory: string): Promise<{ database: Database; pipe: string }> {
  await (await storeWithRecord(directory, 1)).close()

  // Tables of level 0 would be opened by the main thread.
  const compacted = await openRecords(directory, 1)
  const checkpoint = await compacted.get(CHECKPOINT_KEY)
  await (compacted as unknown as { compactRange(from: string, to: string): Promise<void> }).compactRange(
    '',
    '\xff',
  )
  await compacted.close()

  const database = await openRecords(directory, 1)
  await database.put(CHECKPOINT_KEY, checkpoint!)
  const table = (await readdir(database.location)).find((name) => name.endsWith('.ldb'))
  const pipe = join(database.location, table!)
  await rm(pipe)
  execFileSync('mkfifo', [pipe])
  return { database, pipe }
}
