import assert from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { it } from 'node:test'
import { hasWrites, openNodeDisk } from '../../../src/storage/node-disk/index.js'

it('counts a directory as empty until its first write, so that init accepts that of a node that has only waited', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'lockkeeper-writes-'))
  t.after(() => rm(directory, { recursive: true }))
  assert.equal(await hasWrites(directory), false)
  for (const writes of [false, true]) {
    const disk = await openNodeDisk(directory, { clusterId: 'a', nodeId: 1 })
    await disk.load(() => {})
    if (writes)
      await disk.log.write({ id: 1, hardState: { term: 1, vote: 1 }, truncateFrom: undefined, entries: [] })
    await disk.close()
    assert.equal(await hasWrites(directory), writes)
  }
})
