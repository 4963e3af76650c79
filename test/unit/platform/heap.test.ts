// runner: own-process

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { it } from 'node:test'
import { Heap, observeFullCollections } from '../../../src/server/process/heap.js'
import { heapBytes } from '../../support/heap-bytes.js'
import { until } from '../service/one-node.js'

const HEAP_MODULE = new URL('../../../src/server/process/heap.js', import.meta.url)

function limitMibWith(nodeOptions: string, ...flags: string[]): number {
  const script = `import('${HEAP_MODULE}').then(({ Heap }) => console.log(String(new Heap().limitBytes)))`
  const env = { ...process.env, NODE_OPTIONS: nodeOptions }
  return Number(execFileSync(process.execPath, [...flags, '--eval', script], { env })) / 1024 / 1024
}

it('does not count the young generation as room for state', () => {
  assert.equal(limitMibWith('--max-old-space-size=160'), 160)
})

it('prefers the heap size on the command line to that in NODE_OPTIONS, like Node.js', () => {
  assert.equal(limitMibWith('--max-old-space-size=160', '--max_old_space_size=200'), 200)
})

const MIB = 1024 * 1024

/** What the heap counts as used after a full collection, with this state. */
async function usedBytesWith(heldBytes: number, promisedBytes: number): Promise<number> {
  const heap = new Heap()
  heap.start(
    () => heldBytes,
    () => promisedBytes,
  )
  let isCollected = false
  const stopObserving = observeFullCollections(() => {
    isCollected = true
  })
  heapBytes()
  await until(() => isCollected)
  stopObserving()
  heap.stop()
  return heap.limitBytes - heap.freeBytes
}

it('counts the whole state, even if its objects share so much that the heap shows less', async () => {
  assert.ok((await usedBytesWith(200 * MIB, 0)) > 200 * MIB)
})

it('counts memory that is promised in addition to what the heap shows', async () => {
  const others = Array.from({ length: 100 }, () => new Array<number>(MIB / 8).fill(0.5))
  assert.ok((await usedBytesWith(200 * MIB, 200 * MIB)) > (200 + others.length) * MIB)
})
