import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { createConnector } from '../../../src/client/connection/connector.js'
import { connect } from '../../../src/client/index.js'
import { FEATURE_LEVEL } from '../../../src/machine/cluster/feature-level.js'
import { runCli } from '../../support/harness/cli.js'

test('a new cluster with an absent member lets an operator without a credential relieve it when it is full', async (t) => {
  await using cluster = await LocalCluster.create({ renewalsPerSecondMax: 100 })
  await Promise.all([1, 2].map((id) => cluster.node(id).start()))
  await cluster.leader()
  const address = cluster.clientAddress(1)
  const lockkeeper = async (line: string): Promise<string> => {
    const { code, stdout, stderr } = await runCli([...line.split(' '), '--connect', address])
    assert.equal(code, 0, stderr)
    return stdout
  }
  await using keeper = await connect(address, { ttlMs: 60_000 })
  const lock = await keeper.lock('stuck/1')
  assert.equal((await cluster.status(1))?.featureLevel, FEATURE_LEVEL)

  const connector = createConnector()
  t.after(() => connector.close())
  const open = () => connector.call(address, 'openSession', { key: 0, ttlMs: 60_000, label: '' }, 20_000)
  for (let k = 0; k < 11; k++) await Promise.allSettled(Array.from({ length: 200 }, open))
  for (const line of [
    'request-release stuck/1',
    'suspend stuck/1',
    'force-release stuck/ --prefix',
    'resume stuck/1',
    'resize pool 2',
  ])
    await lockkeeper(line)
  assert.equal(lock.state, 'lost')
  await assert.rejects(open(), { code: 'BUSY' })
  await lockkeeper('end-session 100')
  await open()
})
