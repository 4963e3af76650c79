import assert from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { DamagedLogError, DamagedRecordsError } from '../../../src/replica/ports/disk-errors.js'
import { LevelRecordStore } from '../../../src/storage/checkpoints/index.js'
import { WriteCounter } from '../../../src/storage/log/write-counter.js'
import {
  type LevelNodeDisk,
  openNodeDisk,
  QUARANTINE,
  reinitialiseNodeDisk,
  restoreNodeDisk,
  seedNodeDisk,
} from '../../../src/storage/node-disk/index.js'
import { writeCheckpoint } from '../../support/suites/checkpoint.js'
import { run, startAt, write } from '../../support/suites/log-store-suite.js'
import { put, transfer } from '../../support/suites/node-disk-suite.js'
import { type Cut, powerCuts } from '../../support/suites/power-cuts.js'

/** Longer than the write counter may take to be synced. */
const SYNCED_MS = 150
const IDENTITY = { clusterId: 'blue', nodeId: 3 }
const NEXT = { ...IDENTITY, nodeId: 1_003, votes: true }

interface Found {
  readonly nodeId: number
  readonly disk: number
  readonly term: number
  readonly start: number
  readonly last: number
  readonly records: readonly string[]
}

/** Faults 8, 24: every step that is not synced may be lost, though later ones are kept. */
describe('after a power cut', () => {
  let root: string
  let directory: string
  let open: LevelNodeDisk[] = []

  beforeEach(async () => {
    root = await mkdtemp(join(tmpdir(), 'power-'))
    directory = join(root, 'data')
  })

  afterEach(async () => {
    for (const disk of open) await disk.close()
    open = []
    await rm(root, { recursive: true })
  })

  it('while a directory is created, it is the same disk as before, or one that was never opened', async () => {
    let disk = 0
    const cuts = await powerCuts(directory, async () => {
      disk = (await use(directory)).identity.disk
    })
    for (const cut of cuts) {
      const found = await next(cut)
      assert.ok(found !== 'damaged', cut.name)
      if (cut.isAfterwards) assert.equal(found.disk, disk, cut.name)
    }
  })

  it('after a write, the write is there', async () => {
    const disk = await use(directory)
    const cuts = await powerCuts(directory, async () => {
      await disk.log.write(write({ hardState: { term: 7, vote: 3 }, entries: run(1, 9, 7) }))
      await disk.log.write(write({ truncateFrom: 8, entries: run(8, 9, 7) }))
    })
    for (const cut of cuts.filter(({ isAfterwards }) => isAfterwards)) {
      const { term, last } = found(await next(cut))
      assert.deepEqual([term, last], [7, 9], cut.name)
    }
  })

  it('while segments are created, packed and removed, every acknowledged write is there', async () => {
    const disk = await use(directory)
    let acknowledged = 0
    const appendUpTo = async (last: number): Promise<void> => {
      for (; acknowledged < last; acknowledged++) {
        const entries = run(acknowledged + 1, acknowledged + 1, 1)
        await disk.log.write(write({ hardState: { term: 1, vote: 3 }, entries }))
      }
    }
    await appendUpTo(15)
    const work = async (): Promise<void> => {
      await appendUpTo(36)
      await writeCheckpoint(disk.records, startAt(35, 1), [put('a', 'x')])
      await disk.log.compact(startAt(35, 1))
      await open.pop()!.close()
    }
    const cuts = await powerCuts(directory, work, () => acknowledged)
    assert.ok(
      cuts.some(({ name }) => /rename to db.0+2-/.test(name)),
      'a segment is packed',
    )
    for (const cut of cuts) assert.ok(found(await next(cut), cut).last >= cut.progress, cut.name)
  })

  it('at any time, the write counter is at most a tenth of a second behind', async () => {
    const cuts = await powerCuts(directory, async () => {
      const disk = await use(directory)
      for (let index = 1; index <= 5; index++) {
        await disk.log.write(write({ hardState: { term: 1, vote: 3 }, entries: run(index, index, 1) }))
        await sleep(SYNCED_MS)
      }
    })
    for (const cut of cuts.filter(({ isAfterwards }) => isAfterwards)) {
      const writeCounter = await WriteCounter.open(cut.directory)
      assert.ok((writeCounter?.acknowledged ?? 0) >= 4, cut.name)
      await writeCounter?.close()
    }
  })

  it('while a checkpoint is written and the log is compacted, nothing is missing', async () => {
    const disk = await use(directory)
    await disk.log.write(write({ hardState: { term: 1, vote: 3 }, entries: run(1, 40, 1) }))
    await writeCheckpoint(disk.records, startAt(10, 1), [put('old', 'x')])
    await disk.log.compact(startAt(10, 1))
    const cuts = await powerCuts(directory, async () => {
      await writeCheckpoint(disk.records, startAt(30, 1), [put('new', 'y')])
      await disk.log.compact(startAt(20, 1))
      await disk.log.write(write({ entries: run(41, 41, 1) }))
    })
    for (const cut of cuts) {
      const { start, records } = found(await next(cut), cut)
      assert.ok(records.length === 2 || start === 10, cut.name)
      if (cut.isAfterwards) assert.deepEqual([start, records], [20, ['new', 'old']], cut.name)
    }
  })

  it('while a checkpoint of many megabytes is written, all of it is there or nothing', async () => {
    const disk = await use(directory)
    await disk.log.write(write({ hardState: { term: 1, vote: 3 }, entries: run(1, 40, 1) }))
    await writeCheckpoint(disk.records, startAt(10, 1), [put('old', 'x'), put('a', 'x')])
    const large = 'x'.repeat(3 * 1024 * 1024)
    const larger = ['b', 'c', 'd', 'e'].map((key) => put(key, large))
    const cuts = await powerCuts(directory, () =>
      writeCheckpoint(disk.records, startAt(30, 1), [...larger, { key: 'old', value: undefined }]),
    )
    for (const cut of cuts) {
      const { records } = found(await next(cut), cut)
      const isNew = cut.isAfterwards || records.includes('b')
      assert.deepEqual(records, isNew ? ['a', 'b', 'c', 'd', 'e'] : ['a', 'old'], cut.name)
    }
    assert.ok(cuts.length > 4)
  })

  it('while a snapshot is installed, the disk is as before, or all of the snapshot is in force', async () => {
    const sender = await use(join(root, 'sender'))
    await sender.log.write(write({ hardState: { term: 2, vote: 1 }, entries: run(1, 50, 2) }))
    await writeCheckpoint(sender.records, startAt(50, 2), [put('a', 'x'), put('b', 'y')])
    const disk = await use(directory)
    await disk.log.write(write({ hardState: { term: 2, vote: 1 }, entries: run(1, 9, 1) }))
    await writeCheckpoint(disk.records, startAt(5, 1), [put('old', 'x')])
    const cuts = await powerCuts(directory, async () => {
      await disk.install(await transfer(sender, disk, startAt(50, 2)))
    })
    for (const cut of cuts) {
      const { last, records } = found(await next(cut), cut)
      if (records.includes('old')) assert.deepEqual([last, records], [9, ['old']], cut.name)
      else assert.deepEqual([last, records], [50, ['a', 'b']], cut.name)
      if (cut.isAfterwards) assert.equal(last, 50, cut.name)
    }
  })

  it('once a snapshot is complete and not in force yet, all of it is there', async () => {
    const sender = await use(join(root, 'sender'))
    await sender.log.write(write({ hardState: { term: 2, vote: 1 }, entries: run(1, 50, 2) }))
    await writeCheckpoint(sender.records, startAt(50, 2), [put('a', 'x'), put('b', 'y')])
    const disk = await use(directory)
    const cuts = await powerCuts(directory, async () => {
      const source = await sender.records.openSnapshot()
      const staging = await disk.records.openStaging(startAt(50, 2))
      for (let next = staging.next; next !== undefined; next = staging.next)
        await staging.put((await source.chunk(next)).data)
      await source.close()
      await staging.complete()
    })
    for (const cut of cuts.filter(({ isAfterwards }) => isAfterwards)) {
      const store = await LevelRecordStore.open(cut.directory, 2)
      assert.deepEqual(await store.load(() => {}), startAt(50, 2), cut.name)
      await store.close()
    }
  })

  it('while a disk is reinitialised, it is as before, or the empty disk of the next incarnation', async () => {
    await live()
    const cuts = await powerCuts(directory, () => reinitialiseNodeDisk(directory, NEXT))
    const outcomes = new Set<number>()
    for (const cut of cuts) {
      const { nodeId, last } = found(await next(cut), cut)
      outcomes.add(nodeId)
      if (nodeId === IDENTITY.nodeId) assert.ok(last === 9 && !cut.isAfterwards, cut.name)
      else {
        assert.equal(last, 0, cut.name)
        const old = await LevelRecordStore.open(join(cut.directory, QUARANTINE), 1)
        assert.deepEqual(await old.load(() => {}), startAt(5, 1), `in quarantine after ${cut.name}`)
        await old.close()
      }
    }
    assert.deepEqual(outcomes, new Set([IDENTITY.nodeId, NEXT.nodeId]))
  })

  it('while a disk is restored, it is as before, or completely restored', async () => {
    await live()
    const sender = await use(join(root, 'sender'))
    await sender.log.write(write({ hardState: { term: 4, vote: 1 }, entries: run(1, 20, 4) }))
    await writeCheckpoint(sender.records, startAt(20, 4), [put('new', 'x')])
    const checkpoint = await sender.records.openSnapshot()
    const identity = { ...IDENTITY, disk: 77 }
    const hardState = { term: 5, vote: 1 }
    const content = { identity, hardState, start: startAt(20, 4), checkpoint, entries: run(21, 30, 5) }
    const cuts = await powerCuts(directory, () => restoreNodeDisk(directory, content))
    await checkpoint.close()
    for (const cut of cuts) {
      const was = found(await next(cut), cut)
      if (was.disk !== 77) assert.ok(was.last === 9 && !cut.isAfterwards, cut.name)
      else assert.deepEqual([was.term, was.last, was.records], [5, 30, ['new']], cut.name)
    }
  })

  it('while a disk is made from a backup, it is empty or complete', async () => {
    const records = [put('m', 'x')]
    const cuts = await powerCuts(directory, () => seedNodeDisk(directory, IDENTITY, startAt(12, 4), records))
    for (const cut of cuts) {
      const { start, term, records: keys } = found(await next(cut), cut)
      if (start === 0) assert.ok(!cut.isAfterwards, cut.name)
      else assert.deepEqual([start, term, keys], [12, 4, ['m']], cut.name)
    }
  })

  async function use(at: string): Promise<LevelNodeDisk> {
    const disk = await openNodeDisk(at, IDENTITY)
    open.push(disk)
    await disk.load(() => {})
    return disk
  }

  /** The disk of a stopped node that has acknowledged something. */
  async function live(): Promise<void> {
    const disk = await openNodeDisk(directory, IDENTITY)
    await disk.load(() => {})
    await disk.log.write(write({ hardState: { term: 1, vote: 3 }, entries: run(1, 9, 1) }))
    await writeCheckpoint(disk.records, startAt(5, 1), [put('old', 'x')])
    await disk.log.compact(startAt(5, 1))
    await disk.close()
  }
})

/** What the next process finds. */
async function next(cut: Cut): Promise<Found | 'damaged'> {
  let disk: LevelNodeDisk | undefined
  try {
    disk = await openNodeDisk(cut.directory, IDENTITY)
    const records: string[] = []
    const { hardState, start, entries } = await disk.load((some) =>
      records.push(...some.map(({ key }) => key)),
    )
    const begin = start?.index ?? 0
    return { ...disk.identity, term: hardState.term, start: begin, last: begin + entries.length, records }
  } catch (error) {
    if (error instanceof DamagedLogError || error instanceof DamagedRecordsError) return 'damaged'
    throw new Error(cut.name, { cause: error })
  } finally {
    await disk?.close()
  }
}

function found(was: Found | 'damaged', cut?: Cut): Found {
  assert.ok(was !== 'damaged', cut?.name)
  return was
}
