import assert from 'node:assert/strict'
import fs, { mkdtemp, rm } from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, it, type TestContext } from 'node:test'
import { pino } from 'pino'
import { PeerRecovery } from '../../../../src/cluster/recovery/from-peers/peer-recovery.js'
import type { NodeConfig } from '../../../../src/platform/config/config.js'
import { openNodeDisk } from '../../../../src/storage/node-disk/index.js'
import { addressesFor } from '../transport/station.js'

describe('an attempt to restore a disk from peers', { timeout: 20_000 }, () => {
  let data: string
  let recovery: PeerRecovery
  let logged: { msg: string; reason?: string }[]

  beforeEach(async () => {
    data = await mkdtemp(join(tmpdir(), 'peer-recovery-'))
    await (await openNodeDisk(data, { clusterId: 'blue', nodeId: 1 })).close()
    const nodes = [...(await addressesFor(2))].map(([id, peer]) => ({ id, peer }))
    const config = { ...nodes[0], clusterId: 'blue', data, nodes } as unknown as NodeConfig
    logged = []
    recovery = new PeerRecovery(
      config,
      pino({ level: 'warn' }, { write: (line) => logged.push(JSON.parse(line)) }),
    )
  })

  afterEach(async () => {
    await recovery.close()
    await rm(data, { recursive: true })
  })

  it('can be repeated if the disk or a peer fails, and logs each reason once', async (t) => {
    const error = Object.assign(new Error('EMFILE: too many open files'), { code: 'EMFILE', errno: -24 })
    const restore = failingReads(t, error)
    assert.equal(await recovery.attempt(), false)
    assert.equal(await recovery.attempt(), false)
    assert.deepEqual(
      logged.map(({ reason }) => reason?.includes('EMFILE')),
      [true],
    )
    restore()
    await rm(join(data, 'db'), { recursive: true })
    assert.equal(await recovery.attempt(), false)
    assert.match(logged[1]?.reason ?? '', /the member id on this disk is damaged/)
  })

  it('rejects at once with a bug', async (t) => {
    const bug = new TypeError('x is not a function')
    failingReads(t, bug)
    await assert.rejects(recovery.attempt(), bug)
    assert.deepEqual(logged, [])
  })
})

/** Until the end of the test, or until the function that this returns is called. */
function failingReads(t: TestContext, error: Error): () => void {
  const mock = t.mock.method(fs, 'readFile', () => Promise.reject(error))
  syncBuiltinESMExports()
  const restore = (): void => {
    mock.mock.restore()
    syncBuiltinESMExports()
  }
  t.after(restore)
  return restore
}
