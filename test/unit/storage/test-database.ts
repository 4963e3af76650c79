import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { TestContext } from 'node:test'
import { type Database, openLevel } from '../../../src/storage/leveldb/database.js'

/** An empty LevelDB, which is closed and removed after the test. */
export async function testDatabase(t: TestContext): Promise<Database> {
  const directory = await mkdtemp(join(tmpdir(), 'level-'))
  const database = await openLevel(directory, { createIfMissing: true })
  t.after(() => database.close().then(() => rm(directory, { recursive: true })))
  return database
}
