import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ChangingCluster } from './changing-cluster.js'

test('a leader that removes itself replies first, ten times out of ten', { timeout: 300_000 }, async () => {
  await using cluster = await ChangingCluster.start()
  for (let id = 4; id < 14; id++) {
    const { client } = await cluster.join(id)
    cluster.addresses += `,${client}`
    const { leaderId: leader } = await cluster.members()
    const output = await cluster.operate('members', 'remove', String(leader))
    assert.match(output, new RegExp(`Removed node ${leader}\\.`))
    await cluster.operate('members', 'remove', String(leader))
    await cluster.node(leader).kill()
  }
})
