import assert from 'node:assert/strict'
import { test } from 'node:test'
import { EXIT } from '../../../src/cli/exit-codes.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect, type Lock } from '../../../src/client/index.js'
import { effort, fullTest } from '../../support/full-run.js'
import { agree } from '../../support/harness/agreement.js'
import { runCli } from '../../support/harness/cli.js'
import {
  flipByteOf,
  flipByteOfCheckpoint,
  flipByteOfLog,
  writesAreCounted,
  zeroTailOfLog,
} from '../../support/harness/damage.js'
import { eventually } from '../../support/harness/eventually.js'
import { assertHeld, hold } from '../../support/harness/held-locks.js'
import { assertNothingLost, Load } from '../../support/harness/load.js'
import { churn, MIB_BEYOND, SMALL } from '../../support/harness/log-growth.js'
import { assertLogged } from '../../support/harness/logged.js'
import { areVoters } from '../../support/harness/voters.js'

const TTL_MS = 120_000
const REPAIR_MS = 60_000
const HELD = 300
const EACH_ROUND = 150
const RESTORED = /the disk is restored: the node continues as the same member/

/** Damages the disk of a node. `names`: the newest locks. */
type Damage = (names: readonly string[], directory: string) => Promise<void>

const at =
  (k: number): Damage =>
  (names, directory) =>
    flipByteOf(names[k]!, directory)
const ROUNDS: readonly [what: string, damages: readonly Damage[]][] = [
  ['each at another entry', [at(50), at(80), at(110)]],
  ['two at one entry; the third disk is intact', [at(50), at(50)]],
  [
    'two at one entry; the third disk has lost the end of its log, but still has this entry',
    [at(5), at(5), endLost],
  ],
]

test('disks that are all damaged, but not all at one entry, are restored from each other (fault 31)', {
  timeout: 300_000,
}, async (t) => {
  await using cluster = await LocalCluster.start()
  await using keeper = await connect(cluster.addresses, { ttlMs: TTL_MS, connectTimeoutMs: TTL_MS })
  const locks: Lock[] = []
  for (const [what, damages] of effort(ROUNDS.slice(0, 1), ROUNDS)) {
    // Nodes that are up to date write each entry separately. One that catches up writes all at once, and one damaged byte affects all.
    await areVoters(cluster)
    await cluster.settled()
    const names = Array.from({ length: EACH_ROUND }, (_, k) => `kept/${1_000 + locks.length + k}`)
    for (const name of names) locks.push(await keeper.lock(name))
    await cluster.settled()
    for (const { id } of cluster.nodes) await writesAreCounted(cluster.dataDirectory(id))
    const from = cluster.nodes.map((node) => node.output().length)
    await Promise.all(cluster.nodes.map((node) => node.kill()))
    for (const [k, damage] of damages.entries()) {
      await damage(names, cluster.dataDirectory(k + 1))
      assert.equal(await verifyExit(cluster.dataDirectory(k + 1)), EXIT.damaged)
    }
    const startedMs = performance.now()
    await startDamaged(cluster)
    t.diagnostic(`${what}: a leader after ${Math.round(performance.now() - startedMs)} ms`)
    const restored = cluster.nodes.filter((node, k) => RESTORED.test(node.output(from[k])))
    assert.ok(restored.length > 0, `${what}: without it there is no majority`)
    for (const {
      names: [name],
      token,
    } of locks) {
      const { holders } = await keeper.get(name!)
      assert.equal(holders[0]?.token, token)
    }
    const next = await keeper.withLock('next', async ({ token }) => token)
    assert.ok(locks.every(({ token, state }) => state === 'held' && token < next))
  }
  await keeper.close()
  await assertAllSound(cluster)
})

function endLost(_: readonly string[], directory: string): Promise<void> {
  return zeroTailOfLog(directory, EACH_ROUND / 3)
}

fullTest(
  'a checkpoint and two records damaged on one node each, under load, are restored from each other (fault 31)',
  {
    timeout: 240_000,
  },
  async (t) => {
    await using cluster = await LocalCluster.start(SMALL)
    await using keeper = await connect(cluster.addresses, { ttlMs: TTL_MS })
    const held = await hold(keeper, HELD)
    await using load = await Load.start(cluster, [], TTL_MS)
    const damages = [
      flipByteOfCheckpoint,
      (directory: string) => flipByteOfLog(directory, 0.9),
      flipByteOfLog,
    ]
    await churn(keeper, MIB_BEYOND)
    await load.progress()
    await Promise.all(cluster.nodes.map((node) => node.kill()))
    for (const [k, damage] of damages.entries()) await damage(cluster.dataDirectory(k + 1))
    const found = await Promise.all(cluster.nodes.map(({ id }) => verifyExit(cluster.dataDirectory(id))))
    assert.deepEqual(found, [EXIT.damaged, EXIT.damaged, EXIT.damaged])
    await startDamaged(cluster)
    await assertLogged(cluster.nodes, RESTORED)
    await assertHeld(keeper, held)
    await Promise.all(held.map((lock) => lock.release()))
    await assertNothingLost(t, load)
    await keeper.close()
    await assertAllSound(cluster)
  },
)

test('a single node continues if its checkpoint has what its log has lost (fault 31)', {
  timeout: 120_000,
}, async () => {
  await using cluster = await LocalCluster.start({ ...SMALL, nodes: 1, logLevel: 'debug' })
  await using keeper = await connect(cluster.addresses, { ttlMs: TTL_MS, connectTimeoutMs: TTL_MS })
  const [node, directory] = [cluster.node(1), cluster.dataDirectory(1)]
  const early = await keeper.lock('early')
  await churn(keeper, 1)
  await eventually('there is a checkpoint', REPAIR_MS, () =>
    /checkpoint written/.test(node.output()) ? true : undefined,
  )
  await node.kill()
  await flipByteOf('early', directory)
  assert.equal(await verifyExit(directory), EXIT.damaged)
  await node.start()
  await assertLogged(node, RESTORED)
  const { holders } = await keeper.get('early')
  assert.equal(holders[0]?.token, early.token)
  await early.release()
  await keeper.close()
  await assertAllSound(cluster)
})

/** Resolves when there is a leader. Until then no node is ready, which takes longer than a start usually may. */
async function startDamaged(cluster: LocalCluster): Promise<void> {
  const starts = cluster.nodes.map((node) => node.start().catch(() => {}))
  await eventually('there is a leader', REPAIR_MS, () => cluster.leader().catch(() => undefined))
  await Promise.all(starts)
}

/** All nodes have applied the same entries, and stop without errors; their disks are intact. */
async function assertAllSound(cluster: LocalCluster): Promise<void> {
  await agree(cluster)
  await Promise.all(cluster.nodes.map((node) => node.stop()))
  for (const node of cluster.nodes) {
    assert.doesNotMatch(node.output(), /two nodes have computed different states|has diverged/)
    assert.equal(await verifyExit(cluster.dataDirectory(node.id)), 0)
  }
}

async function verifyExit(directory: string): Promise<number | null> {
  const { code } = await runCli(['verify', '--data', directory])
  return code
}
