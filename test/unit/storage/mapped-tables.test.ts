import assert from 'node:assert/strict'
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { it } from 'node:test'
import { openLevel } from '../../../src/storage/leveldb/database.js'

const skip = process.platform !== 'linux' && 'needs /proc'

it('a large database keeps few of its tables in memory', { skip }, async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'lockkeeper-'))
  const database = await openLevel(directory, { createIfMissing: true })
  t.after(async () => {
    await database.close()
    await rm(directory, { recursive: true })
  })
  const value = Buffer.alloc(1024 * 1024)
  for (let k = 1_000; k < 1_500; k++) await database.put(`${k}`, value)
  const tables = (await readdir(directory)).filter((name) => name.endsWith('.ldb')).length
  const maps = await readFile('/proc/self/maps', 'utf8')
  const mapped = maps.split('\n').filter((line) => line.includes(directory)).length
  assert.ok(tables > 90 && mapped < 80, `${mapped} of ${tables} tables`)
})
