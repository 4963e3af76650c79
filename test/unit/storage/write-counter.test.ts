import assert from 'node:assert/strict'
import { cp, mkdtemp, readFile, rm, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, it } from 'node:test'
import type { Write } from '../../../raft/index.js'
import { DamagedLogError } from '../../../src/replica/ports/disk-errors.js'
import type { LogStore, RecoveredLog } from '../../../src/replica/ports/log-store.js'
import { openLog, WriteCounter } from '../../../src/storage/log/index.js'
import { eventually } from '../../support/harness/eventually.js'
import { run, write } from '../../support/suites/log-store-suite.js'

const IDENTITY = { clusterId: 'blue', nodeId: 1 }

/** Fault 26: the number of acknowledged writes is also kept outside the log. */
describe('a log and its write counter', () => {
  let directory: string

  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'log-store-'))
    await append({ hardState: { term: 9, vote: 1 }, entries: run(1, 3, 1) })
  })

  afterEach(() => rm(directory, { recursive: true }))

  async function onLog<T>(act: (log: LogStore, found: RecoveredLog) => Promise<T>): Promise<T> {
    const { log } = await openLog(directory, IDENTITY)
    try {
      return await act(log, await log.load())
    } finally {
      await log.close()
    }
  }

  function append(parts: Partial<Write>): Promise<void> {
    return onLog((log) => log.write(write(parts)))
  }

  const load = () => onLog(async (_, found) => found)

  const cases: [string, RegExp, () => Promise<unknown>][] = [
    ['the database is missing', /'db' is missing/, () => rm(join(directory, 'db'), { recursive: true })],
    [
      'the write counter is missing',
      /'write-counter' is missing/,
      () => rm(join(directory, 'write-counter')),
    ],
    [
      'the write counter is zeroed',
      /neither slot/,
      () => writeFile(join(directory, 'write-counter'), Buffer.alloc(8192)),
    ],
    ['the write counter is empty', /neither slot/, () => truncate(join(directory, 'write-counter'), 0)],
  ]
  for (const [what, message, damage] of cases) {
    it(`are reported as damaged when ${what}`, async () => {
      await damage()
      await assert.rejects(load(), (error) => {
        assert.ok(error instanceof DamagedLogError)
        assert.match(error.message, message)
        assert.match(error.message, /must not vote/)
        return true
      })
    })
  }

  it('are reported as damaged when the log is an earlier copy', async () => {
    await cp(join(directory, 'db'), join(directory, 'earlier'), { recursive: true })
    await append({ hardState: { term: 10, vote: 2 } })
    await rm(join(directory, 'db'), { recursive: true })
    await cp(join(directory, 'earlier'), join(directory, 'db'), { recursive: true })
    await assert.rejects(load(), /acknowledged write 3, and the newest one found is write 2/)
  })

  it('count a write for the next process without waiting for a sync', async (t) => {
    const counter = (await WriteCounter.open(directory))!
    t.mock.method(counter, 'sync', async () => {})
    counter.note(3)
    await eventually('the write is counted', 20_000, async () => {
      const found = (await WriteCounter.open(directory))!
      await found.close()
      return found.acknowledged === 3 || undefined
    }).finally(() => counter.close())
    await assert.rejects(load(), /acknowledged write 3/)
  })

  it('are loaded when a power cut lost or tore the last note', async () => {
    const path = join(directory, 'write-counter')
    const noted = await readFile(path)
    await append({ entries: run(4, 4, 1) })
    const last = await readFile(path)
    const slot = last.subarray(0, 4096).equals(noted.subarray(0, 4096)) ? 4096 : 0
    for (let torn = 0; torn <= 11; torn++) {
      const bytes = Buffer.from(last).fill(0xa5, 8192 + torn)
      bytes.set(noted.subarray(slot + torn, slot + 4096), slot + torn)
      await writeFile(path, bytes)
      assert.equal((await load()).entries.length, 4, `torn after ${torn} bytes`)
    }
  })
})
