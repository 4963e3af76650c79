import assert from 'node:assert/strict'
import { it } from 'node:test'
import { testCluster } from '../../../src/testing/index.js'

async function firstToken(options) {
  await using t = await testCluster(options)
  return (await (await t.connect()).lock('report')).token
}

it('lets tokens grow from one test cluster to the next only with tokensFromClock', async () => {
  const options = { tokensFromClock: true, now: new Date(0) }
  const earlier = await firstToken(options)
  assert.ok(earlier < (await firstToken(options)))
  assert.equal(await firstToken({}), 1)
})
