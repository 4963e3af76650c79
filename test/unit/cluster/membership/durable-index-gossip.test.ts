import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { NodeId } from '../../../../raft/index.js'
import { open } from '../../machine/commands.js'
import type { Circumstances, HandDrivenNode } from '../../replica/hand-driven.js'
import { HandDrivenCluster } from '../../replica/hand-driven-cluster.js'

/** Reports are sent every 100 ms, and take a moment to arrive. */
const REPORTED_MS = 150
const TTL_MS = 3_600_000

describe('the durable index that nodes report to each other (fault 26)', () => {
  it('is sent by every node to all others, and not repeated without a change', async () => {
    const cluster = await start()
    await write(cluster, 1)
    await cluster.clock.pass(REPORTED_MS)
    for (const node of cluster.nodes)
      for (const { id, replica } of others(cluster, node))
        assert.equal(node.durableIndexGossip.byPeer.get(id), replica.status.commitIndex)
    const reports = countReports(cluster)
    await cluster.clock.pass(5_000)
    assert.equal(reports(), 0)
  })

  it('is sent at once after a pause, and every 100 ms while entries are written', async () => {
    const cluster = await start()
    await cluster.clock.pass(REPORTED_MS)
    const reports = countReports(cluster)
    await write(cluster, 1)
    await cluster.clock.pass(20)
    assert.equal(reports(), 6, 'from each to each')
    const beganMs = cluster.clock.nowMs()
    await write(cluster, 200)
    const rounds = Math.ceil((cluster.clock.nowMs() - beganMs) / 100) + 1
    assert.ok(reports() <= 6 * rounds, `${reports()} reports in ${rounds} rounds`)
  })

  it('covers only entries on the own disk, also for a leader that has committed more', async () => {
    const cluster = await start()
    await cluster.clock.pass(REPORTED_MS)
    const leader = await cluster.leader()
    const { lastIndex } = leader.replica.status
    leader.diskStalled = true
    leader.submit(open(50, TTL_MS))
    await cluster.until('it is committed', () => leader.replica.status.commitIndex > lastIndex, 500)
    await cluster.clock.pass(REPORTED_MS)
    for (const node of others(cluster, leader)) {
      assert.equal(node.durableIndexGossip.byPeer.get(leader.id), lastIndex)
      assert.ok(leader.durableIndexGossip.byPeer.get(node.id)! > lastIndex)
    }
  })

  it('never covers entries that a later leader truncates', async () => {
    const cluster = await start()
    await cluster.clock.pass(REPORTED_MS)
    const first = await cluster.leader()
    const { commitIndex } = first.replica.status
    cluster.isolate(first.id)
    for (let k = 0; k < 5; k++) {
      first.submit(open(60 + k, TTL_MS))
      await cluster.clock.pass(20)
    }
    assert.equal(first.disk.entries.at(-1)!.index, commitIndex + 5, 'they are on its disk')
    const led = () => others(cluster, first).some(({ replica }) => replica.status.serving)
    await cluster.until('another leads', led)
    cluster.heal()
    for (const { id } of others(cluster, first)) first.durableIndexGossip.onConnected(id)
    await cluster.clock.pass(2)
    for (const node of others(cluster, first))
      assert.equal(node.durableIndexGossip.byPeer.get(first.id), commitIndex)
    await cluster.agree()
    await cluster.clock.pass(REPORTED_MS)
    assertDurable(cluster)
    await first.restart()
    assertDurable(cluster)
  })

  it('covers an installed snapshot, also after a restart', async () => {
    const cluster = await start({ checkpointBytes: 4_000 })
    await write(cluster, 1)
    const leader = await cluster.leader()
    const [lost] = others(cluster, leader)
    cluster.isolate(lost!.id)
    while ((leader.disk.start?.index ?? 0) <= lost!.replica.status.lastIndex) await write(cluster, 50)
    cluster.heal()
    await cluster.until('it has installed the snapshot', () => lost!.restored > 0)
    await cluster.agree()
    await cluster.clock.pass(REPORTED_MS)
    for (const node of others(cluster, lost!))
      assert.equal(node.durableIndexGossip.byPeer.get(lost!.id), lost!.replica.status.commitIndex)
    await lost!.restart()
    assertDurable(cluster)
  })

  it('is sent again to a restarted peer, which ignores outdated reports', async () => {
    const cluster = await start()
    await cluster.clock.pass(REPORTED_MS)
    const [one, two] = cluster.nodes
    const index = one!.durableIndexGossip.byPeer.get(2)!
    await one!.restart()
    assert.equal(one!.durableIndexGossip.byPeer.size, 0)
    two!.durableIndexGossip.onConnected(1)
    await cluster.clock.pass(5)
    assert.equal(one!.durableIndexGossip.byPeer.get(2), index)
    one!.durableIndexGossip.onReceived(2, { kind: 'durable_index', index: index - 1 })
    assert.equal(one!.durableIndexGossip.byPeer.get(2), index)
  })
})

async function start(circumstances: Circumstances = {}): Promise<HandDrivenCluster> {
  const cluster = await HandDrivenCluster.start(3, circumstances)
  await cluster.leader()
  return cluster
}

let keys = 0

/** Writes this number of entries, one after the other. */
async function write(cluster: HandDrivenCluster, entries: number): Promise<void> {
  const leader = await cluster.leader()
  for (let k = 0; k < entries; k++) {
    const replies = leader.submit(open(1_000 + keys++, TTL_MS))
    await cluster.until('it is done', () => replies.length === 1)
  }
}

function others(cluster: HandDrivenCluster, { id }: HandDrivenNode): HandDrivenNode[] {
  return cluster.nodes.filter((node) => node.id !== id)
}

/** Every reported index is on the disk of the node that has reported it. */
function assertDurable(cluster: HandDrivenCluster): void {
  for (const node of cluster.nodes)
    for (const [id, index] of node.durableIndexGossip.byPeer) assert.ok(endOf(cluster, id) >= index)
}

function endOf(cluster: HandDrivenCluster, id: NodeId): number {
  const { entries, start } = cluster.node(id).disk
  return entries.at(-1)?.index ?? start?.index ?? 0
}

function countReports(cluster: HandDrivenCluster): () => number {
  let reports = 0
  cluster.copies = ({ kind }) => {
    if (kind === 'durable_index') reports++
    return 1
  }
  return () => reports
}
