import assert from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { stringify } from 'yaml'
import { TcpProxy } from '../../../scripts/cluster/tcp-proxy.js'
import { freeAddresses } from '../../../src/cli/local-cluster/free-ports.js'
import { NodeProcess } from '../../../src/cli/local-cluster/node-process.js'
import { connect } from '../../../src/client/index.js'
import { initNode } from '../../support/harness/init.js'

/** As with the published ports of containers: nodes listen at addresses that nobody else knows. */
test('nodes can be reached at other addresses than those at which they listen', {
  timeout: 60_000,
}, async () => {
  const directory = await mkdtemp(join(tmpdir(), 'lockkeeper-published-'))
  const inner = await freeAddresses(6)
  const published = await Promise.all(inner.map((address) => TcpProxy.listen(address)))
  const members = [1, 2, 3].map((id) => ({
    id,
    peer: published[id - 1]!.address,
    client: published[id + 2]!.address,
    data: join(directory, `${id}`),
  }))
  const nodes: NodeProcess[] = []
  for (const { id } of members) {
    const listen = { peer: inner[id - 1], client: inner[id + 2] }
    const configFile = join(directory, `${id}.yaml`)
    // Others need not know where this node listens.
    const own = members.map((member) => (member.id === id ? { ...member, listen } : member))
    await writeFile(
      configFile,
      stringify({ cluster: { id: 'published', tokensFromClock: false }, nodes: own }),
    )
    await initNode(configFile, id)
    nodes.push(new NodeProcess({ id, configFile, logFile: join(directory, `${id}.log`) }))
  }
  await Promise.all(nodes.map((node) => node.start()))
  const keeper = await connect(members.map(({ client }) => client))
  const lock = await keeper.lock('a')
  assert.equal(lock.token, 1)
  const { topology } = await keeper.status()
  assert.deepEqual(
    topology?.members.map(({ clientAddress, peerAddress }) => [clientAddress, peerAddress]),
    members.map(({ client, peer }) => [client, peer]),
  )
  await keeper.close({ waitFor: 'work' })
  await Promise.all(nodes.map((node) => node.stop()))
  for (const proxy of published) await proxy[Symbol.asyncDispose]()
  await rm(directory, { recursive: true })
})
