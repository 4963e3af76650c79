import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmod, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, it } from 'node:test'
import { Level } from 'level'
import type { Entry } from '../../../raft/index.js'
import { DamagedLogError, FailedDiskError } from '../../../src/replica/ports/disk-errors.js'
import type { LogStore, RecoveredLog } from '../../../src/replica/ports/log-store.js'
import {
  ForeignDataError,
  LockedDirectoryError,
  UnusableDirectoryError,
} from '../../../src/storage/files/errors.js'
import { type Identity, openLog } from '../../../src/storage/log/index.js'
import { MemoryDisk } from '../../../src/testing/simulated/memory-disk.js'
import { needsLinux } from '../../support/needs.js'
import { logStoreSuite, plain, run, write } from '../../support/suites/log-store-suite.js'

const IDENTITY = { clusterId: 'blue', nodeId: 1 }

async function openStore(directory: string, identity: Identity): Promise<LogStore> {
  return (await openLog(directory, identity)).log
}

logStoreSuite('MemoryDisk', async () => {
  const disk = new MemoryDisk({ sync: setImmediate, random: () => 0 })
  return { open: async () => disk.open().log, dispose: async () => {} }
})

logStoreSuite('SegmentLogStore', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'log-store-'))
  return {
    open: () => openStore(directory, IDENTITY),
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
    return plain(await disk.open().log.load())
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

describe('a data directory', () => {
  let root: string
  let directory: string

  beforeEach(async () => {
    root = await mkdtemp(join(tmpdir(), 'log-store-'))
    directory = root
  })

  afterEach(() => rm(root, { recursive: true }))

  /** One write for each entry, so that each is a record of its own. */
  async function fill(entries: readonly Entry[]): Promise<void> {
    const store = await openStore(directory, IDENTITY)
    await store.load()
    await store.write(write({ hardState: { term: 9, vote: 1 } }))
    for (const one of entries) await store.write(write({ entries: [one] }))
    await store.close()
  }

  async function load(): Promise<RecoveredLog> {
    const store = await openStore(directory, IDENTITY)
    try {
      return plain(await store.load())
    } finally {
      await store.close()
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
      await assert.rejects(openStore(directory, { clusterId: 'blue', nodeId: 2 }), (error) => {
        assert.ok(error instanceof ForeignDataError)
        assert.match(error.message, /belongs to node 1, and this is node 2: correct the configuration/)
        return true
      })
    })

    it('is refused to another cluster', async () => {
      await fill([])
      await assert.rejects(openStore(directory, { clusterId: 'green', nodeId: 1 }), (error) => {
        assert.ok(error instanceof ForeignDataError)
        assert.match(error.message, /belongs to cluster 'blue', and this is cluster 'green'/)
        return true
      })
    })

    it('can still be opened by its owner after another node was refused', async () => {
      await fill(run(1, 2, 1))
      await assert.rejects(openStore(directory, { clusterId: 'green', nodeId: 1 }), ForeignDataError)
      assert.deepEqual((await load()).entries, run(1, 2, 1))
    })

    it('is refused while another process has it open', async () => {
      await fill([])
      const script = `
        import { openLog } from ${JSON.stringify(new URL('../../../src/storage/log/index.js', import.meta.url).href)}
        await openLog(${JSON.stringify(directory)}, ${JSON.stringify(IDENTITY)})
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

  describe('on a disk that fails', () => {
    it('stops when there is no room for the next segment, and keeps what it has acknowledged', {
      skip: needsLinux('prlimit'),
    }, async () => {
      const store = await openStore(directory, IDENTITY)
      let last = 0
      fileSizeLimit('200000')
      try {
        await assert.rejects(async () => {
          for (; last < 100; last++) await store.write(write({ entries: run(last + 1, last + 1, 0) }))
        }, FailedDiskError)
        await store.close()
      } finally {
        fileSizeLimit('unlimited')
      }
      assert.ok(last >= 16)
      assert.deepEqual((await load()).entries.slice(0, last), run(1, last, 0))
    })

    it('rejects the write that failed, and every later one', { skip: needsLinux('prlimit') }, async () => {
      const store = await openStore(directory, IDENTITY)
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

/** Sets the soft limit of this process: so a real write fails as on a full disk. */
function fileSizeLimit(bytes: string): void {
  execFileSync('prlimit', ['--pid', String(process.pid), `--fsize=${bytes}:unlimited`])
}
