import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Command } from '../../../../src/machine/commands/command.js'
import { waitOf, withWait } from '../../../../src/replica/batch-wait.js'
import { commandsOf, encodeCommands } from '../../../../src/replica/payload.js'
import { testCluster } from '../../../../src/testing/index.js'
import { acquire } from '../../machine/commands.js'
import { ServedNode } from '../../service/served-node.js'
import { frameOf, streamByHand } from '../../service/stream-by-hand.js'
import { HandDrivenNode, keepAlive, open } from '../hand-driven.js'
import { HandDrivenCluster } from '../hand-driven-cluster.js'

/** No entry is written for the time alone. */
const QUIET = { failoverAllowanceMs: 3_600_000 }
const RENEWAL = keepAlive(1, 101)

/** The result gets the time that the reply took. */
function submit(node: HandDrivenNode, command: Command): { tookMs?: number } {
  const fromMs = node.clock.nowMs()
  const result: { tookMs?: number } = {}
  const onReply = ({ kind }: { kind: string }): void => {
    assert.notEqual(kind, 'refused')
    result.tookMs = node.clock.nowMs() - fromMs
  }
  assert(node.proposals.submit(command, { isGone: false, onReply }, Number.POSITIVE_INFINITY))
  return result
}

async function withSession(ttlMs: number, ageMs: number): Promise<HandDrivenNode> {
  const node = await HandDrivenNode.leading(QUIET)
  node.submit(open(101, ttlMs))
  await node.clock.pass(ageMs)
  return node
}

function assertBetween(value: number | undefined, least: number, most: number): void {
  assert(value !== undefined && value >= least && value <= most, `${value} is not from ${least} to ${most}`)
}

describe('a renewal', () => {
  for (const [ttlMs, waitMs] of [
    [60_000, 200],
    [10_000, 200],
    [2_000, 40],
  ] as const)
    it(`waits up to ${waitMs} ms for another entry if its TTL is ${ttlMs} ms`, async () => {
      const node = await withSession(ttlMs, ttlMs / 3)
      const renewal = submit(node, RENEWAL)
      await node.clock.pass(300)
      assertBetween(renewal.tookMs, waitMs - 10, waitMs)
    })

  for (const [when, ageMs] of [
    ['half of its TTL has passed', 5_100],
    ['the last one was a moment ago', 700],
  ] as const)
    it(`does not wait if ${when}`, async () => {
      const node = await withSession(10_000, ageMs)
      const renewal = submit(node, RENEWAL)
      await node.clock.pass(0)
      assert.equal(renewal.tookMs, 0)
    })

  it('joins the entry of another request, which does not wait', async () => {
    const node = await withSession(10_000, 3_000)
    const before = node.logged.length
    const renewal = submit(node, RENEWAL)
    await node.clock.pass(50)
    const request = submit(node, acquire(1))
    await node.clock.pass(0)
    assert.deepEqual([renewal.tookMs, request.tookMs, node.logged.length - before], [50, 0, 1])
  })

  it('gets no reply before it is on disk, and waits less after a slow write', async () => {
    const node = await withSession(10_000, 3_000)
    node.diskStalled = true
    const first = submit(node, RENEWAL)
    await node.clock.pass(350)
    assert.equal(first.tookMs, undefined)
    node.diskStalled = false
    await node.sync()
    await node.clock.pass(3_000)
    const second = submit(node, RENEWAL)
    await node.clock.pass(300)
    assertBetween(second.tookMs, 20, 50)
  })

  it('does not wait once about a hundred others do', async () => {
    const node = await HandDrivenNode.leading(QUIET)
    const ids = Array.from({ length: 120 }, (_, k) => k + 1)
    node.submit(...ids.map((id) => open(100 + id)))
    await node.clock.pass(3_000)
    const renewals = []
    for (const id of ids) {
      renewals.push(submit(node, keepAlive(id, 100 + id)))
      await node.clock.pass(0)
    }
    assertBetween(renewals.filter(({ tookMs }) => tookMs === 0).length, 100, 110)
  })

  it('waits on a stream, but not as a hello', async () => {
    const node = await HandDrivenNode.leading(QUIET)
    const { send, answers } = await streamByHand(node, 3_000, { id: 0, key: 7 })
    send(frameOf([{ slot: 0, seq: 1, operation: { $case: 'keepAlive', value: { session: undefined } } }]))
    await node.clock.pass(180)
    assert.equal(answers(), 0)
    await node.clock.pass(20)
    assert.equal(answers(), 1)
    await node.clock.pass(3_000)
    const { sent } = await streamByHand(node, 1, { id: 1, key: 7 })
    assert.equal(sent[0]?.welcome?.session?.id, 1)
  })

  it('waits for at most a tenth of the time that its caller has', async () => {
    const served = await ServedNode.start(QUIET)
    const { clock } = served.node
    const { session } = await served.call('openSession', { key: 7, ttlMs: 10_000, label: '' })
    await clock.pass(3_000)
    const fromMs = clock.nowMs()
    await served.call('keepAlive', { session })
    assertBetween(clock.nowMs() - fromMs, 80, served.clientOf('ann').remainingMs / 10)
  })

  it('waits only once if a program renews its sessions one after the other', async () => {
    const served = await ServedNode.start(QUIET)
    const { clock } = served.node
    const opened = []
    for (let key = 1; key <= 20; key++)
      opened.push(await served.call('openSession', { key, ttlMs: 10_000, label: '' }))
    for (let pass = 0; pass < 2; pass++) {
      await clock.pass(1_000)
      const fromMs = clock.nowMs()
      for (const { session } of opened) await served.call('keepAlive', { session })
      assertBetween(clock.nowMs() - fromMs, 80, 100)
    }
  })

  it('does not wait in the test kit', async () => {
    await using cluster = await testCluster()
    const keeper = await cluster.connect({ ttlMs: 9_000 })
    const held = await keeper.lock('a')
    await cluster.advance(3_100)
    assert(held.remainingMs > 8_000, `${held.remainingMs} ms are left`)
  })
})

describe('the renewals of a cluster', () => {
  it('cost at most six entries a second, on whichever nodes they arrive', async () => {
    const cluster = await HandDrivenCluster.start(3)
    const leader = await cluster.leader()
    const ids = Array.from({ length: 300 }, (_, k) => k + 1)
    for (const id of ids) {
      leader.submit(open(100 + id))
      await cluster.clock.pass(10)
    }
    const before = leader.logged.length
    const renewals = []
    for (const id of ids) {
      renewals.push(submit(cluster.node(1 + (id % 3)), keepAlive(id, 100 + id)))
      await cluster.clock.pass(10)
    }
    assertBetween(leader.logged.length - before, 15, 18)
    await cluster.clock.pass(200)
    for (const { tookMs } of renewals) assertBetween(tookMs, 0, 204)
  })

  it('wait less at a node that is far from the leader, and not again when they are repeated', async () => {
    const cluster = await HandDrivenCluster.start(3, QUIET)
    const leader = await cluster.leader()
    const follower = cluster.nodes.find((node) => node !== leader)!
    follower.roundTripsMs.set(leader.id, 120)
    leader.submit(open(101))
    await cluster.clock.pass(3_000)
    const waits: number[] = []
    cluster.copies = (item) => (item.kind === 'forward' && waits.push(waitOf(item.batch)) === 1 ? 0 : 1)
    const renewal = submit(follower, RENEWAL)
    await cluster.until('it is answered', () => renewal.tookMs !== undefined)
    assert.deepEqual(waits, [80, 0])
  })
})

describe('a batch with a wait', () => {
  it('has the same commands as without it', () => {
    for (let count = 1; count <= 20; count++) {
      const commands = Array.from({ length: count }, (_, k) => keepAlive(k + 1, 200))
      const batch = { origin: 1, first: 1, count, commands: encodeCommands(commands) }
      const waiting = withWait(batch, 150.5)
      assert.deepEqual([waitOf(batch), waitOf(waiting)], [0, count < 15 ? 150 : 0])
      for (const level of [1, 6]) assert.deepEqual(commandsOf([waiting], level), commands)
    }
  })
})
