import assert from 'node:assert/strict'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import type { NodeDisk } from '../../../src/replica/ports/node-disk.js'
import { openNodeDisk } from '../../../src/storage/node-disk/index.js'
import { writeCheckpoint } from '../../support/suites/checkpoint.js'
import { run, startAt, write } from '../../support/suites/log-store-suite.js'
import { put, type Recovered, recover } from '../../support/suites/node-disk-suite.js'

export const IDENTITY = { clusterId: 'blue', nodeId: 1 }
export const OLD = { start: startAt(3, 1), checkpoint: startAt(5, 1), last: 9 }
export const NEW = { start: startAt(20, 2), checkpoint: startAt(20, 2), last: 20 }

/** Writes the disk of a leader, and that of a follower that needs its snapshot, to `leader` and `follower` in `root`. */
export async function writeTwoDisks(root: string): Promise<void> {
  await onDisk(join(root, 'leader'), async (leader) => {
    await leader.log.write(
      write({ hardState: { term: 2, vote: 1 }, entries: [...run(1, 10, 1), ...run(11, 20, 2)] }),
    )
    const changes = Array.from({ length: 3_000 }, (_, k) => put(`k${k}`, 'v'.repeat(200)))
    await writeCheckpoint(leader.records, startAt(20, 2), changes)
  })
  await onDisk(join(root, 'follower'), async (follower) => {
    await follower.log.write(write({ hardState: { term: 2, vote: 1 }, entries: run(1, 9, 1) }))
    await writeCheckpoint(follower.records, startAt(5, 1), [put('of old', 'x')])
    await follower.log.compact(startAt(3, 1))
  })
}

/** What the next process finds. It can write to it, and files that are not needed have been removed. */
export async function next(where: string): Promise<'old' | 'new'> {
  return onDisk(where, async (disk, found) => {
    const is = found.checkpoint?.index === 20 ? 'new' : 'old'
    const { start, checkpoint, last } = is === 'new' ? NEW : OLD
    assert.deepEqual(found.start, start)
    assert.deepEqual(found.checkpoint, checkpoint)
    assert.deepEqual(found.entries, run(start.index + 1, last, 1))
    assert.equal(Object.keys(found.records).length, is === 'new' ? 3_000 : 1)
    assert.deepEqual(found.hardState, { term: 2, vote: 1 })
    assert.equal((await recordsIn(where)).length, 1)
    await disk.log.write(write({ entries: run(last + 1, last + 1, 2) }))
    await writeCheckpoint(disk.records, startAt(last + 1, 2), [put('more', 'y')])
    return is
  })
}

export async function onDisk<T>(
  where: string,
  act: (disk: NodeDisk, found: Recovered) => Promise<T>,
): Promise<T> {
  const disk = await openNodeDisk(where, IDENTITY)
  try {
    return await act(disk, await recover(disk))
  } finally {
    await disk.close()
  }
}

async function recordsIn(where: string): Promise<string[]> {
  return (await readdir(where)).filter((name) => name.startsWith('records-'))
}
