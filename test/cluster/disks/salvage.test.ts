// runner: full-only

import assert from 'node:assert/strict'
import { readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { runCli } from '../../support/harness/cli.js'
import { flipByteOf, segmentsIn } from '../../support/harness/damage.js'
import { assertLogged } from '../../support/harness/logged.js'

const configOf = ({ directory }: LocalCluster, id: number) => join(directory, `node-${id}.yaml`)

async function onNode(cluster: LocalCluster, id: number, args: string[], expected = 0): Promise<string> {
  const { code, stdout, stderr } = await runCli([
    ...args,
    '--config',
    configOf(cluster, id),
    '--node',
    String(id),
  ])
  assert.equal(code, expected, stderr)
  return stdout + stderr
}

/** Takes a lock, and does a piece of work unless the cluster has its result. */
async function work(cluster: LocalCluster): Promise<{ token: number; hasRun: boolean }> {
  await using keeper = await connect(cluster.addresses)
  let hasRun = false
  await keeper.once(
    'invoice',
    () => {
      hasRun = true
    },
    { ttl: '1h' },
  )
  return { token: (await keeper.lock('the-payout')).token, hasRun }
}

test('a single node logs a torn write, and is salvaged after damage, with greater tokens', {
  timeout: 120_000,
}, async () => {
  await using cluster = await LocalCluster.start({ nodes: 1 })
  const [node, directory] = [cluster.node(1), cluster.dataDirectory(1)]
  await node.stop()
  const { path, bytes } = (await segmentsIn(directory)).at(-1)!
  await writeFile(path, bytes.fill('x', bytes.length - 512))
  assert.match(await onNode(cluster, 1, ['salvage'], 66), /is not damaged/)
  await node.start()
  const before = await work(cluster)
  await assertLogged(node, /dropped a torn write/)
  await node.kill()

  await flipByteOf('the-payout', directory)
  await assert.rejects(node.start())
  await assertLogged(node, /lockkeeper salvage/)
  assert.match(await onNode(cluster, 1, ['salvage']), /Kept: 1 stored result/)
  await node.start()
  const after = await work(cluster)
  assert.ok(after.token > before.token && !after.hasRun)
})

test('a larger cluster continues from a salvaged backup, or from nothing, with greater tokens', {
  timeout: 180_000,
}, async () => {
  await using cluster = await LocalCluster.start()
  const killAll = () => Promise.all(cluster.nodes.map((node) => node.kill()))
  async function restore(...command: string[]) {
    for (const { id } of cluster.nodes) {
      const file = configOf(cluster, id)
      await writeFile(
        file,
        (await readFile(file, 'utf8'))
          .replace('id: local', 'id: local-next')
          .replace('tokensFromClock: false', 'tokensFromClock: true'),
      )
      await rm(cluster.dataDirectory(id), { recursive: true })
      await onNode(cluster, id, command)
    }
    await Promise.all(cluster.nodes.map((node) => node.start()))
    await cluster.leader()
    return await work(cluster)
  }

  const first = await work(cluster)
  const { id } = await cluster.leader()
  await killAll()
  await flipByteOf('the-payout', cluster.dataDirectory(id))
  assert.match(await onNode(cluster, id, ['salvage'], 70), /has other nodes/)
  const file = join(cluster.directory, 'survivor')
  await onNode(cluster, id, ['salvage', '--backup', file])
  const second = await restore('restore', file)
  assert.ok(second.token > first.token && !second.hasRun)

  await killAll()
  const third = await restore('init')
  assert.ok(third.token > second.token && third.hasRun)
})
