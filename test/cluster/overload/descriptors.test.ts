import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createConnection, type Socket } from 'node:net'
import { it } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { hostOf, portOf } from '../../../src/platform/dns/names.js'
import { eventually } from '../../support/harness/eventually.js'

/** When Node.js starts, it opens all files of the program at once, more than 150. */
const DESCRIPTORS = 256
const SILENT_PER_PORT = 240
/** Enough data for checkpoints, for which LevelDB opens new files. */
const LOCKS = 300
const DATA = 'x'.repeat(16_000)

async function openSocket(address: string): Promise<Socket> {
  const socket = createConnection(portOf(address), hostOf(address))
  await once(socket, 'connect')
  return socket
}

it('connections never take the descriptors that a node needs for its log (ulimit -n 256)', {
  timeout: 120_000,
}, async () => {
  await using cluster = await LocalCluster.create({ nodes: 1, descriptorsMax: DESCRIPTORS, checkpointMiB: 1 })
  const node = cluster.node(1)
  await node.start()
  await cluster.leader()
  const ports = [...cluster.clientAddresses, ...cluster.peerAddresses, ...cluster.adminAddresses]
  const silent: Socket[] = []
  for (let k = 0; k < SILENT_PER_PORT; k++) {
    const opened = await Promise.allSettled(ports.map(openSocket))
    for (const each of opened) if (each.status === 'fulfilled') silent.push(each.value)
  }
  for (const socket of silent) socket.on('error', () => undefined).resume()

  const adminPort = portOf(cluster.adminAddresses[0]!)
  const ofOperators = silent.filter(({ remotePort }) => remotePort === adminPort)
  const isLimited = () =>
    ofOperators.filter(({ destroyed }) => !destroyed).length <= DESCRIPTORS / 8 || undefined
  // Silent connections are closed anyway after 10 s.
  await eventually('the port for operators has closed those beyond its share', 5_000, isLimited)
  const keeper = await connect(cluster.addresses)
  for (let k = 0; k < LOCKS; k++) {
    const lock = await keeper.lock(`lock/${k % 10}`, { data: DATA })
    await lock.release()
  }
  const { clientPort, peerPort, descriptorsMax } = (await cluster.status(1))!
  assert.equal(descriptorsMax, DESCRIPTORS)
  for (const port of [clientPort!, peerPort!]) {
    assert.ok(port.connections <= port.connectionsMax, JSON.stringify(port))
    assert.ok(port.connectionsClosed > 0, JSON.stringify(port))
  }
  await keeper.close()
  assert.ok(node.isRunning, node.output().slice(-2_000))
  for (const socket of silent) socket.destroy()
})
