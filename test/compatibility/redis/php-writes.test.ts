import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { it } from 'node:test'
import { promisify } from 'node:util'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { eventually } from '../../support/harness/eventually.js'
import { needsLaravel } from './programs.js'

const PROGRAM = 'test/compatibility/redis/workers/data-writes.php'

it('phpredis throws for each refusal, and the node logs a write of data', {
  skip: needsLaravel(),
  timeout: 60_000,
}, async () => {
  await using cluster = await LocalCluster.start({ nodes: 1, hasRedis: true })
  await cluster.settled()
  const { stdout } = await promisify(execFile)('php', [PROGRAM, cluster.redisAddresses[0]])
  const { lock, ...writes } = JSON.parse(stdout)
  assert.equal(lock, 'returned true')
  assert.equal(Object.keys(writes).length, 16)
  for (const [write, outcome] of Object.entries(writes))
    assert.match(outcome, /^lock (with|in) /.test(write) ? /^threw REFUSED / : /^threw UNSUPPORTED /, write)
  await eventually('the refusal is logged', 10_000, () =>
    /refused a write of data/.test(cluster.node(1).output()),
  )
  assert.doesNotMatch(cluster.node(1).output(), /secret/)
})
