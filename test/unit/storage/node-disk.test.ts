import assert from 'node:assert/strict'
import { mkdtemp, rm, stat } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { it } from 'node:test'
import { openNodeDisk } from '../../../src/storage/node-disk/index.js'
import { MemoryDisk } from '../../../src/testing/simulated/memory-disk.js'
import { nodeDiskSuite } from '../../support/suites/node-disk-suite.js'

const IDENTITY = { clusterId: 'blue', nodeId: 1 }

nodeDiskSuite('MemoryDisk', async () => {
  const disk = new MemoryDisk({ sync: setImmediate, random: () => 0 })
  return { open: async () => disk.open(), dispose: async () => {} }
})

nodeDiskSuite('LevelDB', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'node-disk-'))
  return {
    open: () => openNodeDisk(directory, IDENTITY),
    dispose: () => rm(directory, { recursive: true }),
  }
})

it('the directory of a new disk can only be read by its owner, unlike those above it', async () => {
  const root = await mkdtemp(join(tmpdir(), 'node-disk-'))
  try {
    const disk = await openNodeDisk(join(root, 'above/own'), IDENTITY)
    await disk.close()
    const modes = ['above', 'above/own'].map(async (path) => (await stat(join(root, path))).mode & 0o777)
    assert.deepEqual(await Promise.all(modes), [0o777 & ~process.umask(), 0o700])
  } finally {
    await rm(root, { recursive: true })
  }
})
