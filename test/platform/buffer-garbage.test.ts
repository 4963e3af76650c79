import assert from 'node:assert/strict'
import { it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { observeFullCollections, tuneGarbageCollection } from '../../src/platform/garbage-collection.js'
import { until } from '../api/one-node.js'
import { heapBytes } from '../heap-bytes.js'

const MIB = 1024 * 1024

it('a node collects when its buffers have grown by 24 MiB, long before its heap has doubled', async (t) => {
  tuneGarbageCollection()
  let collections = 0
  t.after(observeFullCollections(() => collections++))
  const held: unknown[] = Array.from({ length: 40 }, () => new Array<number>(MIB / 8).fill(0.5))
  const heapUsed = heapBytes()
  await until(() => collections > 0)
  // Timers run in the order of their times, so the node has looked at its buffers after this.
  await sleep(100)
  const before = collections
  held.push(Buffer.alloc(24 * MIB))
  // V8 starts to mark only when something is allocated in the old generation, as symbols are.
  while (collections === before) {
    held.push(Array.from({ length: 1_000 }, () => Symbol()))
    await sleep(1)
    const grownMib = (process.memoryUsage().heapUsed - heapUsed) / MIB
    assert.ok(grownMib < 20, `no collection after ${Math.round(grownMib)} MiB`)
  }
})
