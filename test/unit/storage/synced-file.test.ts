import assert from 'node:assert/strict'
import { constants } from 'node:fs'
import { mkdtemp, open, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { SyncedFile } from '../../../src/storage/log/synced-file.js'

for (const platform of ['darwin', 'freebsd', 'win32'] as const)
  test(`a write on ${platform} resolves after its sync, and fails with it`, async (t) => {
    const directory = await mkdtemp(join(tmpdir(), 'synced-'))
    const path = join(directory, 'file')
    const file = await SyncedFile.open(path, constants.O_CREAT, platform)
    t.after(() => file.close().then(() => rm(directory, { recursive: true })))
    await using handle = await open(path)
    const synced: string[] = []
    const { mock } = t.mock.method(Object.getPrototypeOf(handle), 'datasync', async () => {
      synced.push(await readFile(path, 'utf8'))
    })
    await file.write([Buffer.from('a'), Buffer.from('b')], 0)
    await file.write([Buffer.from('c')], 2)
    assert.deepEqual(synced, ['ab', 'abc'])
    mock.mockImplementation(() => Promise.reject(new Error('no sync')))
    await assert.rejects(file.write([Buffer.from('d')], 3), /no sync/)
  })
