import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { type HandDrivenNode, open } from './hand-driven.js'
import { HandDrivenCluster } from './hand-driven-cluster.js'

const WRITE_MS = 2_000

async function start() {
  const cluster = await HandDrivenCluster.start(3)
  const leader = await cluster.leader()
  await cluster.clock.pass(WRITE_MS)
  const followers = cluster.nodes.filter((node) => node !== leader)
  const syncAfter = async (ms: number, nodes: readonly HandDrivenNode[]) => {
    await cluster.clock.pass(ms)
    for (const node of nodes) await node.sync()
    await cluster.clock.pass(10)
  }
  return { cluster, leader, followers, syncAfter }
}

describe('a request that arrives in the first slow write of the leader (P10)', () => {
  it('shares the next write with a change of the voters', async () => {
    const { cluster, leader, followers, syncAfter } = await start()
    for (const node of cluster.nodes) node.diskStalled = true
    leader.submit(open(1))
    await cluster.clock.pass(10)
    const replies = leader.submit(open(2))
    await cluster.clock.pass(WRITE_MS / 2)
    leader.replica.reconfigure({ voters: [leader.id, followers[0]!.id].sort(), learners: [] }, assert.fail)
    await syncAfter(WRITE_MS / 2, cluster.nodes)
    await syncAfter(WRITE_MS, cluster.nodes)
    assert.equal(replies[0]?.kind, 'opened')
  })

  it('is in the next write of followers that are one write behind', async () => {
    const { cluster, leader, followers, syncAfter } = await start()
    for (const node of followers) node.diskStalled = true
    leader.submit(open(1))
    await cluster.clock.pass(10)
    leader.diskStalled = true
    leader.submit(open(2))
    await cluster.clock.pass(10)
    const replies = leader.submit(open(3))
    await syncAfter(WRITE_MS - 20, followers)
    await syncAfter(0, [leader])
    await syncAfter(WRITE_MS - 20, followers)
    assert.equal(replies[0]?.kind, 'opened')
  })
})
