// runner: full-only

import assert from 'node:assert/strict'
import { cp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { parse, stringify } from 'yaml'
import { freeAddresses } from '../../../src/cli/local-cluster/free-ports.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { NodeProcess } from '../../../src/cli/local-cluster/node-process.js'
import { connect } from '../../../src/client/index.js'
import { runCli } from '../../support/harness/cli.js'
import { eventually } from '../../support/harness/eventually.js'
import { assertLogged } from '../../support/harness/logged.js'
import { areVoters } from '../../support/harness/voters.js'

/** A copy of the machine of node 3, from before the last writes. It listens where its peers don't look for it. */
async function copyOfThree(cluster: LocalCluster): Promise<{ copy: NodeProcess; data: string }> {
  const data = join(cluster.directory, 'copy')
  await cluster.node(3).stop()
  await cp(cluster.dataDirectory(3), data, { recursive: true })
  await cluster.node(3).start()
  await using keeper = await connect(cluster.addresses)
  for (let k = 0; k < 20; k++) await keeper.withLock('work', () => {})
  await cluster.settled()
  const [admin, peer, client] = await freeAddresses(3)
  const config = parse(await readFile(join(cluster.directory, 'node-3.yaml'), 'utf8'))
  Object.assign(config.nodes[2], { data, admin, listen: { peer, client } })
  const configFile = join(cluster.directory, 'copy.yaml')
  await writeFile(configFile, stringify(config))
  return { copy: new NodeProcess({ id: 3, configFile, logFile: join(cluster.directory, 'copy.log') }), data }
}

test('a copy exits with 78, and evicts nobody although a supervisor restarts it while the real node is down', {
  timeout: 180_000,
}, async (t) => {
  await using cluster = await LocalCluster.start()
  const { copy, data } = await copyOfThree(cluster)
  t.after(() => copy.kill())
  await copy.start()
  assert.equal((await copy.ended)?.code, 78)
  await cluster.node(3).stop()
  for (let restart = 0; restart < 3; restart++) {
    await assert.rejects(copy.start(), /node 3 was found running elsewhere.*delete \S+runs-elsewhere/)
    assert.equal((await copy.ended)?.code, 78)
  }
  await cluster.node(3).start()
  await areVoters(cluster, [3])

  await cluster.node(3).stop()
  await rm(join(data, 'runs-elsewhere'))
  await copy.start()
  await eventually(
    'the copy begins to take the place of the node, as the operator wants',
    60_000,
    async () => {
      const { stdout } = await runCli(['members', '--connect', cluster.addresses])
      return /3#1 +learner/.test(stdout) || undefined
    },
  )
  await copy.kill()
  await cluster.node(3).start()
  await areVoters(cluster, [2_003])
})

test('a voter that loses its disk again and again while it rejoins ends as a voter', {
  timeout: 180_000,
}, async () => {
  await using cluster = await LocalCluster.start()
  const node = cluster.node(3)
  await cluster.settled()
  for (const step of [/as its next incarnation/, /as its next incarnation.*is ready/s, /"members".*\d003/]) {
    await node.kill()
    await rm(cluster.dataDirectory(3), { recursive: true })
    const from = node.output().length
    await node.start()
    await assertLogged(node, step, from)
  }
  await areVoters(cluster)
  await cluster.node(1).kill()
  await using keeper = await connect(cluster.addresses)
  await keeper.withLock('with two of three', () => {})
})

test('status names a missing voter, and "members add" takes a removed number back on a new disk', {
  timeout: 120_000,
}, async () => {
  await using cluster = await LocalCluster.start()
  const run = (...args: string[]) => runCli([...args, '--connect', cluster.addresses])
  await cluster.settled()
  assert.doesNotMatch((await run('status')).stdout, /voters/)
  await cluster.node(3).stop()
  assert.equal((await run('members', 'remove', '3')).code, 0)
  assert.match((await run('status')).stdout, /has only 2 of 3 voters.*\n {2}Add a node/)
  await rm(cluster.dataDirectory(3), { recursive: true })
  await cluster.node(3).start()
  const added = await run('members', 'add', '3', cluster.peerAddresses[2]!, cluster.clientAddress(3))
  assert.equal(added.code, 0, added.stderr)
  await areVoters(cluster, [1_003])
  assert.doesNotMatch((await run('status')).stdout, /voters/)
})

test('a node that rejoins keeps no permission to found a cluster', { timeout: 120_000 }, async () => {
  await using cluster = await LocalCluster.start()
  const data = cluster.dataDirectory(3)
  await cluster.settled()
  for (const node of cluster.nodes) await node.stop()
  await rm(data, { recursive: true })
  const init = await runCli(['init', '--config', join(cluster.directory, 'node-3.yaml'), '--node', '3'])
  assert.match(init.stdout, /may found/)
  for (const node of cluster.nodes) await node.start()
  await areVoters(cluster, [1_003])
  assert.ok(!(await readdir(data)).includes('may-found'))
})

test('status shows that a node runs while it waits for a leader to rejoin', {
  timeout: 120_000,
}, async () => {
  await using cluster = await LocalCluster.start()
  await cluster.settled()
  await cluster.node(2).stop()
  await cluster.node(3).stop()
  await writeFile(join(cluster.dataDirectory(3), 'identity'), 'damaged')
  const started = cluster
    .node(3)
    .start()
    .catch(() => undefined)
  const text = await eventually('node 3 replies', 60_000, async () => {
    const { stdout } = await runCli(['status', '--connect', cluster.addresses])
    return /There is no leader.*Node 3 runs, but/s.test(stdout) ? stdout : undefined
  })
  assert.match(text, /Start node 2 \(\S+\)\. /)
  await cluster.node(2).start()
  await areVoters(cluster, [1_003])
  await started
})
