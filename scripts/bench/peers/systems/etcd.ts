import { join } from 'node:path'
import { freeAddresses } from '../../../../src/cli/local-cluster/free-ports.js'
import { driverSource, ServerProcesses } from '../server-processes.js'
import type { LockService } from '../system.js'

/** Where Debian installs the sources of Go libraries. */
const GO = { GO111MODULE: 'off', GOPATH: '/usr/share/gocode' }

export const etcd: LockService = {
  packages: ['etcd-server', 'golang-go', 'golang-etcd-server-dev'],
  cycles: ['own', 'hot', 'churn'],
  isReplicated: true,
  async start() {
    const servers = new ServerProcesses()
    servers.prepare('go', ['build', '-o', 'driver', driverSource('etcd.go')], {
      env: { ...process.env, ...GO },
    })
    const clients = await freeAddresses(6)
    const peers = clients.splice(3).map((address) => `http://${address}`)
    const cluster = peers.map((peer, k) => `node${k}=${peer}`).join(',')
    for (const [k, address] of clients.entries()) {
      await servers.start(address, 'etcd', [
        ...[`--name=node${k}`, `--initial-cluster=${cluster}`, '--logger=zap', '--log-level=error'],
        ...[`--listen-peer-urls=${peers[k]}`, `--initial-advertise-peer-urls=${peers[k]}`],
        ...[`--listen-client-urls=http://${address}`, `--advertise-client-urls=http://${address}`],
      ])
    }
    return servers.deployment([join(servers.directory, 'driver')], async (address) => {
      const metrics = await fetch(`http://${address}/metrics`)
      return (await metrics.text()).includes('\netcd_server_is_leader 1')
    })
  },
}
