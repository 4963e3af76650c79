import assert from 'node:assert/strict'
import { it } from 'node:test'
import { Checksums } from '../../../src/storage/checkpoints/checksums.js'
import { LevelDraft } from '../../../src/storage/checkpoints/draft.js'
import { BATCH_BYTES_MAX } from '../../../src/storage/checkpoints/pending.js'
import { takeBatch, writeBatch } from '../../../src/storage/leveldb/reused-batches.js'
import { startAt } from '../../support/suites/log-store-suite.js'
import { testDatabase } from './test-database.js'

const VALUE = Buffer.from('x')

it('later checkpoints need no new batches, whose memory only a full collection would free', async (t) => {
  const database = await testDatabase(t)
  const created = t.mock.method(database, 'batch').mock
  const checksums = new Checksums()
  const value = Buffer.alloc(BATCH_BYTES_MAX / 2)
  for (let index = 1; index <= 5; index++) {
    const draft = new LevelDraft(database, checksums, startAt(index, 1))
    draft.put(['a', 'b', 'c'].map((key) => ({ key, value })))
    await draft.write()
  }
  assert.equal(created.callCount(), 2)
})

it('a draft that is written refuses further changes and writes', async (t) => {
  const database = await testDatabase(t)
  const draft = new LevelDraft(database, new Checksums(), startAt(1, 1))
  await draft.write()
  assert.throws(() => draft.put([{ key: 'a', value: VALUE }]), /does not change/)
  await assert.rejects(draft.write(), /written once/)
})

it('a batch does not write again what it has written before', async (t) => {
  const database = await testDatabase(t)
  await writeBatch(takeBatch(database).put('a', VALUE))
  await database.del('a')
  await writeBatch(takeBatch(database).put('b', VALUE))
  assert.deepEqual(await database.keys().all(), ['b'])
})

it('a database that is closed completes the batch that is being written, and refuses later ones', async (t) => {
  const database = await testDatabase(t)
  const [first, late] = [takeBatch(database).put('a', VALUE), takeBatch(database).put('b', VALUE)]
  await Promise.all([writeBatch(first), database.close()])
  await assert.rejects(writeBatch(late), { code: 'LEVEL_BATCH_NOT_OPEN' })
  await database.open()
  assert.deepEqual(await database.keys().all(), ['a'])
})
