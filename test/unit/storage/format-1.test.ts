import assert from 'node:assert/strict'
import { cp, mkdtemp, readdir, readFile, rm, stat } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, it } from 'node:test'
import { Level } from 'level'
import type { Entry } from '../../../raft/index.js'
import { restoreDisk } from '../../../src/cluster/recovery/from-peers/restore-disk.js'
import { DamagedLogError } from '../../../src/replica/ports/disk-errors.js'
import type { RecoveredLog } from '../../../src/replica/ports/log-store.js'
import { encodeBase, encodeEntry, encodeHardState } from '../../../src/storage/log/format.js'
import { openLog, RecoverableLog } from '../../../src/storage/log/index.js'
import { openNodeDisk, RecoverableDisk } from '../../../src/storage/node-disk/index.js'
import { flipByteOfFile } from '../../support/harness/damage.js'
import { needsLinux } from '../../support/needs.js'
import { entry, plain, run, startAt } from '../../support/suites/log-store-suite.js'
import { powerCuts } from '../../support/suites/power-cuts.js'
import { appendToOldLog, hasOldCounter, IDENTITY } from './old-log.js'

describe('a log of format 1', () => {
  let root: string
  let directory: string

  beforeEach(async () => {
    root = await mkdtemp(join(tmpdir(), 'format-1-'))
    directory = join(root, 'data')
  })

  afterEach(() => rm(root, { recursive: true }))

  const fill = (entries: readonly Entry[]) => appendToOldLog(directory, entries)

  async function load(at = directory): Promise<RecoveredLog> {
    const { log } = await openLog(at, IDENTITY)
    return plain(await log.load().finally(() => log.close()))
  }

  async function filesOf(kind: RegExp): Promise<string[]> {
    const names = await readdir(join(directory, 'db'))
    return names.filter((name) => kind.test(name)).map((name) => join(directory, 'db', name))
  }

  /** Changes the database without the store, as a bug or a bad disk might. */
  async function tamper(change: (database: Level<string, Buffer>) => Promise<void>): Promise<void> {
    const database = new Level<string, Buffer>(join(directory, 'db'), { valueEncoding: 'buffer' })
    await change(database)
    await database.close()
  }

  it('is converted whole after a power cut at any step, also if the earlier version has run again', {
    skip: needsLinux('/proc'),
  }, async () => {
    await fill(run(1, 5, 1))
    // The entries up to the start are left by an interrupted compaction.
    const start = startAt(2, 1)
    await tamper((database) => database.put('log-start', encodeBase({ generation: 1, start })))
    const cuts = await powerCuts(directory, async () => void (await load()))
    for (const cut of cuts) {
      const later = (await hasOldCounter(cut.directory)) ? run(6, 6, 1) : []
      assert.ok(later.length === 0 || !cut.isAfterwards, cut.name)
      await appendToOldLog(cut.directory, later, 1)
      const entries = [...run(3, 5, 1), ...later]
      assert.deepEqual(
        await load(cut.directory),
        { hardState: { term: 1, vote: 1 }, start, entries },
        cut.name,
      )
    }
    assert.ok(cuts.length > 10)
    // LevelDB may keep a later write and lose an earlier one, so the marker must be durable before the old log is deleted.
    assert.match(cuts.find(({ name }) => name.includes('write to db'))!.name, /synced write/)
  })

  it('is of another cluster to release 0.1.0 once it is converted, and not damaged', async () => {
    await fill(run(1, 1, 1))
    await load()
    assert.equal((await readFile(join(directory, 'write-counter')))[0], 1)
    await tamper(async (database) => {
      const value = await database.get('identity')
      assert.equal(value[0], 1)
      assert.match(JSON.parse(value.toString('utf8', 5)).clusterId, /^blue .*later version/)
    })
  })

  it('is converted into several segments if it is long, and its space is freed', async () => {
    const entries = [1, 2, 3, 4].map((index) => entry(index, index, 'x'.repeat(3 << 20)))
    await fill(entries)
    assert.deepEqual((await load()).entries, entries)
    assert.equal((await filesOf(/segment$/)).length, 3)
    for (const path of await filesOf(/(ldb|log)$/)) assert.ok((await stat(path)).size < 10_000, path)
  })

  for (const name of ['db', 'write-counter'])
    it(`does not come back with a copy of '${name}' from before the conversion`, async () => {
      await fill(run(1, 5, 1))
      await cp(join(directory, name), join(root, name), { recursive: true })
      const { log } = await openLog(directory, IDENTITY)
      await log.compact(startAt(4, 1))
      await log.close()
      await rm(join(directory, name), { recursive: true })
      await cp(join(root, name), join(directory, name), { recursive: true })
      if (name === 'write-counter') return assert.deepEqual((await load()).entries, run(5, 5, 1))
      await assert.rejects(load(), /later writes are lost/)
      assert.equal((await RecoverableLog.read(directory)).end, undefined)
    })

  it('is restored from a converted peer if a byte has changed', async () => {
    const entries = Array.from({ length: 9 }, (_, k) => entry(k + 1, 1, 'x'.repeat(2_000)))
    await tamper((database) => database.put('log-start', encodeBase({ generation: 1, start: startAt(0, 0) })))
    await fill(entries)
    await cp(directory, join(root, 'peer'), { recursive: true })
    await flipByteOfFile((await filesOf(/\.log$/))[0]!)
    await assert.rejects(load(), DamagedLogError)
    const peer = await openNodeDisk(join(root, 'peer'), IDENTITY)
    await peer.load(() => {})
    const recoverable = await RecoverableDisk.open(directory)
    await restoreDisk({ data: directory, clusterId: 'blue', id: 1 }, recoverable, [peer])
    await Promise.all([recoverable.close(), peer.close()])
    assert.deepEqual((await load()).entries, entries)
  })

  describe('that is damaged', () => {
    const damage: [string, RegExp, (database: Level<string, Buffer>) => Promise<void>][] = [
      [
        'an entry is missing from the middle',
        /log\/0000000000000003/,
        (db) => db.del('log/0000000000000003'),
      ],
      ['the first entry is missing', /log\/0000000000000001/, (db) => db.del('log/0000000000000001')],
      ['an unknown key is among the entries', /log\/zebra/, (db) => db.put('log/zebra', Buffer.alloc(30))],
      ['an unknown key is next to them', /hard-statf/, (db) => db.put('hard-statf', Buffer.alloc(30))],
      ['the hard state is missing', /hard-state/, (db) => db.del('hard-state')],
      ['the identity is missing', /identity/, (db) => db.del('identity')],
      [
        'the hard state is behind the log',
        /entries of term 1/,
        (db) =>
          db.put(
            'hard-state',
            encodeHardState({ term: 0, vote: 0 }, { lastIndex: 5, lastTerm: 1, writes: 6 }),
          ),
      ],
      [
        'terms decrease',
        /term 0 follows term 1/,
        (db) => db.put('log/0000000000000003', encodeEntry(entry(3, 0, ''), 1)),
      ],
      [
        'a truncation is lost',
        /after an entry of term 2, but now follows one of term 1/,
        (db) => db.put('log/0000000000000003', encodeEntry(entry(3, 2, ''), 2)),
      ],
      ['an entry is truncated', /it has 3 bytes/, (db) => db.put('log/0000000000000002', Buffer.alloc(3))],
      [
        'the last entry is missing',
        /should end with entry 5 of term 1, but it ends with entry 4/,
        (db) => db.del('log/0000000000000005'),
      ],
      ['an entry is stored under the key of another', /checksum does not match/, (db) => move(db, 4, 2)],
    ]
    for (const [what, message, change] of damage) {
      it(`is reported as damaged when ${what}`, async () => {
        await fill(run(1, 5, 1))
        await tamper(change)
        await assert.rejects(load(), (error) => {
          assert.ok(error instanceof DamagedLogError)
          assert.match(error.message, message)
          assert.match(error.message, /must not vote/)
          return true
        })
        assert.ok(await hasOldCounter(directory), 'it is not converted')
      })
    }
  })
})

async function move(database: Level<string, Buffer>, from: number, to: number): Promise<void> {
  const value = await database.get(`log/${String(from).padStart(16, '0')}`)
  await database.put(`log/${String(to).padStart(16, '0')}`, value!)
}
