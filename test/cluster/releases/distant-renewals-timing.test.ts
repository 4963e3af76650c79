// runner: full-only

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { TcpProxy } from '../../../scripts/cluster/tcp-proxy.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { ClientDriver, LANGUAGES, STEP_MS_MAX } from '../../clients/driver.js'
import { NO_TOOLS } from '../../clients/tools.js'
import { CURRENT_ETCDCTL, NO_CURRENT_CLIENTS } from '../../compatibility/etcd/programs.js'
import { configure } from '../../support/harness/configure.js'
import { Program } from '../../support/harness/program.js'
import { needsCommit, PREVIOUS, ReleasedBuild } from '../../support/harness/released-build.js'
import { releasedDrivers } from './released-clients.js'

const ROUND_TRIP_MS = 50
const TTLS_MS = [3_000, 10_000]
const WATCHED_MS = 30_000

/** Node 1 leads. Clients reach only node 2, and each attempt at another node is counted. Node 3 runs the earlier release. */
async function startDistant(released: ReleasedBuild) {
  const listen = () => Promise.all([1, 2, 3].map(() => TcpProxy.listen()))
  const [peers, clients] = await Promise.all([listen(), listen()])
  const cluster = await LocalCluster.create({ peerAddressSeenBy: (_, to) => peers[to - 1]!.address })
  for (const [k, client] of clients.entries()) {
    Object.assign(peers[k]!.delayMs, { forward: ROUND_TRIP_MS / 2, back: ROUND_TRIP_MS / 2 })
    peers[k]!.target = cluster.peerAddresses[k]!
    client.target = cluster.clientAddresses[k]!
    if (k !== 1) client.refuse()
    await configure(cluster, k + 1, { client: client.address, listen: { client: client.target } })
  }
  return {
    cluster,
    address: clients[1]!.address,
    connections: () => clients.map(({ accepted }) => accepted),
    async start() {
      // Upgraded nodes would found the cluster on a level that node 3 does not know.
      await Promise.all(cluster.nodes.map((node) => node.start({}, released.main)))
      await cluster.settled()
      for (const node of cluster.others(3)) {
        await node.kill('SIGTERM')
        await node.start()
        await cluster.settled()
      }
      await using transfer = new Program(process.execPath, [
        released.main,
        '--connect',
        cluster.addresses,
        'transfer',
        '1',
      ])
      await transfer.ended(STEP_MS_MAX)
      assert.equal((await cluster.settled()).id, 1)
    },
    async [Symbol.asyncDispose]() {
      await cluster.stop()
      await Promise.all([...peers, ...clients].map((proxy) => proxy[Symbol.asyncDispose]()))
    },
  }
}

test(`clients of ${PREVIOUS.version} and of etcd stay at a distant follower while they wait and renew`, {
  skip: needsCommit(PREVIOUS.commit) || NO_TOOLS || NO_CURRENT_CLIENTS,
  timeout: 900_000,
}, async (t) => {
  await using released = await ReleasedBuild.of(PREVIOUS.commit)
  const options = await releasedDrivers(PREVIOUS.commit, released)
  await using distant = await startDistant(released)
  await distant.start()
  const { address, cluster } = distant
  const holders: { name: string; driver: ClientDriver; token: number }[] = []
  const etcdHolders: Program[] = []
  for (const ttlMs of TTLS_MS) {
    for (const language of LANGUAGES) {
      const name = `${language}/${ttlMs}`
      const driver = await ClientDriver.connect(language, address, { ...options[language], ttlMs })
      t.after(() => driver[Symbol.asyncDispose]())
      const token = await driver.call('lock', { name })
      await driver.call('listen', { token })
      holders.push({ name, driver, token })
    }
    const etcd = new Program(CURRENT_ETCDCTL, [
      '--endpoints',
      address,
      'lock',
      `--ttl=${ttlMs / 1_000}`,
      `etcd-${ttlMs}`,
    ])
    t.after(() => etcd[Symbol.asyncDispose]())
    await etcd.line(/^etcd-/)
    etcdHolders.push(etcd)
  }
  // Each client tries the leader once.
  await sleep(5_000)
  const before = distant.connections()
  // A request that waits in a queue makes its client test the node with renewals.
  for (const [k, { driver }] of holders.entries()) void driver.call('lock', { name: holders.at(k - 1)!.name })
  await sleep(WATCHED_MS)

  assert.deepEqual(distant.connections(), before)
  for (const { name, driver, token } of holders)
    assert.deepEqual([name, driver.events, await driver.call('state', { token })], [name, [], 'held'])
  for (const etcd of etcdHolders) await assert.rejects(etcd.ended(1), 'etcdctl ends when it loses its lease')
  assert.equal((await cluster.status(3))?.version, PREVIOUS.version)
  assert.equal((await cluster.settled()).id, 1)
})
