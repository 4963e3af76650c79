// runner: full-only

import assert from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import { test } from 'node:test'
import { Disk } from '../../../scripts/cluster/traced-disk.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { eventually } from '../../support/harness/eventually.js'
import { NO_SMALL_DISKS } from '../../support/harness/mounts.js'
import { LOW_MIB, SmallCluster } from '../../support/harness/small-cluster.js'
import { NO_STRACE } from '../../support/harness/strace.js'
import { NO_PROMETHEUS, Prometheus } from './prometheus.js'

const SOON_MS = 20_000

test('the shipped alerts report a disk that stalls, and then a dead node, and nothing before', {
  skip: NO_PROMETHEUS || NO_STRACE,
  timeout: 90_000,
}, async () => {
  await using cluster = await LocalCluster.start()
  await using prometheus = await watched(cluster)
  await using keeper = await connect(cluster.addresses)
  const leader = await cluster.leader()
  const [follower, other] = cluster.others(leader.id)
  await eventually('all nodes are seen', SOON_MS, async () => (await prometheus.seen()) === 3 || undefined)
  // Prometheus takes seconds to discover its targets, and reports their absence until its next evaluation.
  await eventually(
    'no alert is left',
    SOON_MS,
    async () => (await prometheus.alerts()).length === 0 || undefined,
  )

  await using disk = await Disk.stall(follower!.pid!)
  await (await keeper.lock('a')).release()
  await eventually('the stall is reported', SOON_MS, async () => {
    const firing = await prometheus.firing()
    return firing.length > 0 ? firing : undefined
  }).then((firing) => assert.deepEqual(firing, ['LockkeeperDiskStalls']))
  await disk.recover()

  await other!.kill()
  await reported(prometheus, 'LockkeeperNodeDown')
  await reported(prometheus, 'LockkeeperPeerDisconnected')
})

test('the shipped alerts report a disk that fills, and then that new locks are refused', {
  skip: NO_PROMETHEUS || NO_SMALL_DISKS,
  timeout: 90_000,
}, async () => {
  await using small = await SmallCluster.start()
  await using prometheus = await watched(small.cluster)
  const [first, ...others] = small.disks.values()
  await first!.fill(LOW_MIB)
  await reported(prometheus, 'LockkeeperLowDisk')
  assert.ok(!(await prometheus.firing()).includes('LockkeeperRefusesNewLocks'))
  for (const disk of others) await disk.fill(LOW_MIB)
  await reported(prometheus, 'LockkeeperRefusesNewLocks')
})

async function watched(cluster: LocalCluster): Promise<Prometheus> {
  const rules = await readFile('cluster-configs/monitoring/alerts.yaml', 'utf8')
  return await Prometheus.start({
    directory: cluster.directory,
    targets: cluster.adminAddresses,
    // The test does not wait for minutes.
    rules: rules.replaceAll(/for: \w+/g, 'for: 2s'),
  })
}

async function reported(prometheus: Prometheus, alert: string): Promise<void> {
  await eventually(
    `${alert} fires`,
    SOON_MS,
    async () => (await prometheus.firing()).includes(alert) || undefined,
  )
}
