// runner: own-process
import assert from 'node:assert/strict'
import files from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, it, type TestContext } from 'node:test'
import { ClassicLevel } from 'classic-level'
import { ClosedSnapshotError, type SnapshotSource } from '../../../src/replica/ports/snapshot.js'
import { LevelRecordStore } from '../../../src/storage/checkpoints/index.js'
import { BATCH_BYTES_MAX } from '../../../src/storage/checkpoints/pending.js'
import { COPIES_IN_MEMORY_BYTES_MAX } from '../../../src/storage/checkpoints/snapshot-copy.js'
import { writeCheckpoint } from '../../support/suites/checkpoint.js'
import { startAt } from '../../support/suites/log-store-suite.js'

const RECORD_BYTES = 16 * 1024
/** So many that a checkpoint of all of them has pending changes. */
const RECORDS = (2.5 * BATCH_BYTES_MAX) / RECORD_BYTES
const LOTS_OF_BYTES = 2 ** 40

/** Every record is filled with the index of its checkpoint. */
function rewriteAll(store: LevelRecordStore, index: number): Promise<void> {
  const value = Buffer.alloc(RECORD_BYTES, index)
  const changes = Array.from({ length: RECORDS }, (_, k) => ({ key: `k${k}`, value }))
  return writeCheckpoint(store, startAt(index, 1), changes)
}

async function filledStore(t: TestContext): Promise<LevelRecordStore> {
  const directory = await files.mkdtemp(join(tmpdir(), 'lockkeeper-'))
  const store = await LevelRecordStore.open(directory, 1)
  t.after(async () => {
    await store.close()
    await files.rm(directory, { recursive: true })
  })
  await store.load(() => undefined)
  await rewriteAll(store, 1)
  return store
}

async function readAll(source: SnapshotSource): Promise<Buffer> {
  const chunks = [await source.chunk(0)]
  while (!chunks.at(-1)!.isLast) chunks.push(await source.chunk(chunks.length))
  await source.close()
  return Buffer.concat(chunks.map(({ data }) => data))
}

/** The disk reports this many free bytes. Returns the files that are opened from now on. */
function mockDisk(t: TestContext, freeBytes: number): () => Promise<files.FileHandle[]> {
  t.mock.method(files, 'statfs', async () => ({ bavail: freeBytes, bsize: 1 }))
  const open = t.mock.method(files, 'open')
  syncBuiltinESMExports()
  t.after(() => {
    t.mock.restoreAll()
    syncBuiltinESMExports()
  })
  return () => Promise.all(open.mock.calls.map(({ result }) => result!))
}

type LevelMethods = Record<string, (...args: unknown[]) => Promise<void> & LevelMethods>

/** Counts LevelDB's writes, and those of them that overlap with one of its snapshots or iterators. */
function watchLevel(t: TestContext): { writes: number; overlaps: number } {
  const counts = { writes: 0, overlaps: 0 }
  let [reading, writing] = [0, 0]
  const level = ClassicLevel.prototype as unknown as LevelMethods
  const around = (target: LevelMethods, method: string, begin: () => void, end: () => void): void => {
    const original = target[method]
    t.mock.method(target, method, function (this: unknown, ...args: unknown[]) {
      begin()
      return original.apply(this, args).finally(end)
    })
  }
  const onCreated = (method: string, watch: (created: LevelMethods) => void): void => {
    const original = level[method]
    t.mock.method(level, method, function (this: unknown, ...args: unknown[]) {
      const created = original.apply(this, args)
      watch(created)
      return created
    })
  }
  const watchReader = (reader: LevelMethods): void => {
    reading++
    counts.overlaps += writing
    around(
      reader,
      '_close',
      () => undefined,
      () => reading--,
    )
  }
  const beginWrite = (): void => {
    writing++
    counts.writes++
    counts.overlaps += reading
  }
  onCreated('_iterator', watchReader)
  onCreated('_snapshot', watchReader)
  onCreated('_chainedBatch', (batch) => around(batch, '_write', beginWrite, () => writing--))
  around(level, '_put', beginWrite, () => writing--)
  return counts
}

describe('a checkpoint that is being read', () => {
  it('is never open in LevelDB while a row is written', async (t) => {
    const counts = watchLevel(t)
    const store = await filledStore(t)
    const expected = await readAll(await store.openSnapshot())
    const [idle, busy] = [await store.openSnapshot(), await store.openSnapshot()]
    await idle.chunk(0)
    const [read] = await Promise.all([readAll(busy), rewriteAll(store, 2)])
    await rewriteAll(store, 3)
    assert.ok(expected.equals(read) && expected.equals(await readAll(idle)))
    assert.ok(counts.writes > 9, `${counts.writes} writes`)
    assert.equal(counts.overlaps, 0)
  })

  it('is copied once for all readers, to a file without a name that the last one frees', async (t) => {
    const store = await filledStore(t)
    const opened = mockDisk(t, LOTS_OF_BYTES)
    const [first, second] = [await store.openSnapshot(), await store.openSnapshot()]
    await rewriteAll(store, 2)
    const copies = await opened()
    assert.equal(copies.length, 1)
    assert.equal((await copies[0]!.stat()).nlink, 0)
    assert.ok((await readAll(first)).equals(await readAll(second)))
    assert.equal(copies[0]!.fd, -1)
  })

  it('is copied to memory if the disk is nearly full, so that the next checkpoint does not wait', async (t) => {
    const store = await filledStore(t)
    const expected = await readAll(await store.openSnapshot())
    const opened = mockDisk(t, 100 * 1024 * 1024)
    const source = await store.openSnapshot()
    await rewriteAll(store, 2)
    assert.deepEqual(await opened(), [])
    assert.ok(expected.equals(await readAll(source)))
  })

  it('shares one limit of memory with the copies of other checkpoints, of which the oldest stay', async (t) => {
    const store = await filledStore(t)
    mockDisk(t, 0)
    let index = 1
    const copied = async (): Promise<SnapshotSource> => {
      const source = await store.openSnapshot()
      await rewriteAll(store, ++index)
      return source
    }
    const { length: copyBytes } = await readAll(await store.openSnapshot())
    const kept: SnapshotSource[] = []
    while ((kept.length + 1) * copyBytes <= COPIES_IN_MEMORY_BYTES_MAX) kept.push(await copied())
    await assert.rejects((await copied()).chunk(0), ClosedSnapshotError)
    assert.equal((await readAll(kept.pop()!)).length, copyBytes)
    kept.push(await copied())
    for (const source of kept) assert.equal((await readAll(source)).length, copyBytes)
  })

  it('is reported as closed if its copy is damaged, and the next one can be read', async (t) => {
    const store = await filledStore(t)
    const opened = mockDisk(t, LOTS_OF_BYTES)
    const source = await store.openSnapshot()
    await rewriteAll(store, 2)
    await (await opened())[0]!.write('damage', 100)
    await assert.rejects(source.chunk(0), ClosedSnapshotError)
    assert.ok((await readAll(await store.openSnapshot())).length > RECORDS * RECORD_BYTES)
    await source.close()
  })
})
