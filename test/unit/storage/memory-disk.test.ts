import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FullDiskError, MemoryDisk } from '../../../src/testing/simulated/memory-disk.js'

test('a change that a full disk refused is decided before the next process reads, not at a later crash', async () => {
  const disk = new MemoryDisk({ sync: (done) => done(), random: () => 0 })
  let timesMade = 0
  const first = disk.open()
  disk.freeBytes = 0
  await assert.rejects(
    disk.synced('write', () => void timesMade++),
    FullDiskError,
  )
  await first.close()

  disk.open()
  assert.equal(timesMade, 1)
  disk.crash()
  assert.equal(timesMade, 1)
})
