import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmod, cp, mkdtemp, readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, it } from 'node:test'
import { Level } from 'level'
import type { Entry } from '../../raft/index.js'
import { DamagedLogError, FailedDiskError } from '../../src/replica/ports/disk-errors.js'
import type { LogStore, RecoveredLog } from '../../src/replica/ports/log-store.js'
import {
  ForeignDataError,
  LockedDirectoryError,
  UnusableDirectoryError,
} from '../../src/storage/leveldb/errors.js'
import { encodeEntry, encodeHardState } from '../../src/storage/log/format.js'
import { type Identity, openLevelLog } from '../../src/storage/log/index.js'
import { MemoryDisk } from '../../src/testing/simulated/memory-disk.js'
import { effort, soakTest } from '../soak.js'
import { entry, logStoreSuite, plain, run, startAt, write } from '../suites/log-store-suite.js'

const IDENTITY = { clusterId: 'blue', nodeId: 1 }

async function openLog(directory: string, identity: Identity): Promise<LogStore> {
  return (await openLevelLog(directory, identity)).log
}

logStoreSuite('MemoryDisk', async () => {
  const disk = new MemoryDisk({ sync: setImmediate, random: () => 0 })
  return { open: async () => disk.open().log, dispose: async () => {} }
})

logStoreSuite('LevelDB', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'log-store-'))
  return {
    open: () => openLog(directory, IDENTITY),
    dispose: () => rm(directory, { recursive: true }),
  }
})

describe('a memory disk whose process crashes', () => {
  const first = write({ hardState: { term: 1, vote: 1 }, entries: run(1, 2, 1) })
  const second = write({ hardState: { term: 2, vote: 2 }, truncateFrom: 2, entries: run(2, 3, 2) })

  async function crashedInSecondWrite(random: () => number): Promise<RecoveredLog> {
    const syncs: (() => void)[] = []
    const disk = new MemoryDisk({ sync: (done) => syncs.push(done), random })
    const store = disk.open().log
    await store.load()
    const firstWritten = store.write(first)
    syncs.shift()?.()
    await firstWritten
    const settled: string[] = []
    store.write(second).finally(() => settled.push('second'))
    disk.crash()
    syncs.shift()?.()
    await new Promise(setImmediate)
    assert.deepEqual(settled, [], 'a dead process is not notified')
    return disk.open().log.load()
  }

  it('keeps acknowledged writes, and may lose all of the write in progress', async () => {
    assert.deepEqual(await crashedInSecondWrite(() => 0.9), {
      hardState: { term: 1, vote: 1 },
      start: undefined,
      entries: run(1, 2, 1),
    })
  })

  it('keeps acknowledged writes, and may keep all of the write in progress', async () => {
    const entries = [...run(1, 1, 1), ...run(2, 3, 2)]
    assert.deepEqual(await crashedInSecondWrite(() => 0.1), {
      hardState: { term: 2, vote: 2 },
      start: undefined,
      entries,
    })
  })
})

describe('a LevelDB data directory', () => {
  let root: string
  let directory: string

  beforeEach(async () => {
    root = await mkdtemp(join(tmpdir(), 'log-store-'))
    directory = root
  })

  afterEach(() => rm(root, { recursive: true }))

  /** One write for each entry, so that each is a record of its own in LevelDB's log. */
  async function fill(entries: readonly Entry[]): Promise<void> {
    const store = await openLog(directory, IDENTITY)
    await store.load()
    await store.write(write({ hardState: { term: 9, vote: 1 } }))
    for (const one of entries) await store.write(write({ entries: [one] }))
    await store.close()
  }

  async function load(): Promise<RecoveredLog> {
    const store = await openLog(directory, IDENTITY)
    try {
      return plain(await store.load())
    } finally {
      await store.close()
    }
  }

  /** Changes the database without the store, as a bug or a bad disk might. */
  async function tamper(change: (database: Level<string, Buffer>) => Promise<void>): Promise<void> {
    const database = new Level<string, Buffer>(join(directory, 'db'), { valueEncoding: 'buffer' })
    await change(database)
    await database.close()
  }

  async function outcomeOf(entries: readonly Entry[]): Promise<'complete' | 'shorter' | 'damaged'> {
    try {
      const recovered = await load()
      assert.deepEqual(recovered.entries, entries.slice(0, recovered.entries.length))
      return recovered.entries.length === entries.length ? 'complete' : 'shorter'
    } catch (error) {
      if (error instanceof DamagedLogError) return 'damaged'
      throw error
    }
  }

  describe('of one node', () => {
    it('is created with its parent directories', async () => {
      directory = join(directory, 'not', 'yet', 'there')
      await fill(run(1, 1, 1))
      assert.deepEqual((await load()).entries, run(1, 1, 1))
    })

    it('is refused to another node of the cluster', async () => {
      await fill([])
      await assert.rejects(openLog(directory, { clusterId: 'blue', nodeId: 2 }), (error) => {
        assert.ok(error instanceof ForeignDataError)
        assert.match(error.message, /belongs to node 1, and this is node 2: correct the configuration/)
        return true
      })
    })

    it('is refused to another cluster', async () => {
      await fill([])
      await assert.rejects(openLog(directory, { clusterId: 'green', nodeId: 1 }), (error) => {
        assert.ok(error instanceof ForeignDataError)
        assert.match(error.message, /belongs to cluster 'blue', and this is cluster 'green'/)
        return true
      })
    })

    it('can still be opened by its owner after another node was refused', async () => {
      await fill(run(1, 2, 1))
      await assert.rejects(openLog(directory, { clusterId: 'green', nodeId: 1 }), ForeignDataError)
      assert.deepEqual((await load()).entries, run(1, 2, 1))
    })

    it('is refused while another process has it open', async () => {
      await fill([])
      const script = `
        import { openLevelLog } from ${JSON.stringify(new URL('../../src/storage/log/index.js', import.meta.url).href)}
        await openLevelLog(${JSON.stringify(directory)}, ${JSON.stringify(IDENTITY)})
        process.stdout.write('open')
        setInterval(() => {}, 1000)`
      const other = spawn(process.execPath, ['--input-type=module', '-e', script], {
        stdio: ['ignore', 'pipe', 'inherit'],
      })
      try {
        await once(other.stdout, 'data')
        await assert.rejects(load(), (error) => {
          assert.ok(error instanceof LockedDirectoryError)
          assert.match(error.message, /in use by another process: stop that process/)
          return true
        })
      } finally {
        other.kill('SIGKILL')
        await once(other, 'exit')
      }
      assert.deepEqual((await load()).entries, [], 'the lock died with its process')
    })

    it('is refused if its path is that of a file', async () => {
      directory = join(directory, 'file')
      await writeFile(directory, '')
      await assert.rejects(load(), UnusableDirectoryError)
    })

    it('is refused if the process may not read it', async () => {
      await fill([])
      await chmod(directory, 0o000)
      const root = process.geteuid?.() === 0
      if (root) process.seteuid?.('nobody')
      try {
        await assert.rejects(load(), UnusableDirectoryError)
      } finally {
        if (root) process.seteuid?.(0)
        await chmod(directory, 0o700)
      }
    })

    it('is created although an earlier first start was interrupted', async () => {
      const unfinished = new Level(join(directory, 'db.unfinished'))
      await unfinished.open()
      await unfinished.close()
      assert.deepEqual((await load()).entries, [])
    })

    it('is reported as damaged, and not taken for a new one, when CURRENT is missing', async () => {
      await fill(run(1, 3, 1))
      await rm(join(directory, 'db', 'CURRENT'))
      await assert.rejects(load(), DamagedLogError)
    })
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
      })
    }

    soakTest('is reported as damaged for every single altered byte of every value', async () => {
      await fill([entry(1, 1, 'one'), entry(2, 2, '')])
      for (const key of ['identity', 'hard-state', 'log/0000000000000001', 'log/0000000000000002']) {
        await tamper(async (database) => {
          const good = await database.get(key)
          assert.ok(good !== undefined)
          for (let at = 0; at < good.length; at++) {
            const bad = Buffer.from(good)
            bad[at]! ^= 1 << (at % 8)
            await database.put(key, bad)
            await database.close()
            await assert.rejects(load(), DamagedLogError, `${key}, byte ${at}`)
            await database.open()
          }
          await database.put(key, good)
        })
      }
      assert.equal((await load()).entries.length, 2)
    })

    it('is reported as damaged when the disk lost a truncation, although no index is missing', async () => {
      await fill(run(1, 5, 1))
      const forgotten = new Map<string, Buffer>()
      await tamper(async (database) => {
        for (const key of ['log/0000000000000004', 'log/0000000000000005'])
          forgotten.set(key, (await database.get(key))!)
      })
      const store = await openLog(directory, IDENTITY)
      await store.load()
      await store.write(write({ truncateFrom: 4, entries: run(4, 5, 2) }))
      await store.write(write({ entries: run(6, 6, 3) }))
      await store.close()
      await tamper(async (database) => {
        for (const [key, value] of forgotten) await database.put(key, value)
      })
      await assert.rejects(load(), /after an entry of term 2, but now follows one of term 1/)
    })

    it("never loads a different or a shorter log with a flipped byte anywhere in LevelDB's own log", async () => {
      // LevelDB drops the rest of a 32 KiB block: only a log with several of them can lose its middle.
      const entries = Array.from({ length: 60 }, (_, k) => entry(k + 1, 1, 'x'.repeat(2_000)))
      await fill(entries)
      const database = join(directory, 'db')
      const pristine = join(directory, 'pristine')
      await cp(database, pristine, { recursive: true })
      const log = await writeAheadLog(database)
      const bytes = await readFile(log)
      const outcomes = { complete: 0, shorter: 0, damaged: 0 }
      for (let k = 0; k < 40; k++) {
        await rm(database, { recursive: true })
        await cp(pristine, database, { recursive: true })
        const bad = Buffer.from(bytes)
        bad[Math.floor(((k + 0.5) * bytes.length) / 40)]! ^= 0x10
        await writeFile(log, bad)
        outcomes[await outcomeOf(entries)]++
      }
      assert.ok(outcomes.damaged > 0, JSON.stringify(outcomes))
      assert.equal(outcomes.shorter, 0)
    })
  })

  it('ignores entries that an interrupted compaction left, and deletes them in the next one', async () => {
    await fill(run(1, 5, 1))
    const left = new Map<string, Buffer>()
    await tamper(async (database) => {
      for (const key of ['log/0000000000000001', 'log/0000000000000003'])
        left.set(key, (await database.get(key))!)
    })
    const store = await openLog(directory, IDENTITY)
    await store.load()
    await store.compact(startAt(3, 1))
    await store.close()
    await tamper(async (database) => {
      for (const [key, value] of left) await database.put(key, value)
    })
    assert.deepEqual(await load(), {
      hardState: { term: 9, vote: 1 },
      start: startAt(3, 1),
      entries: run(4, 5, 1),
    })
    const next = await openLog(directory, IDENTITY)
    await next.load()
    await next.compact(startAt(4, 1))
    await next.close()
    await tamper(async (database) => {
      assert.deepEqual(await database.keys({ gt: 'log/' }).all(), ['log/0000000000000005'])
    })
  })

  it('has all of a write or nothing of it, wherever a power cut tears it', async () => {
    const before = run(1, 5, 1)
    await fill(before)
    const database = join(directory, 'db')
    const pristine = join(directory, 'pristine')
    const writeCounter = await readFile(join(directory, 'write-counter'))
    const store = await openLog(directory, IDENTITY)
    await store.load()
    await store.write(write({}))
    const log = await writeAheadLog(database)
    const start = (await readFile(log)).length
    await store.write(write({ hardState: { term: 10, vote: 3 }, truncateFrom: 4, entries: run(4, 4, 10) }))
    await store.close()
    await cp(database, pristine, { recursive: true })
    const end = (await readFile(log)).length
    const step = effort(11, 1)
    for (let cut = start; cut <= end; cut += cut + step < end ? step : 1) {
      await rm(database, { recursive: true })
      await cp(pristine, database, { recursive: true })
      await truncate(log, cut)
      // The write that was torn was not acknowledged yet.
      await writeFile(join(directory, 'write-counter'), writeCounter)
      const after = {
        hardState: { term: 10, vote: 3 },
        start: undefined,
        entries: [...run(1, 3, 1), ...run(4, 4, 10)],
      }
      assert.deepEqual(
        await load(),
        cut < end ? { hardState: { term: 9, vote: 1 }, start: undefined, entries: before } : after,
        `cut at ${cut}`,
      )
    }
  })

  describe('on a disk that fails', () => {
    it('rejects the write that failed, and every later one', async () => {
      const store = await openLog(directory, IDENTITY)
      await store.load()
      await store.write(write({ hardState: { term: 1, vote: 1 }, entries: run(1, 1, 1) }))
      const large = { index: 2, term: 1, payload: new Uint8Array(300_000) }
      fileSizeLimit('100000')
      try {
        await assert.rejects(store.write(write({ entries: [large] })), (error) => {
          assert.ok(error instanceof FailedDiskError)
          assert.match(error.message, /may or may not be there: check the disk/)
          return true
        })
      } finally {
        fileSizeLimit('unlimited')
      }
      await assert.rejects(
        store.write(write({ entries: run(2, 2, 1) })),
        FailedDiskError,
        'although there is room again',
      )
      await store.close()
      assert.deepEqual((await load()).entries[0], run(1, 1, 1)[0], 'what was acknowledged is there')
    })
  })
})

async function move(database: Level<string, Buffer>, from: number, to: number): Promise<void> {
  const value = await database.get(`log/${String(from).padStart(16, '0')}`)
  await database.put(`log/${String(to).padStart(16, '0')}`, value!)
}

async function writeAheadLog(database: string): Promise<string> {
  const logs = (await readdir(database)).filter((name) => name.endsWith('.log'))
  assert.equal(logs.length, 1)
  return join(database, logs[0]!)
}

/** Sets the soft limit of this process: so a real write fails as on a full disk. */
function fileSizeLimit(bytes: string): void {
  execFileSync('prlimit', ['--pid', String(process.pid), `--fsize=${bytes}:unlimited`])
}
