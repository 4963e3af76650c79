import { mkdirSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { freeAddresses } from '../../../../../src/cli/local-cluster/free-ports.js'
import { driverSource, portOf, ServerProcesses } from '../server-processes.js'
import type { LockService } from '../system.js'

const JARS = ['zookeeper', 'slf4j-nop', 'netty-codec', 'netty-resolver', 'netty-transport-native-unix-common']
  .map((name) => `/usr/share/java/${name}.jar`)
  .join(':')

export const zookeeper: LockService = {
  packages: ['libzookeeper-java', 'default-jdk-headless'],
  cycles: ['own', 'hot', 'read-write', 'semaphore', 'churn'],
  isReplicated: true,
  // Each session takes two threads and three descriptors in the client.
  idleSessionsMax: 2_000,
  async start(route) {
    const servers = new ServerProcesses()
    const java = ['-cp', `${JARS}:${servers.directory}`]
    servers.prepare('javac', [...java, '-d', '.', driverSource('ZooKeeperDriver.java')])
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
        ...java,
        'org.apache.zookeeper.server.quorum.QuorumPeerMain',
        `${data}.cfg`,
      ])
    }
    // A driver ends before the optimizing compiler pays off: without it, a cycle takes a third less of its CPU.
    const driver = ['java', '-XX:TieredStopAtLevel=1', ...java, 'ZooKeeperDriver'] as const
    return servers.deployment(driver, async (address) => {
      const socket = connect(Number(portOf(address)), '127.0.0.1')
      socket.write('srvr')
      return (await text(socket)).includes('Mode: leader')
    })
  },
}
