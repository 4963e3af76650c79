import assert from 'node:assert/strict'
import { cp, mkdir, mkdtemp, readdir, rename, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, it } from 'node:test'
import { DamagedLogError } from '../../../src/replica/ports/disk-errors.js'
import { openNodeDisk, QUARANTINE, reinitialiseNodeDisk } from '../../../src/storage/node-disk/index.js'
import { write } from '../../support/suites/log-store-suite.js'

const FIRST = { clusterId: 'blue', nodeId: 3 }
const SECOND = { ...FIRST, nodeId: 1_003, votes: false }

/** Faults 17, 25, 26: a node that has lost acknowledged data never continues as the same member. */
describe('the disk of the next incarnation', () => {
  let root: string
  let directory: string

  beforeEach(async () => {
    root = await mkdtemp(join(tmpdir(), 'reinitialise-'))
    directory = join(root, 'data')
    await live(directory)
  })

  afterEach(() => rm(root, { recursive: true }))

  it('is empty, knows whether it is to have a vote, and the old disk is in quarantine', async () => {
    await reinitialiseNodeDisk(directory, SECOND)
    const { nodeId, votes } = await identity(directory)
    assert.deepEqual({ nodeId, votes }, { nodeId: 1_003, votes: false })
    assert.deepEqual((await readdir(join(directory, QUARANTINE))).sort(), [
      'db',
      'records-1',
      'write-counter',
    ])
  })

  it('replaces a disk whose database is missing, although quarantine is not empty', async () => {
    await reinitialiseNodeDisk(directory, SECOND)
    await live(directory)
    await rm(join(directory, 'db'), { recursive: true })
    await assert.rejects(identity(directory), DamagedLogError)
    await reinitialiseNodeDisk(directory, { ...FIRST, nodeId: 2_003 })
    assert.equal((await identity(directory)).nodeId, 2_003)
  })

  it('does not touch files that are not a node’s', async () => {
    await mkdir(join(directory, 'lost+found'))
    await writeFile(join(directory, 'lockkeeper.yaml'), 'clusterId: blue')
    await reinitialiseNodeDisk(directory, SECOND)
    const names = await readdir(directory)
    assert.ok(names.includes('lost+found') && names.includes('lockkeeper.yaml'))
  })

  it('is in place after the next start if a crash interrupted the replacement', async () => {
    const old = join(root, 'old')
    await cp(directory, old, { recursive: true })
    await reinitialiseNodeDisk(directory, SECOND)
    // As after a crash before the last step: the new write counter has not been moved yet.
    await mkdir(join(directory, 'replacement'))
    await rename(join(directory, 'write-counter'), join(directory, 'replacement', 'write-counter'))
    await cp(join(old, 'write-counter'), join(directory, 'write-counter'))
    assert.equal((await identity(directory)).nodeId, 1_003)
  })

  /** A node that has acknowledged something. */
  async function live(at: string): Promise<void> {
    const disk = await openNodeDisk(at, FIRST)
    await disk.load(() => {})
    await disk.log.write(write({ hardState: { term: 1, vote: 3 } }))
    await disk.close()
  }

  async function identity(at: string) {
    const disk = await openNodeDisk(at, FIRST)
    try {
      await disk.load(() => {})
      return disk.identity
    } finally {
      await disk.close()
    }
  }
})
