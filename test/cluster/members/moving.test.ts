// runner: full-only

import { test } from 'node:test'
import { askAll } from '../../../src/cli/commands/status.js'
import { freeAddresses } from '../../../src/cli/local-cluster/free-ports.js'
import { leaderOf, rowsOf } from '../../../src/cli/printing/cluster.js'
import { createConnector } from '../../../src/client/connection/connector.js'
import { ChangingCluster } from '../../support/harness/changing-cluster.js'
import { configure } from '../../support/harness/configure.js'
import { eventually } from '../../support/harness/eventually.js'
import { assertNothingLost, Load } from '../../support/harness/load.js'

const IDS = [1, 2, 3]
const SOON_MS = 60_000

test('three secured nodes are restarted in turn, moved, grown and shrunk under load, and no request fails', {
  timeout: 280_000,
}, async (t) => {
  await using cluster = await ChangingCluster.start({ isSecure: true })
  await using load = await Load.start(cluster.original, [])
  const start = async (id: number): Promise<void> => {
    await cluster.node(id).start()
    await caughtUp(cluster, id)
    await load.progress()
  }
  for (const id of IDS) {
    await cluster.node(id).stop()
    await start(id)
  }
  for (const id of IDS) {
    const [peer, client] = (await freeAddresses(2)) as [string, string]
    await cluster.node(id).stop()
    await cluster.operate('members', 'update', `${id}`, peer, client)
    await configure(cluster.original, id, { peer, client })
    cluster.addresses = cluster.addresses.replace(cluster.original.clientAddress(id), client)
    await start(id)
  }
  for (const id of [4, 5]) await cluster.join(id)
  await load.progress()
  for (const id of [1, 2]) {
    await cluster.operate('members', 'remove', `${id}`)
    await cluster.node(id).stop()
  }
  await cluster.voters(3, 4, 5)
  await assertNothingLost(t, load)
})

/** Asks as `lockkeeper status` does, until the node has applied what was committed at first. */
async function caughtUp(cluster: ChangingCluster, id: number): Promise<void> {
  const connector = createConnector(cluster.original.tls)
  let committed: number | undefined
  await eventually(`node ${id} catches up`, SOON_MS, async () => {
    const reports = await askAll(connector, cluster.addresses.split(','))
    committed ??= leaderOf(reports)?.commitIndex
    const applied = rowsOf(reports).find((row) => row.id === id)?.status?.appliedIndex ?? 0
    return (committed !== undefined && applied >= committed) || undefined
  })
}
