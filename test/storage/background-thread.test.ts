import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdtemp, open, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { it } from 'node:test'
import { openRecords } from '../../src/storage/checkpoints/directories.js'
import { openLevel } from '../../src/storage/leveldb/database.js'
import { openLevelLog } from '../../src/storage/log/index.js'
import { within } from '../cluster/eventually.js'
import { write } from '../suites/log-store-suite.js'

const MIB = 1024 * 1024
const SOON_MS = 20_000
/** The first table that a new database writes. */
const FIRST_TABLE = '000005.ldb'

it('the log takes 24 MiB while another database occupies the background thread of LevelDB', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'lockkeeper-'))
  t.after(() => rm(directory, { recursive: true }))
  const { log } = await openLevelLog(join(directory, 'data'), { clusterId: 'blue', nodeId: 1 })
  await log.load()
  const release = await occupyThread(join(directory, 'other'))
  const written = (async () => {
    for (let index = 1; index <= 24; index++)
      await log.write(write({ entries: [{ index, term: 0, payload: new Uint8Array(MIB) }] }))
  })()
  try {
    await within('the entries are written', SOON_MS, written)
  } finally {
    await release()
    await written
    await log.close()
  }
})

it('the checkpoints keep small write buffers', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'lockkeeper-'))
  t.after(() => rm(directory, { recursive: true }))
  const database = await openRecords(directory, 1)
  // The last of these waits until the first buffer is a table.
  for (const key of ['a', 'b', 'c']) await database.put(key, Buffer.alloc(5 * MIB))
  await database.close()
  assert.ok((await readdir(database.location)).filter((name) => name.endsWith('.ldb')).length > 0)
})

/** Makes the thread write a table into a pipe that nobody reads, until the returned function is called. */
async function occupyThread(location: string): Promise<() => Promise<void>> {
  const database = await openLevel(location, { createIfMissing: true })
  execFileSync('mkfifo', [join(location, FIRST_TABLE)])
  await database.put('fills the write buffer', Buffer.alloc(5 * MIB))
  await database.put('begins the next one', Buffer.alloc(1))
  // This resolves when the thread has opened the other end.
  const pipe = await within('the thread begins the table', SOON_MS, open(join(location, FIRST_TABLE)))
  return async () => {
    assert.ok((await pipe.readFile()).length > 5 * MIB, 'the thread has waited with the whole table')
    await pipe.close()
    await database.close()
  }
}
