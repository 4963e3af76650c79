import assert from 'node:assert/strict'
import { it } from 'node:test'
import { FailedDiskError } from '../../../src/replica/ports/disk-errors.js'
import { Checksums } from '../../../src/storage/checkpoints/checksums.js'
import { LevelDraft } from '../../../src/storage/checkpoints/draft.js'
import { encodeCheckpoint, encodeRecord, PENDING_ROWS } from '../../../src/storage/checkpoints/format.js'
import { loadRecords } from '../../../src/storage/checkpoints/load.js'
import { BATCH_BYTES_MAX } from '../../../src/storage/checkpoints/pending.js'
import { NO_RECORDS, plus } from '../../../src/storage/checkpoints/totals.js'
import { checksumOf } from '../../../src/storage/files/checksum.js'
import { startAt } from '../../support/suites/log-store-suite.js'
import { until } from '../service/one-node.js'
import { testDatabase } from './test-database.js'

it('a disk without room for pending changes has failed, and is not damaged (faults 24, 29)', async (t) => {
  const database = await testDatabase(t)
  const record = encodeRecord('a', Buffer.from('x'))
  const totals = plus(NO_RECORDS, checksumOf(record))
  // As a crash leaves it after the checkpoint was written.
  await database.put(`${PENDING_ROWS.gt}a`, record)
  await database.put('checkpoint', encodeCheckpoint({ start: startAt(3, 1), totals, hasPending: true }))

  const { batch } = database
  const full = Object.assign(new Error('IO error: No space left on device'), { code: 'LEVEL_IO_ERROR' })
  database.batch = (() => {
    const chained = batch.call(database) as unknown as { _write: () => Promise<void> }
    chained._write = () => Promise.reject(full)
    return chained
  }) as unknown as typeof batch
  await assert.rejects(
    loadRecords(database, () => {}),
    FailedDiskError,
  )

  database.batch = batch
  const keys: string[] = []
  await loadRecords(database, (records) => keys.push(...records.map(({ key }) => key)))
  assert.deepEqual(keys, ['a'])
})

it('a draft is full while a batch waits for the disk behind another one', async (t) => {
  const database = await testDatabase(t)
  const draft = new LevelDraft(database, new Checksums(), startAt(3, 1))
  const value = Buffer.alloc(BATCH_BYTES_MAX)
  draft.put([{ key: 'a', value }])
  assert.equal(draft.isFull, false)
  draft.put([{ key: 'b', value }])
  assert.equal(draft.isFull, true)
  await until(() => !draft.isFull)
  await draft.write()
})
