// runner: full-only

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { freeAddresses } from '../../../src/cli/local-cluster/free-ports.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { Operator } from '../../../src/client/reading/operator.js'
import { configure } from '../../support/harness/configure.js'
import { assertLogged } from '../../support/harness/logged.js'

const IDS = [1, 2, 3]

test('nodes that have all moved find each other by their configuration, and keep their locks', {
  timeout: 180_000,
}, async () => {
  await using cluster = await LocalCluster.start()
  const clients = await freeAddresses(6)
  const peers = clients.splice(3)
  const addresses = [...cluster.clientAddresses, ...clients]
  using operator = new Operator(addresses)
  const update = (id: number, peer: readonly string[], client: readonly string[]) =>
    operator.change(
      'updateMember',
      { id, peerAddress: peer[id - 1]!, clientAddress: client[id - 1]! },
      () => false,
    )
  // Until addresses are in the log, those in the files count anyway.
  for (const id of IDS) await update(id, cluster.peerAddresses, cluster.clientAddresses)
  await using keeper = await connect(addresses, { ttlMs: 180_000 })
  const lock = await keeper.lock('a')
  await Promise.all(cluster.nodes.map((node) => node.stop()))
  for (const id of IDS) await configure(cluster, id, { peer: peers[id - 1]!, client: clients[id - 1]! })
  await Promise.all(cluster.nodes.map((node) => node.start()))
  await operator.members(30_000)
  await assertLogged(cluster.nodes, /if it has moved, run .*members update/)
  for (const id of IDS) await update(id, peers, clients)
  const { members } = await operator.members()
  assert.deepEqual(
    members.map(({ peerAddress }) => peerAddress),
    peers,
  )
  assert.deepEqual(
    members.map(({ clientAddress }) => clientAddress),
    clients,
  )
  assert.ok((await keeper.lock('b')).token > lock.token)
  assert.notEqual(lock.state, 'lost')
})
