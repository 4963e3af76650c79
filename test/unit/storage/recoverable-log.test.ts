import assert from 'node:assert/strict'
import { copyFile, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, it } from 'node:test'
import { Level } from 'level'
import { HARD_STATE_KEY } from '../../../src/storage/log/format.js'
import { RecoverableLog } from '../../../src/storage/log/index.js'
import { run } from '../../support/suites/log-store-suite.js'
import { appendToOldLog } from './old-log.js'

/** Faults 25, 31: a node continues as the same member only if its last write is known. */
describe('a recoverable log of format 1 in tables', () => {
  let directory: string
  let older: string
  let newest: string

  /** Tables, of which the newest has the last write. The write counter is behind by one, as after a power cut. */
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'recoverable-'))
    await appendToOldLog(directory, [])
    await append(1)
    await copyFile(join(directory, 'write-counter'), join(directory, 'write-counter.earlier'))
    await append(2)
    await append(3)
    await copyFile(join(directory, 'write-counter.earlier'), join(directory, 'write-counter'))
    const tables = (await readdir(join(directory, 'db'))).filter((name) => name.endsWith('.ldb')).sort()
    assert.equal(tables.length, 3)
    ;[older, newest] = tables.slice(1) as [string, string]
  })

  afterEach(() => rm(directory, { recursive: true }))

  it('ends with the newest head, whatever the order of its tables is', async () => {
    await leaveUnfinishedCopy()
    assert.equal(await endOfTerm(), 2)
  })

  it('has no certain end if the table with the newest head is damaged, although a table with an older one has a greater number', async () => {
    await leaveUnfinishedCopy()
    await damage(newest)
    assert.equal(await endOfTerm(), undefined)
  })

  it('has no certain end if its newest head was damaged before it reached the database', async () => {
    const database = new Level(join(directory, 'db'))
    await database.put(HARD_STATE_KEY, 'damaged')
    await database.close()
    assert.equal(await endOfTerm(), undefined)
  })

  it('has no certain end if the table with the newest head is missing', async () => {
    await rm(join(directory, 'db', newest))
    assert.equal(await endOfTerm(), undefined)
  })

  it('ends with the newest head if only an older table is damaged', async () => {
    await damage(older)
    assert.equal(await endOfTerm(), 2)
  })

  it('has no certain end if one of its tables is damaged and the manifest is missing', async () => {
    await damage(older)
    await rm(join(directory, 'db', 'CURRENT'))
    assert.equal(await endOfTerm(), undefined)
  })

  /** Opening the log makes a table of what was appended before. */
  async function append(term: number): Promise<void> {
    await appendToOldLog(directory, term <= 2 ? run(term, term, term) : [], term - 1)
  }

  /** As left by a crash in a compaction of older tables: it has a greater number, and older rows. */
  async function leaveUnfinishedCopy(): Promise<void> {
    await copyFile(join(directory, 'db', older), join(directory, 'db', '000999.ldb'))
  }

  /** In its first block, where the head is. */
  async function damage(name: string): Promise<void> {
    const path = join(directory, 'db', name)
    const bytes = await readFile(path)
    bytes[8]! ^= 1
    await writeFile(path, bytes)
  }

  async function endOfTerm(): Promise<number | undefined> {
    return (await RecoverableLog.read(directory)).end?.hardState.term
  }
})
