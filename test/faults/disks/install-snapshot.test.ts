import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { cp, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { it } from 'node:test'
import { FailedDiskError } from '../../../src/replica/ports/disk-errors.js'
import { writeCheckpoint } from '../../support/suites/checkpoint.js'
import { startAt } from '../../support/suites/log-store-suite.js'
import { put } from '../../support/suites/node-disk-suite.js'
import { next, onDisk, writeTwoDisks } from '../../unit/storage/two-disks.js'

/** Fault 29 for the stores, on a small file system in memory. */
it('a snapshot can be installed again after a checkpoint did not fit on the disk, which stays as it was', {
  skip: process.geteuid?.() === 0 ? false : 'mounting needs root',
}, async (t) => {
  const root = await mkdtemp(join(tmpdir(), 'node-disk-'))
  t.after(() => rm(root, { recursive: true }))
  await writeTwoDisks(root)
  const small = join(root, 'small')
  await mkdir(small)
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=8m', 'tmpfs', small])
  try {
    const where = join(small, 'follower')
    await cp(join(root, 'follower'), where, { recursive: true })
    const ballast = join(small, 'ballast')
    await writeFile(ballast, Buffer.alloc(5 << 20))
    const large = Array.from({ length: 40 }, (_, k) => put(`large${k}`, 'x'.repeat(100_000)))
    await onDisk(where, async (disk) => {
      await assert.rejects(writeCheckpoint(disk.records, startAt(6, 1), large), (error) => {
        assert.ok(error instanceof FailedDiskError)
        assert.match(error.message, /No space left.*check the disk and its free space/)
        return true
      })
      await assert.rejects(
        writeCheckpoint(disk.records, startAt(7, 1), []),
        FailedDiskError,
        'it is not written to again',
      )
    })
    await rm(ballast)
    assert.equal(await next(where), 'old')
  } finally {
    execFileSync('umount', [small])
  }
})
