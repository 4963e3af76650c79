// runner: full-only

import assert from 'node:assert/strict'
import { it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { PROTOCOLS } from '../../../scripts/cluster/protocols/protocols.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { FEATURE_LEVEL } from '../../../src/machine/cluster/feature-level.js'
import { runCli } from '../../support/harness/cli.js'
import { configure } from '../../support/harness/configure.js'
import { eventually } from '../../support/harness/eventually.js'

it('the preferred node leads, also after it was killed, and no request fails in a handover', async (t) => {
  await using cluster = await LocalCluster.create({ hasRedis: true, isSecure: true })
  const { addresses, tls } = cluster
  await configure(cluster, 3, { leaderPriority: 2 })
  await Promise.all(cluster.others(3).map((node) => node.start()))

  const startUnderLoad = async (prefix: string): Promise<void> => {
    await cluster.leader()
    await cluster.node(3).start()
    for (const { id } of cluster.nodes)
      await eventually(
        'the level rises',
        30_000,
        async () => (await cluster.status(id))?.featureLevel === FEATURE_LEVEL || undefined,
      )
    let isOver = false
    const loads = PROTOCOLS.flatMap((protocol) =>
      protocol
        .addressesIn(cluster)
        .slice(0, 2)
        .map(async (address, k) => {
          const client = protocol.connect({ address, ttlMs: 300_000, tls })
          t.after(() => client.close())
          while (!isOver) {
            await (await client.take(`${prefix}-${protocol.name}-${k}`)).release()
            await sleep(20)
          }
        }),
    )
    const takeOver = async (): Promise<void> => {
      try {
        await eventually(
          'node 3 leads',
          90_000,
          async () => (await cluster.status(3))?.role === 'leader' || undefined,
        )
        await sleep(300)
      } finally {
        isOver = true
      }
    }
    await Promise.all([...loads, takeOver()])
  }

  await startUnderLoad('first')
  await cluster.node(3).kill()
  await startUnderLoad('again')
  const { stdout } = await runCli(['--connect', addresses, '--tls', tls, 'status'])
  assert.match(stdout, /PRIORITY\n.* 1\n.* 1\n.* 2\n/)
})
