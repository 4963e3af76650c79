import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { encodeItems } from '../../../src/cluster/transport/codec.js'
import { encodeHello } from '../../../src/cluster/transport/hello.js'
import { FEATURE_LEVEL } from '../../../src/machine/cluster/feature-level.js'
import { encodeCommands } from '../../../src/replica/payload.js'
import { IdentityFile, openNodeDisk } from '../../../src/storage/node-disk/index.js'
import { assertLogged } from '../../support/harness/logged.js'
import { rawPeer } from '../../unit/cluster/transport/raw-peer.js'

const FIRST = 1_000_000_000
const AHEAD = 100

test('a command that only the leader may send is reported to the operator, and ends the stream of the node that forwarded it (fault 60)', {
  timeout: 60_000,
}, async () => {
  await using cluster = await LocalCluster.start()
  const leader = await cluster.settled()
  const from = (leader.id % cluster.nodes.length) + 1
  await cluster.node(from).stop()
  const { featureLevel: level, appliedIndex = 0 } = (await cluster.status(leader.id))!
  const { socket, welcomed, ended } = rawPeer(cluster.peerAddresses[leader.id - 1]!, [])
  try {
    socket.send(
      encodeHello({
        clusterId: 'local',
        from,
        to: leader.id,
        address: '',
        configIndex: 0,
        level: FEATURE_LEVEL,
        ...(await identityOf(cluster.dataDirectory(from), from)),
        lastIndex: appliedIndex + AHEAD,
      }),
    )
    await welcomed
    const commands = encodeCommands([{ op: 'raiseFeatureLevel', level: FEATURE_LEVEL + 1 }])
    socket.send(encodeItems([{ kind: 'forward', batch: { origin: from, first: FIRST, count: 1, commands } }]))
    assert.match(await ended, /breaks the protocol: it sent 'raiseFeatureLevel'/)
  } finally {
    socket.destroy()
  }
  await assertLogged(leader, /ignored a command that this sender may not propose/)
  assert.equal((await cluster.status(leader.id))?.featureLevel, level)
  // The real node can connect again.
  await cluster.node(from).start()
  await cluster.settled()
})

async function identityOf(directory: string, nodeId: number) {
  const disk = await openNodeDisk(directory, { clusterId: 'local', nodeId })
  const { disk: number } = disk.identity
  await disk.close()
  const { facts } = await IdentityFile.open(directory, number)
  return { disk: number, foundingId: facts.foundingId }
}
