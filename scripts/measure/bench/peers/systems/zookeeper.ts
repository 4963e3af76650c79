import { mkdirSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { freeAddresses } from '../../../../../src/cli/local-cluster/free-ports.js'
import { portOf, ServerProcesses } from '../server-processes.js'
import type { LockService } from '../system.js'
import { installPinned } from './pinned.js'

export const zookeeper: LockService = {
  packages: ['a JDK', 'Maven'],
  cycles: ['own', 'hot', 'read-write', 'semaphore', 'churn'],
  isReplicated: true,
  // Each session takes two threads and three descriptors in the client.
  idleSessionsMax: 2_000,
  install: () => installPinned('zookeeper'),
  async start(route) {
    const { directory, version } = installPinned('zookeeper')
    const servers = new ServerProcesses()
    const java = ['-cp', `${directory}/*:${directory}`]
    const clients = await freeAddresses(9)
    const [elections, peers] = [clients.splice(6), clients.splice(3)]
    const membersFor = (self: number): string[] =>
      peers.map(
        (peer, k) =>
          `server.${k + 1}=${k === self ? peer : route(peer)}:${portOf(elections[k]!)};${clients[k]}`,
      )
    const settings = [
      'tickTime=2000',
      'initLimit=10',
      'syncLimit=5',
      'maxClientCnxns=0',
      'clientPortListenBacklog=1024',
      'admin.enableServer=false',
    ]
    for (const [k, address] of clients.entries()) {
      const data = join(servers.directory, `node${k}`)
      mkdirSync(data)
      writeFileSync(join(data, 'myid'), String(k + 1))
      writeFileSync(`${data}.cfg`, [`dataDir=${data}`, ...settings, ...membersFor(k)].join('\n'))
      await servers.start(address, 'java', [
        // As in zkServer.sh.
        '-Xmx1000m',
        ...java,
        'org.apache.zookeeper.server.quorum.QuorumPeerMain',
        `${data}.cfg`,
      ])
    }
    const driver = ['java', ...java, 'ZooKeeperDriver'] as const
    return { ...servers.deployment(driver, leads), release: `ZooKeeper ${version}` }
  },
}

/** Its workers have no threads. If it sustains a higher rate than `zookeeper`, the threads of that driver are the limit. */
export const zookeeperAsync: LockService = {
  ...zookeeper,
  cycles: ['own'],
  async start(route) {
    const deployment = await zookeeper.start(route)
    const [java, ...args] = deployment.driver
    return {
      ...deployment,
      driver: [java, '-Dasync=true', ...args],
      release: `${deployment.release} (async)`,
    }
  },
}

async function leads(address: string): Promise<boolean> {
  const socket = connect(Number(portOf(address)), '127.0.0.1')
  socket.write('srvr')
  return (await text(socket)).includes('Mode: leader')
}
