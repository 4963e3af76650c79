import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { rmSync } from 'node:fs'
import { describe, it } from 'node:test'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { migrateDirectory } from '../../../src/cluster/format-0/migrate.js'
import { verifyDisk } from '../../../src/cluster/recovery/verify-disk.js'
import { FEATURE_LEVEL } from '../../../src/machine/cluster/feature-level.js'
import { openReadOnlyCopy } from '../../../src/storage/node-disk/index.js'
import { assertAcknowledged, readFixture, writeFiles } from '../../releases/format-0/fixtures.js'
import { fullTest } from '../../support/full-run.js'
import { eventually } from '../../support/harness/eventually.js'

const MAIN = fileURLToPath(new URL('../../../src/cli/main.js', import.meta.url))
const lockkeeper = (...args) => promisify(execFile)(process.execPath, [MAIN, ...args])
const { killed, roles, acknowledged } = readFixture('cluster')

async function oldCluster() {
  const cluster = await LocalCluster.create({ clusterId: 'old' })
  for (const { id } of cluster.nodes) writeFiles(cluster.dataDirectory(id), killed[id])
  return cluster
}

describe('a cluster of format 0 whose three nodes were killed with different logs', () => {
  it('is not repaired by serve, which names the command', async () => {
    await using cluster = await oldCluster()
    await assert.rejects(cluster.node(1).start())
    assert.match(cluster.node(1).output(), /has format 0.*lockkeeper migrate --data/)
    assert.doesNotMatch(cluster.node(1).output(), /damaged|lost data/)
  })

  it('is not migrated while another process uses the directory', async () => {
    await using cluster = await oldCluster()
    const lock = await openReadOnlyCopy(cluster.dataDirectory(1))
    const migrated = lockkeeper('migrate', '--data', cluster.dataDirectory(1))
    await assert.rejects(migrated, { code: 66, stderr: /in use/ }).finally(lock.close)
  })

  it('counts no vote of a node whose directory was emptied, which rejoins when a majority is migrated', async () => {
    await using cluster = await oldCluster()
    const [first, emptied, last] = [roles.deposed, roles.follower, roles.leader].map((id) => cluster.node(id))
    rmSync(cluster.dataDirectory(emptied.id), { recursive: true })
    for (const { id } of [first, last]) await migrateDirectory(cluster.dataDirectory(id))
    await Promise.all([first.start(), emptied.start()])
    await eventually(
      'the node is fenced off',
      30_000,
      async () => /fenced off/.exec(emptied.output()) ?? undefined,
    )
    await last.start()
    await cluster.leader()
    await using keeper = await connect(cluster.addresses, { ttlMs: 60_000, connectTimeoutMs: 30_000 })
    assert.ok((await keeper.lock('first')).token > acknowledged.token)
    assert.equal((await keeper.get('late/charge')).storedResult?.data, '7')
    await eventually('the node has rejoined', 60_000, async () => {
      const { nodeId = 0, nameCount = 0 } = (await cluster.status(emptied.id)) ?? {}
      return (nodeId !== emptied.id && nameCount > acknowledged.names.length) || undefined
    })
  })

  // The deposed leader has the longest log, and the last leader the newest. Both have entries that no other node has.
  for (const late of ['leader', 'follower']) {
    const test = late === 'leader' ? it : fullTest
    test(`keeps all that was acknowledged, and agrees, if the last ${late} starts after the others have a leader`, async () => {
      await using cluster = await oldCluster()
      for (const { id } of cluster.nodes)
        assert.match((await lockkeeper('migrate', '--data', cluster.dataDirectory(id))).stdout, /^Migrated/)
      await Promise.all(cluster.others(roles[late]).map((node) => node.start()))
      await cluster.leader()
      const keeper = await connect(cluster.addresses, { ttlMs: 60_000 })
      const { token } = await keeper.lock('first')
      assert.ok(token > acknowledged.token)
      await assertAcknowledged(keeper, acknowledged)
      assert.equal((await keeper.get('unacknowledged/first/0')).holderCount, 0)
      assert.equal((await keeper.get('unacknowledged/second/0')).holderCount, late === 'leader' ? 0 : 1)

      await cluster.node(roles[late]).start()
      // The feature level rises when the last node connects. The end of this session is the entry after that.
      const hasRisen = async () => (await keeper.status()).featureLevel === FEATURE_LEVEL || undefined
      await eventually('the feature level rises', 60_000, hasRisen)
      assert.deepEqual(await keeper.once('a/charge', assert.fail, { ttl: '1h', fingerprint: 'card' }), {
        charged: 42,
      })
      assert.equal(await keeper.once('b/mail', assert.fail, { ttl: '1h' }), undefined)
      assert.equal(await keeper.once('late/charge', assert.fail, { ttl: '1h' }), 7)
      await keeper.close({ waitFor: 'work' })
      await cluster.settled()
      await Promise.all(cluster.nodes.map((node) => node.kill('SIGTERM')))
      const states = new Set()
      for (const node of cluster.nodes) {
        const { kind, nodeId, sessions, names, nextToken, digest } = (await verifyDisk(
          cluster.dataDirectory(node.id),
        )) as never
        assert.deepEqual([kind, nodeId, nextToken], ['sound', node.id, token + 1])
        assert.doesNotMatch(node.output(), /diverged|lost data/)
        states.add([sessions, names, digest].join())
      }
      assert.equal(states.size, 1, [...states].join(' '))
    })
  }
})
