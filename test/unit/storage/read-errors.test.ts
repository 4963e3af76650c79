// runner: own-process
import assert from 'node:assert/strict'
import fs from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, it, mock } from 'node:test'
import { verifyDisk } from '../../../src/cluster/recovery/verify-disk.js'
import { DamagedDiskError } from '../../../src/replica/ports/disk-errors.js'
import { readRemains } from '../../../src/storage/files/read-file.js'
import {
  IdentityFile,
  openNodeDisk,
  RecoverableDisk,
  reinitialiseNodeDisk,
} from '../../../src/storage/node-disk/index.js'
import { run, write } from '../../support/suites/log-store-suite.js'
import { appendToOldLog, hasOldCounter, IDENTITY } from './old-log.js'

const fail = () =>
  Promise.reject(Object.assign(new Error('EIO: i/o error, read'), { code: 'EIO', errno: -5 }))

/** The first page of these files can't be read, wherever they are linked or moved. */
async function loseFirstPage(paths: readonly string[]): Promise<void> {
  const { readFile, open } = fs
  const inodeOf = async (path: string) => (await fs.stat(path)).ino
  const bad = await Promise.all(paths.map(inodeOf))
  // The links keep new files from getting these inodes.
  for (const path of paths) await fs.link(path, `${path}.kept`)
  mock.method(fs, 'readFile', async (path: string) =>
    bad.includes(await inodeOf(path)) ? fail() : readFile(path),
  )
  mock.method(fs, 'open', async (path: string, flags?: number) => {
    const file = await open(path, flags)
    if (bad.includes(await inodeOf(path))) mock.method(file, 'read', fail, { times: 1 })
    return file
  })
  syncBuiltinESMExports()
}

describe('a data directory on a poor disk', () => {
  let directory: string

  beforeEach(async () => {
    directory = await fs.mkdtemp(join(tmpdir(), 'read-errors-'))
  })

  afterEach(async () => {
    mock.reset()
    syncBuiltinESMExports()
    await fs.rm(directory, { recursive: true })
  })

  async function start(): Promise<void> {
    const disk = await openNodeDisk(directory, IDENTITY)
    await disk.log.write(write({ hardState: { term: 1, vote: 1 } })).finally(() => disk.close())
    const identity = await IdentityFile.open(directory, disk.identity.disk)
    await identity.save(identity.facts)
  }

  for (const files of [
    /segment$/,
    /write-counter/,
    /identity/,
    /CURRENT/,
    /MANIFEST/,
    /ldb$/,
    /records.*log$/,
  ])
    it(`is damaged if ${files} can't be read, and can be repaired`, async () => {
      await start()
      const names = (await fs.readdir(directory, { recursive: true })).filter((name) => files.test(name))
      await loseFirstPage(names.map((name) => join(directory, name)))
      if (names[0] !== 'identity') assert.equal((await verifyDisk(directory)).kind, 'damaged')
      await assert.rejects(start(), DamagedDiskError)
      await (await RecoverableDisk.open(directory)).close()
      await reinitialiseNodeDisk(directory, { clusterId: 'blue', nodeId: 1001 })
      await start()
    })

  it('still gives the other pages of such a file to a repair', async () => {
    const path = join(directory, 'file')
    await fs.writeFile(path, Buffer.alloc(5_000, 1))
    await loseFirstPage([path])
    assert.deepEqual(await readRemains(path), Buffer.alloc(5_000, 1).fill(0xff, 0, 4096))
  })

  it('is not converted without enough room', async () => {
    await appendToOldLog(directory, run(1, 5, 1))
    mock.method(fs, 'statfs', async () => ({ bavail: 256, bsize: 4096 }))
    syncBuiltinESMExports()
    await assert.rejects(start(), /needs 2 MiB, and 1 MiB are free.*nothing was converted/)
    assert.ok(await hasOldCounter(directory))
  })
})
