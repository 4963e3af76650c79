import assert from 'node:assert/strict'
import { cp, mkdir, mkdtemp, readdir, readFile, rename, rm, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, afterEach, before, beforeEach, describe, it } from 'node:test'
import { UnrestorableError } from '../../../src/cluster/recovery/from-peers/restoration.js'
import { restoreDisk } from '../../../src/cluster/recovery/from-peers/restore-disk.js'
import { RecoveryPeerError } from '../../../src/cluster/transport/index.js'
import { DamagedLogError, DamagedRecordsError } from '../../../src/replica/ports/disk-errors.js'
import type { IntactParts } from '../../../src/replica/ports/node-disk.js'
import { ForeignDataError } from '../../../src/storage/files/errors.js'
import { type LevelNodeDisk, openNodeDisk, RecoverableDisk } from '../../../src/storage/node-disk/index.js'
import { flipByteOf, flipByteOfLog } from '../../support/harness/damage.js'
import { writeCheckpoint } from '../../support/suites/checkpoint.js'
import { run, startAt, write } from '../../support/suites/log-store-suite.js'
import { put, type Recovered, recover } from '../../support/suites/node-disk-suite.js'

const IDENTITY = { clusterId: 'blue', nodeId: 1, disk: 77 }
const LAST = 246

/** Fault 31: a disk is restored to exactly what it contained, or not changed. */
describe('restoring a damaged disk', () => {
  let root: string
  let pristine: string
  let directory: string
  let peer: LevelNodeDisk
  let content: Recovered

  before(async () => {
    root = await mkdtemp(join(tmpdir(), 'restore-'))
    pristine = join(root, 'pristine')
    await fill(pristine)
    await cp(pristine, join(root, 'peer'), { recursive: true })
    peer = await openNodeDisk(join(root, 'peer'), IDENTITY)
    content = await recover(peer)
  })

  after(async () => {
    await peer.close()
    await rm(root, { recursive: true })
  })

  beforeEach(async () => {
    directory = await mkdtemp(join(root, 'copy-'))
    await cp(pristine, directory, { recursive: true })
  })

  afterEach(() => rm(directory, { recursive: true }))

  /** Checkpoints, a restart, a compaction and a truncation, in several segments. */
  async function fill(at: string): Promise<void> {
    let disk = await openNodeDisk(at, IDENTITY)
    await recover(disk)
    for (let term = 1, last = 0; term <= 6; term++, last += 40) {
      if (term === 3) {
        await disk.close()
        disk = await openNodeDisk(at, IDENTITY)
        await recover(disk)
      }
      for (const one of run(last + 1, last + 40, term)) {
        const payload = new TextEncoder().encode(`${one.index} `.repeat(150))
        await disk.log.write(write({ hardState: { term, vote: 1 }, entries: [{ ...one, payload }] }))
      }
      const changes = Array.from({ length: 50 }, (_, k) => put(`k${k}`, `${k} of term ${term}`))
      if (term < 6) await writeCheckpoint(disk.records, startAt(last + 20, term), changes)
      if (term === 4) await disk.log.compact(startAt(100, 3))
    }
    await disk.log.write(
      write({ truncateFrom: 239, hardState: { term: 8, vote: 2 }, entries: run(239, 240, 8) }),
    )
    await disk.log.write(write({ entries: run(241, LAST, 8) }))
    await disk.close()
  }

  async function restore(
    peers: readonly IntactParts[] = [peer],
    owner = { clusterId: 'blue', id: 1 },
  ): Promise<void> {
    const recoverable = await RecoverableDisk.open(directory)
    try {
      await restoreDisk({ data: directory, ...owner }, recoverable, peers)
    } finally {
      await recoverable.close()
    }
  }

  async function loaded(where = directory): Promise<Recovered> {
    const disk = await openNodeDisk(where, IDENTITY)
    try {
      assert.equal(disk.identity.disk, IDENTITY.disk)
      return await recover(disk)
    } finally {
      await disk.close()
    }
  }

  async function assertRestored(what: string): Promise<void> {
    const { start, entries, hardState, checkpoint, records } = await loaded()
    assert.deepEqual(
      { hardState, checkpoint, records, start },
      { ...pick(content), start: content.checkpoint },
      what,
    )
    assert.deepEqual(entries, content.entries.slice(-entries.length), what)
    assert.equal(entries.length, LAST - content.checkpoint!.index, what)
  }

  function pick({ hardState, checkpoint, records }: Recovered) {
    return { hardState, checkpoint, records }
  }

  it('restores exactly what it contained, or changes nothing, with a bit flipped anywhere (faults 25, 31)', async (t) => {
    const outcomes = { sound: 0, restored: 0, unchanged: 0 }
    for (const file of await files(pristine)) {
      const good = await readFile(join(pristine, file))
      for (let at = 0; at < good.length; at += Math.max(1, Math.floor(good.length / 7))) {
        await rm(directory, { recursive: true })
        await cp(pristine, directory, { recursive: true })
        const bytes = Buffer.from(good)
        bytes[at]! ^= 1 << (at % 8)
        await writeFile(join(directory, file), bytes)
        outcomes[await outcome(`${file} at ${at} of ${good.length}`)]++
      }
    }
    t.diagnostic(JSON.stringify(outcomes))
    assert.ok(outcomes.restored > 15 && outcomes.unchanged > 0, JSON.stringify(outcomes))
  })

  /** As a node does: its disk is restored if it can't start. */
  async function outcome(what: string): Promise<'sound' | 'restored' | 'unchanged'> {
    try {
      await loaded()
      return 'sound'
    } catch (error) {
      if (!(error instanceof DamagedLogError || error instanceof DamagedRecordsError)) throw error
    }
    const before = await contents(directory)
    try {
      await restore()
    } catch (error) {
      if (!(error instanceof UnrestorableError)) throw new Error(what, { cause: error })
      assert.deepEqual(await contents(directory), before, `${what}: nothing is changed`)
      return 'unchanged'
    }
    await assertRestored(what)
    return 'restored'
  }

  it('needs no peer if only a truncated entry is damaged', async () => {
    // In a write that a later one truncated: entry 239 of term 6.
    await flipByteOf('239 239 239', directory)
    await assert.rejects(loaded(), DamagedLogError)
    await restore([])
    await assertRestored('alone')
  })

  it('restores the last write from a peer if its head is intact', async () => {
    await flipByteOf(`payload ${LAST}`, directory)
    await assert.rejects(restore([]), /no node that responds has entry/)
    await restore()
    await assertRestored('the last write')
  })

  it('changes nothing if the last write is lost', async () => {
    await flipByteOfLog(directory, 1)
    await assert.rejects(restore(), /the last write of this node is lost/)
  })

  it('changes nothing if the last write is lost, although an old write counter does not include it', async () => {
    await flipByteOfLog(directory, 1)
    await flipByteOf('200 200 200', directory)
    await writeFile(join(directory, 'write-counter'), await earlyWriteCounter())
    await assert.rejects(restore(), /the last write of this node is lost/)
  })

  it('changes nothing if the database is an earlier copy, or the write counter is missing', async () => {
    const late = join(root, 'late')
    await cp(directory, late, { recursive: true })
    const disk = await openNodeDisk(late, IDENTITY)
    await recover(disk)
    await disk.log.write(write({ hardState: { term: 9, vote: 3 } }))
    await disk.close()
    await cp(join(late, 'write-counter'), join(directory, 'write-counter'))
    await assert.rejects(restore(), /the last write of this node is lost/)
    await rm(join(directory, 'write-counter'))
    await assert.rejects(restore(), /the last write of this node is lost/)
  })

  it('changes nothing if no node has what is lost', async () => {
    await flipByteOf('230 230 230', directory)
    await assert.rejects(restore([]), /no node that responds has entry 230 of term 6/)
  })

  it('changes nothing if the disk belongs to another node or cluster', async () => {
    await flipByteOf('230 230 230', directory)
    await assert.rejects(restore([peer], { clusterId: 'red', id: 1 }), ForeignDataError)
    await assert.rejects(restore([peer], { clusterId: 'blue', id: 2 }), ForeignDataError)
  })

  it('is finished by the next start after a crash at any moment of the replacement (fault 19)', async () => {
    await flipByteOf('230 230 230', directory)
    const damaged = join(root, 'damaged')
    await cp(directory, damaged, { recursive: true })
    await restore()
    const names = ['db', 'records-2', 'write-counter']
    const whole = join(root, 'whole')
    for (const name of names) await cp(join(directory, name), join(whole, name), { recursive: true })
    for (let steps = 0; steps <= 7; steps++) {
      await rm(directory, { recursive: true })
      await cp(damaged, directory, { recursive: true })
      await cp(whole, join(directory, 'replacement'), { recursive: true })
      await replace(steps)
      await assertRestored(`after ${steps} steps`)
      assert.deepEqual((await readdir(directory)).sort(), [...names, 'quarantine'].sort())
      const moved = await readdir(join(directory, 'quarantine'))
      assert.ok(moved.includes('db') && moved.includes('records-1'), `after ${steps} steps: ${moved}`)
    }
    await rm(whole, { recursive: true })
    await rm(damaged, { recursive: true })
  })

  /** The first steps of a replacement. */
  async function replace(count: number): Promise<void> {
    const move = (from: string, to: string) => rename(join(directory, from), join(directory, to))
    const steps = [
      () => mkdir(join(directory, 'quarantine')),
      () => cp(join(directory, 'write-counter'), join(directory, 'quarantine/write-counter')),
      () => move('db', 'quarantine/db'),
      () => move('records-1', 'quarantine/records-1'),
      () => move('replacement/db', 'db'),
      () => move('replacement/records-2', 'records-2'),
      () => move('replacement/write-counter', 'write-counter'),
    ]
    for (const step of steps.slice(0, count)) await step()
  }

  it('can be repeated after a crash before the replacement', async () => {
    await flipByteOf('230 230 230', directory)
    await cp(join(root, 'peer'), join(directory, 'unfinished'), { recursive: true })
    await assert.rejects(loaded(), DamagedLogError)
    await restore()
    await assertRestored('the second time')
  })

  it('can be repeated by the same process if a peer fails while it sends its checkpoint', async () => {
    const records = join(directory, 'records-1')
    for (const name of await readdir(records))
      if (/ldb|log/.test(name)) await truncate(join(records, name), 100)
    const failing: IntactParts = {
      logUpTo: (last) => peer.logUpTo(last),
      openCheckpoint: async () => {
        const source = (await peer.openCheckpoint())!
        const chunk = () => Promise.reject(new RecoveryPeerError('the peer closed the connection'))
        return { start: source.start, chunk, close: () => source.close() }
      },
    }
    await assert.rejects(restore([failing]), RecoveryPeerError)
    await restore()
    await assertRestored('the second time')
  })

  /** Of a disk without any write. */
  async function earlyWriteCounter(): Promise<Buffer> {
    const early = join(root, 'early')
    await (await openNodeDisk(early, IDENTITY)).close()
    return await readFile(join(early, 'write-counter'))
  }
})

async function contents(directory: string): Promise<Record<string, string>> {
  const found: Record<string, string> = {}
  for (const file of await files(directory))
    found[file] = (await readFile(join(directory, file))).toString('base64')
  return found
}

/** Those that contain data: LOCK is empty, LOG is for people. */
async function files(directory: string): Promise<string[]> {
  const found: string[] = []
  for (const entry of await readdir(directory, { withFileTypes: true, recursive: true })) {
    if (entry.isFile() && !/^LO(CK|G|G\.old)$/.test(entry.name))
      found.push(join(entry.parentPath, entry.name).slice(directory.length + 1))
  }
  return found.sort()
}
