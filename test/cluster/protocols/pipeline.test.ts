import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { needs } from '../../support/needs.js'
import { PageProject } from '../../support/page-project.js'
import { blocksOf } from '../../support/pages.js'

const PAGE = 'docs/use/other-languages.md'
const [TAKE, CHECK, CLOSE] = [1, 2, 3].map(
  (number) =>
    blocksOf(PAGE, { heading: 'Hold a lock across a CI pipeline' }).find(({ step }) => step === number)!.code,
)
const LOCK = 'deploy/"a" \'b\' $(echo c) `echo d` \\n %s * ü'
const REFUSED = /the lock is lost, or cannot be checked/
const DAY_MS = 86_400_000

test('the steps of a CI pipeline hold one lock, each in a process of its own', {
  skip: needs('curl', 'jq'),
  timeout: 240_000,
}, async () => {
  await using cluster = await LocalCluster.start()
  await using operator = await connect(cluster.addresses, { ttlMs: 60_000 })
  using first = new PageProject(PAGE)
  using second = new PageProject(PAGE)
  const urls = cluster.adminAddresses.map((address) => `http://${address}`)
  const run = (pipeline: PageProject, step: string, nodes = urls) =>
    pipeline.run('env', `LOCK=${LOCK}`, `NODES=${nodes.join(' ')}`, 'sh', '-ec', step)
  const tokens = async () => (await operator.get(LOCK)).holders.map(({ token }) => token)

  await assert.rejects(run(first, TAKE.replace('7200000', `${DAY_MS + 1}`)), /INVALID/)
  await run(first, TAKE.replace('7200000', `${DAY_MS}`))
  const token = Number(await run(first, `${CHECK}echo "$token"`))
  assert.deepEqual(await tokens(), [token])

  // A second pipeline is kept out, and its last step frees nothing.
  await assert.rejects(run(second, TAKE), /TIMEOUT/)
  await assert.rejects(run(second, CHECK), REFUSED)
  await run(second, CLOSE)

  // The node that has granted the lock dies. Another one answers a repeated acquire with the same grant.
  await cluster.nodes[0].kill()
  await cluster.leader(cluster.nodes.slice(1))
  await assert.rejects(run(first, CHECK, urls.slice(0, 1)), REFUSED)
  await run(first, TAKE.replace(/^call OpenSession.*/m, ''))
  await run(first, CHECK)
  assert.deepEqual(await tokens(), [token])

  // The remaining steps need not wait for the dead node.
  urls.shift()
  await operator.forceRelease(LOCK)
  await assert.rejects(run(first, CHECK), REFUSED)
  await run(second, TAKE)
  await assert.rejects(run(first, CHECK), REFUSED)
  await run(second, CHECK)

  await run(second, CLOSE)
  assert.deepEqual(await tokens(), [])
  assert.match(await run(second, CLOSE), /SESSION_EXPIRED/)
})
