import assert from 'node:assert/strict'
import { test } from 'node:test'
import { freeAddresses } from '../../../src/cli/local-cluster/free-ports.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { encodeHello } from '../../../src/cluster/transport/hello.js'
import { FEATURE_LEVEL } from '../../../src/machine/cluster/feature-level.js'
import { runCli } from '../../support/harness/cli.js'
import { rawPeer } from '../../unit/cluster/transport/raw-peer.js'

test('"members add" names a version that is too old, and does not wait for that node', async () => {
  await using cluster = await LocalCluster.start({ nodes: 1 })
  await cluster.settled()
  const add = ['members', 'add', '2', ...(await freeAddresses(2)), '--connect', cluster.addresses]
  assert.equal((await runCli([...add, '--learner'])).code, 0)

  const { socket, ended } = rawPeer(cluster.peerAddresses[0]!, [])
  const empty = { address: '', configIndex: 0, disk: 7, foundingId: 0, lastIndex: 0 }
  socket.send(encodeHello({ ...empty, clusterId: 'local', from: 2, to: 1, level: FEATURE_LEVEL - 1 }))
  assert.match(await ended, /upgrade it/)

  const { code, stderr } = await runCli([...add, '--timeout', '1h'])
  assert.equal(code, 64)
  assert.match(
    stderr,
    new RegExp(`its version knows feature level ${FEATURE_LEVEL - 1}.*upgrade and start it`),
  )
})
