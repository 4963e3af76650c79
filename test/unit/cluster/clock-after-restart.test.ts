import assert from 'node:assert/strict'
import { test } from 'node:test'
import { testCluster } from '../../../src/testing/index.js'

test('a node that is restarted in an idle cluster does not report its right clock as wrong', async () => {
  await using t = await testCluster({ nodes: 3 })
  const restarted = await t.killLeader()
  await t.advance('1m')
  await t.restartNodes()
  await t.advance('2s')
  const keeper = await t.connect()
  const { members } = (await keeper.status()).topology!
  const status = await keeper.status(members.find(({ id }) => id === restarted)!.clientAddress)
  assert.deepEqual([status.nodeId, status.clockAheadMs], [restarted, undefined])
})
