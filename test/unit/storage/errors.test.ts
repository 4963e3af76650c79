import assert from 'node:assert/strict'
import fs, { mkdtemp, rm } from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, it, type TestContext } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import type { Clock } from '../../../src/platform/clock.js'
import { FailedDiskError } from '../../../src/replica/ports/disk-errors.js'
import { UnusableDirectoryError } from '../../../src/storage/files/errors.js'
import { DirectoryCheck, IdentityFile, openNodeDisk } from '../../../src/storage/node-disk/index.js'
import { write } from '../../support/suites/log-store-suite.js'

const IDENTITY = { clusterId: 'blue', nodeId: 1 }
const BUG = new TypeError('x is not a function')

/** A failed disk is reported with a remedy, and may be retried. A bug must be neither. */
describe('an error in the data directory', () => {
  let directory: string

  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'errors-'))
  })

  afterEach(() => rm(directory, { recursive: true, force: true }))

  it('of the operating system is reported as an unusable directory', async (t) => {
    failing(t, 'readFile', Object.assign(new Error('EACCES'), { code: 'EACCES', errno: -13 }))
    await assert.rejects(openNodeDisk(directory, IDENTITY), UnusableDirectoryError)
    await assert.rejects(IdentityFile.open(directory, 7), UnusableDirectoryError)
  })

  it('blames the file system if that cannot sync a directory', async (t) => {
    const refusal = Object.assign(new Error('EINVAL: invalid argument, fsync'), {
      code: 'EINVAL',
      errno: -22,
    })
    failing(t, 'readFile', refusal)
    await assert.rejects(openNodeDisk(directory, IDENTITY), /file system seems unable to sync a directory/)
  })

  it('that is a bug is passed on as it is', async (t) => {
    failing(t, 'readFile', BUG)
    await assert.rejects(openNodeDisk(directory, IDENTITY), BUG)
    await assert.rejects(IdentityFile.open(directory, 7), BUG)
  })

  it('of a write to a closed disk is a bug, and not a failed disk', async () => {
    const disk = await openNodeDisk(directory, IDENTITY)
    await disk.load(() => {})
    await disk.close()
    const isBug = (error: unknown) => !(error instanceof FailedDiskError)
    await assert.rejects(disk.log.write(write({ hardState: { term: 1, vote: 1 } })), isBug)
  })

  it('of the check for a lost directory is reported only if it is a bug', async (t) => {
    const disk = await openNodeDisk(directory, IDENTITY)
    const { clock, next } = manualClock()
    const reported: unknown[] = []
    const stop = (await DirectoryCheck.of(directory, disk, await IdentityFile.open(directory, 7))).watch(
      clock,
      () => 0,
      (error) => reported.push(error),
    )
    const restore = failing(t, 'stat', Object.assign(new Error('EMFILE'), { code: 'EMFILE', errno: -24 }))
    await next()
    assert.deepEqual(reported, [])
    restore()
    failing(t, 'stat', BUG)
    await next()
    assert.deepEqual(reported, [BUG])
    stop()
    await disk.close()
  })
})

/** Until the end of the test, or until the function that this returns is called. */
function failing(t: TestContext, name: 'readFile' | 'stat', error: Error): () => void {
  const mock = t.mock.method(fs, name, () => Promise.reject(error))
  syncBuiltinESMExports()
  const restore = (): void => {
    mock.mock.restore()
    syncBuiltinESMExports()
  }
  t.after(restore)
  return restore
}

function manualClock(): { clock: Clock; next: () => Promise<void> } {
  let action: () => void = () => assert.fail('no timer')
  const clock: Clock = {
    nowMs: () => 0,
    soon: (soon) => soon(),
    after: (_, later) => {
      action = later
      return { cancel: () => undefined }
    },
  }
  const next = async (): Promise<void> => {
    action()
    for (let turns = 0; turns < 10; turns++) await turn()
  }
  return { clock, next }
}
