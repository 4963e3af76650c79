import assert from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, it } from 'node:test'
import { Checksums } from '../../src/storage/checkpoints/checksums.js'
import { LevelDraft } from '../../src/storage/checkpoints/draft.js'
import { BATCH_BYTES_MAX } from '../../src/storage/checkpoints/pending.js'
import { type Database, openLevel } from '../../src/storage/leveldb/database.js'
import { takeBatch, writeBatch } from '../../src/storage/leveldb/reused-batches.js'
import { startAt } from '../suites/log-store-suite.js'

const VALUE = Buffer.from('x')

let directory: string
let database: Database

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'batches-'))
  database = await openLevel(directory, { createIfMissing: true })
})

afterEach(async () => {
  await database.close()
  await rm(directory, { recursive: true })
})

it('later checkpoints need no new batches, whose memory only a full collection would free', async (t) => {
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

it('a written draft can not reach its batch', async () => {
  const draft = new LevelDraft(database, new Checksums(), startAt(1, 1))
  await draft.write()
  assert.throws(() => draft.put([{ key: 'a', value: VALUE }]), /does not change/)
  await assert.rejects(draft.write(), /written once/)
})

it('a batch does not write again what it has written before', async () => {
  await writeBatch(takeBatch(database).put('a', VALUE))
  await database.del('a')
  await writeBatch(takeBatch(database).put('b', VALUE))
  assert.deepEqual(await database.keys().all(), ['b'])
})

it('a database that is closed completes the batch that is being written, and refuses later ones', async () => {
  const [first, late] = [takeBatch(database).put('a', VALUE), takeBatch(database).put('b', VALUE)]
  await Promise.all([writeBatch(first), database.close()])
  await assert.rejects(writeBatch(late), { code: 'LEVEL_BATCH_NOT_OPEN' })
  database = await openLevel(directory, { createIfMissing: false })
  assert.deepEqual(await database.keys().all(), ['a'])
})
