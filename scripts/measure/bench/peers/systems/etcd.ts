import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { freeAddresses } from '../../../../../src/cli/local-cluster/free-ports.js'
import { LocalCluster } from '../../../../../src/cli/local-cluster/local-cluster.js'
import { driverSource, ServerProcesses } from '../server-processes.js'
import type { Deployment, LockService } from '../system.js'
import { deploymentOf, lockkeeper } from './lockkeeper.js'

/** Where Debian installs the sources of Go libraries. */
const GO_ENVIRONMENT = { GO111MODULE: 'off', GOPATH: '/usr/share/gocode' }

export const etcd: LockService = {
  packages: ['etcd-server', 'golang-go', 'golang-etcd-server-dev'],
  cycles: ['own', 'hot', 'churn'],
  isReplicated: true,
  async start(route) {
    const servers = new ServerProcesses()
    const driver = builtDriver(servers.directory)
    const clients = await freeAddresses(6)
    const listening = clients.splice(3)
    const peers = listening.map((address) => `http://${route(address)}`)
    const cluster = peers.map((peer, k) => `node${k}=${peer}`).join(',')
    for (const [k, address] of clients.entries()) {
      await servers.start(address, 'etcd', [
        ...[`--name=node${k}`, `--initial-cluster=${cluster}`, '--logger=zap', '--log-level=error'],
        ...[`--listen-peer-urls=http://${listening[k]}`, `--initial-advertise-peer-urls=${peers[k]}`],
        ...[`--listen-client-urls=http://${address}`, `--advertise-client-urls=http://${address}`],
      ])
    }
    return servers.deployment(driver, async (address) => {
      const metrics = await fetch(`http://${address}/metrics`)
      return (await metrics.text()).includes('\netcd_server_is_leader 1')
    })
  },
}

/** Three nodes of Lockkeeper, with the driver for etcd. */
export const lockkeeperEtcd: LockService = {
  ...lockkeeper,
  packages: ['golang-go', 'golang-etcd-server-dev'],
  cycles: etcd.cycles,
  async start(route) {
    const cluster = await LocalCluster.start({ peerAddressSeenBy: (_, __, address) => route(address) })
    try {
      return deploymentOf(cluster, builtDriver(cluster.directory))
    } catch (error) {
      await cluster.stop()
      throw error
    }
  },
}

function builtDriver(directory: string): Deployment['driver'] {
  const program = join(directory, 'driver')
  const env = { ...process.env, ...GO_ENVIRONMENT }
  execFileSync('go', ['build', '-o', program, driverSource('etcd.go')], { env, stdio: 'pipe' })
  return [program]
}
