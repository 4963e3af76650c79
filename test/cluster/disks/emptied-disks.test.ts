import assert from 'node:assert/strict'
import { randomInt } from 'node:crypto'
import { cp, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { effort, fullTest } from '../../support/full-run.js'
import { eventually } from '../../support/harness/eventually.js'
import { assertLogged } from '../../support/harness/logged.js'
import { areVoters } from '../../support/harness/voters.js'

const ROUNDS = effort(1, 2)
const LOCKS = 100
/** Longer than any election: by then, a node that votes on an empty disk has done so. */
const HEAD_START_MS = 3_000
const WORK_MS = 2_000
const REPORTED_MS = 10_000
const RANDOM_LOSSES = 8

/** Once the disk of node 3 is gone, what nodes 1 and 3 acknowledged is on node 1 alone, and node 2 has never received it. */
test('a node on an emptied disk does not elect a node that restarted with it and lacks what it had acknowledged (fault 17)', {
  timeout: 240_000,
}, async (t) => {
  for (let round = 0; round < ROUNDS; round++) {
    await using cluster = await LocalCluster.start()
    const first = await acquired(cluster, 'first', LOCKS)
    await cluster.settled()
    await cluster.node(2).kill()
    const second = await acquired(cluster, 'second', LOCKS)
    assert.ok(second > first)
    await Promise.all([1, 3].map((id) => cluster.node(id).kill()))
    await rm(cluster.dataDirectory(3), { recursive: true })
    await Promise.all([2, 3].map((id) => cluster.node(id).start()))
    await sleep(HEAD_START_MS)
    await cluster.node(1).start()
    const third = await acquired(cluster, 'third', 1)
    t.diagnostic(`round ${round}: tokens up to ${first}, ${second}, then ${third}`)
    assert.ok(third > second, `token ${third} after ${second}: what was acknowledged is lost`)
  }
})

test('a planned replacement of a disk logs no error and no advice', { timeout: 120_000 }, async () => {
  await using cluster = await LocalCluster.start()
  await acquired(cluster, 'before', LOCKS)
  await cluster.settled()
  await replaceDisk(cluster, 3)
  await assertLogged(cluster.node(3), /rejoins by itself.*has rejoined the cluster/s)
  for (const node of cluster.nodes)
    assert.doesNotMatch(
      node.output(),
      /"level":"(error|fatal)"|"stack"|is lost|members add|empty the directory/,
    )
})

fullTest('a node on a new disk logs an error if it cannot rejoin', { timeout: 120_000 }, async () => {
  await using cluster = await LocalCluster.start()
  await acquired(cluster, 'before', LOCKS)
  await cluster.settled()
  await cluster.node(1).stop()
  await replaceDisk(cluster, 3)
  await eventually(
    'node 3 logs an error',
    60_000,
    () =>
      /"level":"error".*no leader that this node could rejoin/.exec(cluster.node(3).output()) ?? undefined,
  )
})

fullTest(
  'a node votes for nobody after one peer has reported its earlier copy, whichever nodes restart (fault 26)',
  {
    timeout: 120_000,
  },
  async () => {
    await using cluster = await LocalCluster.start()
    const [directory, copy] = [cluster.dataDirectory(3), join(cluster.directory, 'earlier')]
    await acquired(cluster, 'first', LOCKS)
    await cluster.node(3).stop()
    await cp(directory, copy, { recursive: true })
    await cluster.node(3).start()
    await cluster.settled()
    // Node 3 reports its durable index to its peers every tenth of a second.
    let second = 0
    for (const endMs = performance.now() + WORK_MS; performance.now() < endMs;)
      second = await acquired(cluster, 'second', 1)
    await Promise.all([2, 3].map((id) => cluster.node(id).kill()))
    await rm(directory, { recursive: true })
    await rename(copy, directory)
    await cluster.node(3).start()
    await eventually('node 1 reports the loss to node 3', REPORTED_MS, () =>
      /fenced off.*/.test(cluster.node(3).output()) ? true : undefined,
    )
    // From now on only node 3 itself remembers what it had.
    await Promise.all([1, 3].map((id) => cluster.node(id).kill()))
    await Promise.all([2, 3].map((id) => cluster.node(id).start()))
    await sleep(HEAD_START_MS)
    for (const id of [2, 3]) assert.equal((await cluster.status(id))?.topology?.leaderId, 0)
    await cluster.node(1).start()
    assert.ok((await acquired(cluster, 'third', 1)) > second)
  },
)

fullTest(
  'a cluster recovers from any sequence of lost disks, one at a time (faults 17, 30)',
  {
    timeout: 280_000,
  },
  async (t) => {
    await using cluster = await LocalCluster.start()
    let token = await acquired(cluster, 'before', LOCKS)
    const members = [1, 2, 3]
    // The last ones are lost by nodes whose peers have all been rebuilt since the nodes were started.
    const losers = [...Array.from({ length: RANDOM_LOSSES }, () => randomInt(1, 4)), 2, 3, 1, 1]
    t.diagnostic(`the disks of nodes ${losers} are lost`)
    for (const id of losers) {
      await cluster.node(id).kill()
      await rm(cluster.dataDirectory(id), { recursive: true })
      await cluster.node(id).start()
      members[id - 1]! += 1_000
      await areVoters(cluster, members)
      const next = await acquired(cluster, `loss/${members}`, 1)
      assert.ok(next > token)
      token = next
    }
  },
)

/** Acquires this many locks, each with its own name, and returns the greatest token. */
async function acquired(cluster: LocalCluster, prefix: string, count: number): Promise<number> {
  await using keeper = await connect(cluster.addresses)
  const locks = await Promise.all(Array.from({ length: count }, (_, k) => keeper.lock(`${prefix}/${k}`)))
  return Math.max(...locks.map(({ token }) => token))
}

/** Follows "A node's disk has died" in docs/operate/disasters.md. */
async function replaceDisk(cluster: LocalCluster, id: number): Promise<void> {
  await cluster.node(id).stop()
  await rm(cluster.dataDirectory(id), { recursive: true })
  await cluster.node(id).start()
}
