// runner: full-only

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createConnector } from '../../../src/client/connection/connector.js'
import { connect } from '../../../src/client/index.js'
import type { GetStatusResponse } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { ChangingCluster } from '../../support/harness/changing-cluster.js'
import { eventually, within } from '../../support/harness/eventually.js'
import { assertHeld, hold } from '../../support/harness/held-locks.js'
import { churn, MIB_BEYOND, SMALL } from '../../support/harness/log-growth.js'
import { assertLogged } from '../../support/harness/logged.js'

const TTL_MS = 60_000
const HELD = 300
const LED_MS = 20_000
const SAME_MS = 30_000

test('nodes that join after the log was compacted get a snapshot and a vote, and have all acknowledged data when former leaders are killed (faults 16, 22, 30)', {
  timeout: 240_000,
}, async (t) => {
  await using cluster = await ChangingCluster.start(SMALL)
  await using keeper = await connect(cluster.addresses, { label: 'holder', ttlMs: TTL_MS })
  const connector = createConnector()
  t.after(() => connector.close())
  const status = (address: string): Promise<GetStatusResponse> =>
    connector.call(address, 'getStatus', {}, 5_000)
  const locks = await hold(keeper, HELD)
  await churn(keeper, MIB_BEYOND)

  // Entries are added while the snapshot is in progress.
  const [fourth] = await Promise.all([cluster.join(4), churn(keeper, 1)])
  cluster.addresses += `,${fourth.client}`
  await assertLogged(fourth.node, /caught up by a snapshot/)
  const { leaderId: leader } = await cluster.voters(1, 2, 3, 4)

  // Three of four voters are left: nothing can be committed without the new node's disk, and nobody elected without its vote.
  await cluster.node(leader).kill()
  const last = await within('a leader with the vote of the newcomer', LED_MS, keeper.lock('last'))
  assert.ok(last.token > Math.max(...locks.map(({ token }) => token)))
  await assertHeld(keeper, locks)

  // The disk of the killed node is given up: a new node with an empty disk replaces it.
  await cluster.operate('members', 'remove', String(leader))
  await churn(keeper, MIB_BEYOND)
  const fifth = await cluster.join(5)
  cluster.addresses += `,${fifth.client}`
  await assertLogged(fifth.node, /caught up by a snapshot/)
  const rest = [1, 2, 3].filter((id) => id !== leader)
  await cluster.voters(...rest, 4, 5)
  assert.match(await cluster.operate('transfer', '5'), /Node 5 is the leader now/)
  await assertHeld(keeper, locks)
  await eventually('both new nodes have the same state', SAME_MS, async () => {
    const [one, other] = await Promise.all([status(fourth.client), status(fifth.client)])
    const isSame = one.nameCount === other.nameCount && one.sessionCount === other.sessionCount
    return (isSame && one.appliedIndex >= other.commitIndex) || undefined
  })
  await cluster.node(5).kill()
  assert.equal(await within('a leader again', LED_MS, last.release()), 'released')
  await assertHeld(keeper, locks)
})
