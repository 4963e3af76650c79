import { join } from 'node:path'
import { freeAddresses } from '../../../../../src/cli/local-cluster/free-ports.js'
import { LocalCluster } from '../../../../../src/cli/local-cluster/local-cluster.js'
import { ServerProcesses } from '../server-processes.js'
import type { LockService } from '../system.js'
import { deploymentOf, lockkeeper } from './lockkeeper.js'
import { installPinned } from './pinned.js'

export const etcd: LockService = {
  packages: ['Go'],
  cycles: ['own', 'hot', 'churn'],
  isReplicated: true,
  install: () => installPinned('etcd'),
  async start(route) {
    const { directory, version } = installPinned('etcd')
    const servers = new ServerProcesses()
    const clients = await freeAddresses(6)
    const listening = clients.splice(3)
    const peers = listening.map((address) => `http://${route(address)}`)
    const cluster = peers.map((peer, k) => `node${k}=${peer}`).join(',')
    for (const [k, address] of clients.entries()) {
      await servers.start(address, join(directory, 'etcd'), [
        ...[`--name=node${k}`, `--initial-cluster=${cluster}`, '--log-level=error'],
        ...[`--listen-peer-urls=http://${listening[k]}`, `--initial-advertise-peer-urls=${peers[k]}`],
        ...[`--listen-client-urls=http://${address}`, `--advertise-client-urls=http://${address}`],
      ])
    }
    return { ...servers.deployment([join(directory, 'driver')], leads), release: `etcd ${version}` }
  },
}

/** Three nodes of Lockkeeper, with the driver for etcd. */
export const lockkeeperEtcd: LockService = {
  ...lockkeeper,
  packages: etcd.packages,
  cycles: etcd.cycles,
  async start(route) {
    const driver = join(installPinned('etcd').directory, 'driver')
    const cluster = await LocalCluster.start({ peerAddressSeenBy: (_, __, address) => route(address) })
    return deploymentOf(cluster, [driver])
  },
}

async function leads(address: string): Promise<boolean> {
  const metrics = await fetch(`http://${address}/metrics`)
  return (await metrics.text()).includes('\netcd_server_is_leader 1')
}
