import assert from 'node:assert/strict'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { credentials } from '@grpc/grpc-js'
import { LockkeeperClient } from '../../../scripts/measure/grpc-client.js'
import { effort } from '../../support/full-run.js'
import { ChangingCluster } from '../../support/harness/changing-cluster.js'

test('a leader that removes itself replies first, and can be removed again', {
  timeout: 300_000,
}, async () => {
  await using cluster = await ChangingCluster.start()
  for (let id = 4; id < effort(5, 7); id++) {
    const { client } = await cluster.join(id)
    cluster.addresses += `,${client}`
    const { leaderId: leader } = await cluster.members()
    const output = await cluster.operate('members', 'remove', String(leader))
    assert.match(output, new RegExp(`Removed node ${leader}\\.`))
    await cluster.operate('members', 'remove', String(leader))
    await cluster.node(leader).kill()
  }
})

// Without the command line, which would hide a refusal by asking another node.
test('a leader replies to the call that removes it before it sends its clients away', async (t) => {
  await using cluster = await ChangingCluster.start({ isSecure: false })
  const { leaderId: id } = await cluster.members()
  const client = new LockkeeperClient(cluster.original.clientAddress(id), credentials.createInsecure())
  t.after(() => client.close())
  assert.deepEqual(await promisify(client.removeMember.bind(client))({ id }), {})
})
