import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { cp, mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, it } from 'node:test'
import { DamagedRecordsError, FailedDiskError } from '../../../src/replica/ports/disk-errors.js'
import { ClosedSnapshotError } from '../../../src/replica/ports/snapshot.js'
import { openRecords } from '../../../src/storage/checkpoints/directories.js'
import { rowKey } from '../../../src/storage/checkpoints/format.js'
import { LevelRecordStore } from '../../../src/storage/checkpoints/index.js'
import { LevelSnapshotSource } from '../../../src/storage/checkpoints/snapshot.js'
import { openLog } from '../../../src/storage/log/index.js'
import { MemoryDisk } from '../../../src/testing/simulated/memory-disk.js'
import { effort } from '../../support/full-run.js'
import { writeCheckpoint } from '../../support/suites/checkpoint.js'
import { run, startAt, write } from '../../support/suites/log-store-suite.js'
import { put, recover, transfer } from '../../support/suites/node-disk-suite.js'
import { IDENTITY, NEW, next, OLD, onDisk, writeTwoDisks } from '../../unit/storage/two-disks.js'

/** Fault 19: a crash before and after every step. */
describe('installing a snapshot', () => {
  let root: string
  let directory: string

  beforeEach(async () => {
    root = await mkdtemp(join(tmpdir(), 'node-disk-'))
    directory = join(root, 'follower')
    await writeTwoDisks(root)
  })

  afterEach(() => rm(root, { recursive: true }))

  it('leaves the old disk or the new one after each step (fault 19)', async () => {
    const { log, generation } = await openLog(directory, IDENTITY)
    const records = await LevelRecordStore.open(directory, generation)
    await log.load()
    const outcomes: Record<string, string> = {}
    const crashAfter = async (step: string, change?: (copy: string) => Promise<void>) => {
      const copy = join(root, 'copy')
      await cp(directory, copy, { recursive: true })
      await change?.(copy)
      outcomes[step] = await next(copy)
      await rm(copy, { recursive: true })
    }
    await onDisk(join(root, 'leader'), async (leader) => {
      const source = await leader.records.openSnapshot()
      const staging = await records.openStaging(source.start)
      await crashAfter('staging opened')
      await staging.put((await source.chunk(0)).data)
      await crashAfter('first chunk')
      for (let wanted = staging.next; wanted !== undefined; wanted = staging.next)
        await staging.put((await source.chunk(wanted)).data)
      await crashAfter('last chunk')
      await staging.complete()
      await crashAfter('completed')
      await staging.load(() => {})
      await crashAfter('loaded')
      await log.install(staging)
      await crashAfter('installed')
      await crashAfter('old records half removed', (copy) => rm(join(copy, 'records-1', 'CURRENT')))
      await records.adopt(staging)
      await crashAfter('adopted')
    })
    await log.close()
    await records.close()
    assert.deepEqual(outcomes, {
      'staging opened': 'old',
      'first chunk': 'old',
      'last chunk': 'old',
      completed: 'old',
      loaded: 'old',
      installed: 'new',
      'old records half removed': 'new',
      adopted: 'new',
    })
  })

  it('fails as a failed disk if the staged records are altered, and what is in force stays intact', async () => {
    await onDisk(directory, async (disk) => {
      const staging = await onDisk(join(root, 'leader'), async (leader) => {
        const source = await leader.records.openSnapshot()
        const opened = await disk.records.openStaging(source.start)
        for (let wanted = opened.next; wanted !== undefined; wanted = opened.next)
          await opened.put((await source.chunk(wanted)).data)
        await opened.complete()
        return opened
      })
      const staged = await openRecords(directory, 2)
      await staged.del(rowKey('k7'))
      await staged.close()
      await assert.rejects(
        staging.load(() => {}),
        FailedDiskError,
      )
      await staging.abandon()
    })
    assert.equal(await next(directory), 'old')
  })

  it('leaves the old disk or the new one wherever the process is killed (fault 19)', async () => {
    const script = `
      import { openNodeDisk } from ${JSON.stringify(new URL('../../../src/storage/node-disk/index.js', import.meta.url).href)}
      import { transfer, recover } from ${JSON.stringify(new URL('../../support/suites/node-disk-suite.js', import.meta.url).href)}
      const leader = await openNodeDisk(process.argv[1], ${JSON.stringify(IDENTITY)})
      const follower = await openNodeDisk(process.argv[2], ${JSON.stringify(IDENTITY)})
      await recover(leader)
      await recover(follower)
      process.stdout.write('start')
      const staging = await transfer(leader, follower, ${JSON.stringify(NEW.start)})
      process.stdout.write('staged')
      await follower.install(staging)
      process.stdout.write('installed')
      setInterval(() => {}, 1000)`
    const outcomes: string[] = []
    for (let trial = 0; trial < effort(4, 12); trial++) {
      const copy = join(root, 'copy')
      await cp(directory, copy, { recursive: true })
      const args = ['--input-type=module', '-e', script, join(root, 'leader'), copy]
      const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] })
      const exited = once(child, 'exit')
      try {
        let output = ''
        const until = ['start', 'staged', 'staged', 'installed'][trial % 4]!
        while (!output.includes(until)) output += String((await once(child.stdout, 'data'))[0])
        if (trial % 4 === 2) await new Promise((resolve) => setTimeout(resolve, trial / 2))
      } finally {
        child.kill('SIGKILL')
        await exited
      }
      const found = await next(copy)
      if (trial % 4 === 3) assert.equal(found, 'new', 'what was installed stays')
      outcomes.push(found)
      await rm(copy, { recursive: true })
    }
    assert.ok(outcomes.includes('old') && outcomes.includes('new'), outcomes.join())
  })

  it('closes a snapshot that this node was sending', async () => {
    await onDisk(join(root, 'leader'), async (leader) => {
      await onDisk(directory, async (follower) => {
        const source = await follower.records.openSnapshot()
        await source.chunk(0)
        await follower.install(await transfer(leader, follower, NEW.start))
        await assert.rejects(source.chunk(1), ClosedSnapshotError)
        await source.close()
      })
    })
    assert.equal(await next(directory), 'new')
  })

  it('is not possible from a disk that has lost a record, which its sender reports as damaged', async () => {
    const records = await openRecords(join(root, 'leader'), 1)
    await records.del(rowKey('k7'))
    const source = await LevelSnapshotSource.open(records)
    const read = async (): Promise<void> => {
      for (let sequence = 0; !(await source.chunk(sequence)).isLast;) sequence++
    }
    await assert.rejects(read(), DamagedRecordsError)
    await records.close()
  })

  it('changes nothing if the log can’t be written', async () => {
    await onDisk(join(root, 'leader'), async (leader) => {
      await onDisk(directory, async (follower) => {
        const staging = await transfer(leader, follower, NEW.start)
        Object.assign(follower.log, { install: () => Promise.reject(new FailedDiskError('no room')) })
        await assert.rejects(follower.install(staging), FailedDiskError)
      })
    })
    assert.equal(await next(directory), 'old')
  })

  it('leaves the old disk or the new one when the process of a memory disk crashes', async () => {
    for (const random of [0.1, 0.9]) {
      let hold = false
      const options = {
        sync: (done: () => void) => (hold ? undefined : setImmediate(done)),
        random: () => random,
      }
      const memory = new MemoryDisk(options)
      const disk = memory.open()
      await recover(disk)
      await disk.log.write(write({ hardState: { term: 2, vote: 1 }, entries: run(1, 9, 1) }))
      await writeCheckpoint(disk.records, startAt(5, 1), [put('of old', 'x')])
      const staging = await onDisk(join(root, 'leader'), (leader) => transfer(leader, disk, NEW.start))
      hold = true
      disk.install(staging).then(() => assert.fail('a dead process is not notified'))
      memory.crash()
      const found = await recover(memory.open())
      const expected = random < 0.5 ? NEW : { ...OLD, start: undefined }
      assert.deepEqual(found.start, expected.start)
      assert.deepEqual(found.checkpoint, expected.checkpoint)
    }
  })
})
