import assert from 'node:assert/strict'
import { cp, mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { restoreDisk } from '../../../src/cluster/recovery/from-peers/restore-disk.js'
import { openNodeDisk, RecoverableDisk } from '../../../src/storage/node-disk/index.js'
import { flipByteOf } from '../../support/harness/damage.js'
import { NO_POWER_DISKS, PowerDisk } from '../../support/harness/mounts.js'
import { writeCheckpoint } from '../../support/suites/checkpoint.js'
import { run, startAt, write } from '../../support/suites/log-store-suite.js'
import { put, recover } from '../../support/suites/node-disk-suite.js'

const IDENTITY = { clusterId: 'blue', nodeId: 1, disk: 77 }
const LOST = 'entry 27'

test('a disk that was restored stays so after a power cut (faults 24, 31)', {
  skip: NO_POWER_DISKS,
  timeout: 60_000,
}, async () => {
  const root = await mkdtemp(join(tmpdir(), 'restore-power-'))
  try {
    await restoreAndCut(root)
  } finally {
    await rm(root, { recursive: true })
  }
})

async function restoreAndCut(root: string): Promise<void> {
  const directory = join(root, 'data')
  await using power = new PowerDisk(directory, join(root, 'image'))
  const disk = await openNodeDisk(directory, IDENTITY)
  await recover(disk)
  const hardState = { term: 1, vote: 1 }
  await disk.log.write(write({ hardState, entries: run(1, 20, 1) }))
  await writeCheckpoint(disk.records, startAt(20, 1), [put('key', 'value')])
  for (let index = 21; index <= 30; index++) {
    const payload = new TextEncoder().encode(`entry ${index}`)
    await disk.log.write(write({ entries: [{ index, term: 1, payload }] }))
  }
  await disk.close()
  await cp(directory, join(root, 'peer'), { recursive: true, filter: (path) => !path.endsWith('lost+found') })
  const peer = await openNodeDisk(join(root, 'peer'), IDENTITY)
  const held = await recover(peer)
  await flipByteOf(LOST, directory)

  const recoverable = await RecoverableDisk.open(directory)
  await restoreDisk({ data: directory, clusterId: 'blue', id: 1 }, recoverable, [peer])
  await recoverable.close()
  await peer.close()
  await power.cut()

  const restored = await openNodeDisk(directory, IDENTITY)
  const found = await recover(restored)
  await restored.close()
  assert.deepEqual(
    [found.hardState, found.checkpoint, found.records],
    [hardState, held.checkpoint, held.records],
  )
  assert.deepEqual(found.entries, held.entries.slice(20))
}
