import assert from 'node:assert/strict'
import { cp, mkdir, mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { afterEach, beforeEach, describe, it } from 'node:test'
import { Level } from 'level'
import { DamagedLogError } from '../../../src/replica/ports/disk-errors.js'
import { HARD_STATE_KEY, MARKER_KEY } from '../../../src/storage/log/format.js'
import {
  openLog,
  RecoverableLog,
  type SegmentLogStore,
  WriteCounter,
} from '../../../src/storage/log/index.js'
import { effort } from '../../support/full-run.js'
import { flipByteOf, recordsOfLog, segmentsIn, zeroTailOfLog } from '../../support/harness/damage.js'
import { entry, plain, run, startAt, write } from '../../support/suites/log-store-suite.js'

const IDENTITY = { clusterId: 'blue', nodeId: 1 }
const BLOCK = 4096

/** Faults 24 to 26. */
describe('a log in segments', () => {
  let root: string
  let directory: string
  /** The write counter after entry 3. */
  let counter: Buffer

  beforeEach(async () => {
    root = await mkdtemp(join(tmpdir(), 'segments-'))
    directory = join(root, 'data')
    await append(1, 3)
    counter = await readFile(join(directory, 'write-counter'))
  })

  afterEach(() => rm(root, { recursive: true }))

  async function onLog<T>(act: (log: SegmentLogStore) => Promise<T>, at = directory): Promise<T> {
    const { log } = await openLog(at, IDENTITY)
    return await act(log).finally(() => log.close())
  }

  /** Begins a segment, and writes each entry by itself. */
  function append(from: number, to: number, at = directory): Promise<void> {
    return onLog(async (log) => {
      for (const one of run(from, to, 1))
        await log.write(write({ hardState: { term: 1, vote: 1 }, entries: [one] }))
    }, at)
  }

  const load = async (at = directory) => plain(await onLog((log) => log.load(), at))
  const rollBackCounter = (at = directory) => writeFile(join(at, 'write-counter'), counter)

  it('begins each write in a block of its own, in a file that does not grow', async () => {
    const records = (await recordsOfLog(directory)).slice(-3)
    assert.deepEqual(
      records.map(({ at }) => at),
      [0, BLOCK, 2 * BLOCK],
    )
    assert.equal(records[0]!.bytes.length, 32 * BLOCK)
  })

  it('ignores replaced entries after its start, although they follow another entry than the start', async () => {
    await append(4, 6)
    const entries = run(3, 5, 2)
    await onLog(async (log) => {
      await log.write(write({ hardState: { term: 2, vote: 2 }, truncateFrom: 3, entries }))
      await log.compact({ index: 4, term: 2, config: { voters: [1], outgoing: [], learners: [] } })
    })
    assert.deepEqual((await load()).entries, entries.slice(2))
  })

  it('drops a last write of which any blocks are missing, unless it was acknowledged', async () => {
    const before = await load()
    const entries = [entry(3, 2, 'x'.repeat(2.5 * BLOCK))]
    await onLog((log) => log.write(write({ hardState: { term: 2, vote: 2 }, truncateFrom: 3, entries })))
    for (let lost = 1; lost < 8; lost++) {
      const copy = join(root, String(lost))
      await cp(directory, copy, { recursive: true })
      const { path, bytes } = (await recordsOfLog(copy)).at(-1)!
      for (const k of [0, 1, 2].filter((block) => lost & (1 << block)))
        bytes.fill(0, k * BLOCK, (k + 1) * BLOCK)
      await writeFile(path, bytes)
      await assert.rejects(load(copy), /later writes are lost/)
      await rollBackCounter(copy)
      const { log, torn } = await openLog(copy, IDENTITY)
      await log.close()
      assert.deepEqual(torn, lost === 7 ? undefined : { write: 5, file: basename(path) })
      await append(4, 4, copy)
      assert.deepEqual(await load(copy), { ...before, entries: run(1, 4, 1) })
    }
  })

  it('notices a flipped bit in its last write without the write counter, and knows what peers must restore', async () => {
    await append(4, 4)
    await rollBackCounter()
    await flipByteOf('payload 4', directory)
    await assert.rejects(load(), /is altered after write 4/)
    assert.deepEqual((await RecoverableLog.read(directory)).end?.last, { index: 4, term: 1 })
    const { path, bytes } = (await recordsOfLog(directory)).at(-1)!
    await writeFile(path, bytes.fill(0xa5, BLOCK, 2 * BLOCK))
    assert.equal((await RecoverableLog.read(directory)).end, undefined)
  })

  it('gives peers its intact entries, and none from a segment of another log', async () => {
    const other = join(root, 'other')
    await append(1, 3, other)
    await append(4, 6, other)
    for (const { path } of await segmentsIn(other)) await cp(path, join(directory, 'db', basename(path)))
    const log = await RecoverableLog.read(directory)
    assert.deepEqual(log.end?.last, { index: 3, term: 1 })
    assert.deepEqual(
      [3, 6].map((index) => log.upTo({ index, term: 1 }).length),
      [3, 0],
    )
  })

  it('has no certain end without the marker that says which segments are its own', async () => {
    const location = join(directory, 'db')
    const database = new Level(location)
    await database.batch([MARKER_KEY, HARD_STATE_KEY].map((key) => ({ type: 'del', key })))
    await database.compactRange('a', 'z')
    await database.close()
    assert.equal((await RecoverableLog.read(directory)).end, undefined)
  })

  it('counts a write with a sector of zeros before it acknowledges it', async () => {
    await onLog(async (log) => {
      await log.write(write({ entries: [{ index: 4, term: 1, payload: Buffer.alloc(1024) }] }))
      const found = (await WriteCounter.open(directory))!
      await found.close()
      assert.equal(found.synced, 5)
    })
  })

  it('writes its last segment again at its start, because a failed sync may have left it only in the page cache', async () => {
    // The segment is so full that packing would not pay.
    await onLog((log) => log.write(write({ entries: [entry(4, 1, 'x'.repeat(30 * BLOCK))] })))
    const { path } = (await recordsOfLog(directory)).at(-1)!
    const before = await stat(path)
    await load()
    assert.notEqual((await stat(path)).ino, before.ino)
  })

  it('counts all writes that it finds at its start, because the node acts on them', async () => {
    await append(4, 4)
    await rollBackCounter()
    await load()
    await zeroTailOfLog(directory, 1)
    await assert.rejects(load(), /later writes are lost/)
  })

  it('notices any altered byte of an earlier write without the write counter', async () => {
    await append(4, 5)
    await rollBackCounter()
    const { path, bytes } = (await recordsOfLog(directory)).at(-2)!
    for (let at = 0; at < bytes.indexOf('payload 4') + 10; at += effort(3, 1)) {
      bytes[at]! ^= 1 << (at % 8)
      await writeFile(path, bytes)
      await assert.rejects(load(), /write 5 is missing or altered/, `byte ${at}`)
      bytes[at]! ^= 1 << (at % 8)
    }
  })

  it('does not take two damaged writes at its end for a torn one', async () => {
    await append(4, 5)
    await rollBackCounter()
    for (const text of ['payload 4', 'payload 5']) await flipByteOf(text, directory)
    await assert.rejects(load(), DamagedLogError)
    assert.equal((await RecoverableLog.read(directory)).end, undefined)
  })

  it('is damaged if a segment is missing, or has changed places with another', async () => {
    await append(4, 5)
    await append(6, 6)
    const segments = await segmentsIn(directory)
    for (const [k, one] of segments.entries()) {
      const other = segments.at(k - 1)!
      await rm(one.path)
      await assert.rejects(load(), DamagedLogError)
      await Promise.all([writeFile(one.path, other.bytes), writeFile(other.path, one.bytes)])
      await assert.rejects(load(), DamagedLogError)
      for (const { path, bytes } of [one, other]) await writeFile(path, bytes)
    }
    assert.deepEqual((await load()).entries, run(1, 6, 1))
  })

  it('takes no records of another log, neither from a file nor from the payload of a torn write', async () => {
    await append(1, 9, join(root, 'other'))
    const { path, bytes } = (await segmentsIn(join(root, 'other'))).at(-1)!
    await onLog((log) => log.write(write({ entries: [{ index: 4, term: 1, payload: bytes }] })))
    const own = (await segmentsIn(directory)).findLast((each) => each.bytes.includes('payload 9'))!
    await writeFile(own.path, own.bytes.fill(0, 0, 512))
    await rollBackCounter()
    assert.deepEqual((await load()).entries, run(1, 3, 1))
    await cp(path, join(directory, 'db', basename(path)))
    await assert.rejects(load(), /belongs to another log/)
  })

  it('is damaged if a stale record follows its end, where a later one may have been', async () => {
    const { path, bytes } = (await recordsOfLog(directory)).at(-1)!
    await writeFile(path, bytes.copyWithin(3 * BLOCK, 0, BLOCK))
    await assert.rejects(load(), /is altered after write 4/)
  })

  it('removes compacted segments, and again if a power cut brings one back', async () => {
    await append(4, 5)
    await append(6, 7)
    const { path, bytes } = (await segmentsIn(directory))[1]!
    await onLog((log) => log.compact(startAt(6, 1)))
    assert.equal((await segmentsIn(directory)).length, 2)
    await writeFile(path, bytes)
    assert.deepEqual((await load()).entries, run(7, 7, 1))
    await assert.rejects(readFile(path), { code: 'ENOENT' })
  })

  it('keeps compacted segments at its start until it has made the compaction durable', async () => {
    const { path, bytes } = (await segmentsIn(directory))[1]!
    await onLog((log) => log.compact(startAt(3, 1)))
    await writeFile(path, bytes)
    await mkdir(join(directory, 'db', 'segment.unfinished'))
    await assert.rejects(load())
    assert.deepEqual(await readFile(path), bytes)
  })

  it('packs full segments, and gives peers the entries of all segments that were not truncated', async () => {
    await append(4, 300)
    const { bytes } = (await segmentsIn(directory))[2]!
    assert.ok(bytes.subarray(0, BLOCK).includes('payload 30 '))
    await onLog(async (log) => {
      await log.write(
        write({ hardState: { term: 2, vote: 1 }, truncateFrom: 200, entries: run(200, 201, 2) }),
      )
      assert.equal((await log.upTo({ index: 201, term: 2 })).length, 201)
      for (const index of [201, 202]) assert.deepEqual(await log.upTo({ index, term: 1 }), [])
    })
  })
})
