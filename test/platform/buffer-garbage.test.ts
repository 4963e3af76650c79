import assert from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { before, it, type TestContext } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { observeFullCollections, tuneGarbageCollection } from '../../src/platform/garbage-collection.js'
import { openLevel } from '../../src/storage/leveldb/database.js'
import { readRows } from '../../src/storage/leveldb/read-rows.js'
import { heapBytes } from '../heap-bytes.js'
import { until } from '../service/one-node.js'

const MIB = 1024 * 1024

before(tuneGarbageCollection)

it('a node collects when its buffers have grown by 24 MiB, long before its heap has doubled', (t) =>
  assertCollectsAfter(t, () => Buffer.alloc(24 * MIB)))

it('a node collects when closed iterators of LevelDB may keep 24 MiB', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'lockkeeper-'))
  const database = await openLevel(directory, { createIfMissing: true })
  t.after(() => database.close().then(() => rm(directory, { recursive: true })))
  await assertCollectsAfter(t, () => Array.from({ length: 24 }, () => readRows(database, {}, MIB).close()))
})

async function assertCollectsAfter(t: TestContext, allocate: () => unknown): Promise<void> {
  let collections = 0
  t.after(observeFullCollections(() => collections++))
  const held: unknown[] = Array.from({ length: 40 }, () => new Array<number>(MIB / 8).fill(0.5))
  const heapUsed = heapBytes()
  await until(() => collections > 0)
  // Timers run in the order of their times, so the node has looked at its buffers after this.
  await sleep(100)
  const earlier = collections
  held.push(allocate())
  // V8 starts to mark only when something is allocated in the old generation, as symbols are.
  while (collections === earlier) {
    held.push(Array.from({ length: 1_000 }, () => Symbol()))
    await sleep(1)
    const grownMib = (process.memoryUsage().heapUsed - heapUsed) / MIB
    assert.ok(grownMib < 20, `no collection after ${Math.round(grownMib)} MiB`)
  }
}
