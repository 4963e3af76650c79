import assert from 'node:assert/strict'
import { cp, mkdtemp, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, it } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import type { Clock } from '../../../src/platform/clock.js'
import {
  DirectoryCheck,
  IdentityFile,
  type LevelNodeDisk,
  openNodeDisk,
} from '../../../src/storage/node-disk/index.js'
import { writeCheckpoint } from '../../support/suites/checkpoint.js'
import { run, startAt, write } from '../../support/suites/log-store-suite.js'
import { put, transfer } from '../../support/suites/node-disk-suite.js'

const LOSSES: readonly [what: string, loss: (directory: string) => Promise<void>, says: RegExp][] = [
  ['it is removed', (directory) => rm(directory, { recursive: true }), /data has been removed since/],
  ['it is renamed', (directory) => rename(directory, `${directory}.away`), /data has been removed since/],
  ['another one has replaced it', replaceByCopy, /data has been replaced since/],
  [
    'the write counter is removed',
    (directory) => rm(join(directory, 'write-counter')),
    /write-counter has been removed/,
  ],
  [
    'the database is removed',
    (directory) => rm(join(directory, 'db'), { recursive: true }),
    /db has been removed/,
  ],
  ['the database is replaced', (directory) => replaceByCopy(join(directory, 'db')), /db has been replaced/],
  [
    'the log of the database is removed',
    (directory) => removeAll(join(directory, 'db'), /\.log$/),
    /db\/\*\.log has been removed/,
  ],
  [
    'the segment that takes the writes is removed',
    (directory) => removeAll(join(directory, 'db'), /^0+2-/),
    /segment has been removed/,
  ],
  [
    'the manifest is removed',
    (directory) => removeAll(join(directory, 'db'), /^MANIFEST/),
    /db\/MANIFEST-\d+ has been removed/,
  ],
  [
    'the records are removed',
    (directory) => removeAll(directory, /^records-/),
    /data\/records-1 has been removed/,
  ],
]

describe('the data directory of a running node', () => {
  let root: string
  let directory: string
  let disk: LevelNodeDisk
  let checkAgain: (() => void) | undefined
  let identity: IdentityFile
  let lost: unknown
  let stop: () => void
  let lastIndex = 0
  let delayMs: number
  const clock: Clock = {
    nowMs: () => 0,
    soon: (action) => action(),
    after: (ms, action) => {
      delayMs = ms
      checkAgain = action
      return { cancel: () => undefined }
    },
  }

  beforeEach(async () => {
    root = await mkdtemp(join(tmpdir(), 'check-'))
    directory = join(root, 'data')
    disk = await openNodeDisk(directory, { clusterId: 'blue', nodeId: 1 })
    await disk.load(() => {})
    identity = await IdentityFile.open(directory, disk.identity.disk)
    await identity.save(identity.facts)
    lost = undefined
    stop = (await DirectoryCheck.of(directory, disk, identity)).watch(
      clock,
      () => lastIndex,
      (error) => {
        lost = error
      },
    )
  })

  afterEach(async () => {
    stop()
    await disk.close().catch(() => undefined)
    await rm(root, { recursive: true })
  })

  async function check(): Promise<unknown> {
    const action = checkAgain
    checkAgain = undefined
    action?.()
    while (checkAgain === undefined && lost === undefined) await turn()
    return lost
  }

  for (const [what, loss, says] of LOSSES)
    it(`is reported as lost when ${what}`, async () => {
      assert.equal(await check(), undefined)
      await loss(directory)
      assert.match(String(await check()), says)
    })

  it('is checked each second while the log grows, and rarely otherwise', async () => {
    const delays = []
    for (const growth of [0, 1, 1, 0]) {
      lastIndex += growth
      await check()
      delays.push(delayMs)
    }
    assert.deepEqual(delays, [5_000, 1_000, 1_000, 5_000])
  })

  it('is reported as lost when any one of its files is replaced by a copy', async () => {
    const names = (await readdir(directory, { recursive: true })).filter((name) => !/LOG(\.old)?$/.test(name))
    assert.ok(names.length >= 14)
    const directoryCheck = await DirectoryCheck.of(directory, disk, identity)
    for (const path of names.map((name) => join(directory, name))) {
      lost = undefined
      stop = directoryCheck.watch(
        clock,
        () => 0,
        (error) => {
          lost = error
        },
      )
      await replaceByCopy(path)
      assert.ok(String(await check()).includes(`${path} has been replaced`), path)
      await rm(path, { recursive: true })
      await rename(`${path}.away`, path)
    }
  })

  it('is reported as lost when an earlier copy is written over a segment', async () => {
    const { path } = disk.log.files.at(-1)!
    const earlier = await readFile(path)
    await disk.log.write(write({ hardState: { term: 1, vote: 1 } }))
    await writeFile(path, earlier)
    assert.match(String(await check()), /segment has been overwritten/)
  })

  it('is not reported as lost while segments are created, packed and removed', async () => {
    for (let index = 1; index <= 110; index++) {
      const written = disk.log.write(
        write({ hardState: { term: 1, vote: 1 }, entries: run(index, index, 1) }),
      )
      const compacted = index % 50 === 0 ? disk.log.compact(startAt(index, 1)) : undefined
      assert.equal((await Promise.all([check(), written, compacted]))[0], undefined)
    }
  })

  it('is not reported as lost when the node writes, compacts and installs a snapshot', async () => {
    const sender = await openNodeDisk(join(root, 'sender'), { clusterId: 'blue', nodeId: 2 })
    await sender.load(() => {})
    await sender.log.write(write({ hardState: { term: 1, vote: 1 }, entries: run(1, 50, 1) }))
    await writeCheckpoint(sender.records, startAt(50, 1), [put('a', 'x')])
    await disk.log.write(write({ hardState: { term: 1, vote: 1 }, entries: run(1, 9, 1) }))
    await writeCheckpoint(disk.records, startAt(5, 1), [put('a', 'x')])
    await disk.log.compact(startAt(5, 1))
    await disk.install(await transfer(sender, disk, startAt(50, 1)))
    await sender.close()
    await identity.save(identity.facts)
    assert.equal(await check(), undefined)
  })
})

async function replaceByCopy(path: string): Promise<void> {
  await rename(path, `${path}.away`)
  await cp(`${path}.away`, path, { recursive: true })
}

async function removeAll(directory: string, kind: RegExp): Promise<void> {
  for (const name of await readdir(directory))
    if (kind.test(name)) await rm(join(directory, name), { recursive: true })
}
