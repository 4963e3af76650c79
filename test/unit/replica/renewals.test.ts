import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Command, CommandReply } from '../../../src/machine/commands/command.js'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import { isSteady } from '../../../src/machine/sessions/renewals.js'
import { submit } from '../../../src/service/admission/submit.js'
import { testCluster } from '../../../src/testing/index.js'
import { acquire, options } from '../machine/commands.js'
import { ServedNode } from '../service/served-node.js'
import { streamByHand } from '../service/stream-by-hand.js'
import { HandDrivenNode, keepAlive, open } from './hand-driven.js'
import { HandDrivenCluster } from './hand-driven-cluster.js'

const TTL_MS = 10_000
const renewalOf = (id: number): Command => keepAlive(id, 100 + id)
const idsUpTo = (length: number): number[] => Array.from({ length }, (_, k) => k + 1)

/** Renews as a client's stream does. The result gets the reply, and the time that it took. */
function renew(node: HandDrivenNode, command = renewalOf(1)): { reply?: CommandReply; tookMs?: number } {
  const fromMs = node.clock.nowMs()
  const result = {}
  const onReply = (reply: CommandReply) =>
    Object.assign(result, { reply, tookMs: node.clock.nowMs() - fromMs })
  assert.equal(submit(node.servedClients.context, command, { isGone: false, onReply }, Infinity), undefined)
  return result
}

/** The sessions from 1 to `count` are steady. */
async function steady(count = 1, voters = 3) {
  const cluster = await HandDrivenCluster.start(voters)
  const leader = await cluster.leader()
  const ids = idsUpTo(count)
  leader.submit(...ids.map((id) => open(100 + id, TTL_MS)))
  await cluster.until('they are open', () => leader.machine.sessions.size === count)
  leader.submit(...ids.map(renewalOf))
  await cluster.until('they are steady', () => ids.every((id) => isSteady(leader.machine.sessions.get(id)!)))
  await cluster.clock.pass(20)
  const follower = cluster.nodes.find((node) => node !== leader) ?? leader
  const entries = () => leader.replica.status.lastIndex
  /** Renews the first session punctually. */
  const keepRenewing = async (forMs: number, node = follower): Promise<void> => {
    for (let ms = 0; ms < forMs; ms += 3_000) {
      const renewal = renew(node)
      await cluster.clock.pass(3_000)
      assert.deepEqual(renewal.reply, { kind: 'renewed', ttlMs: TTL_MS })
    }
  }
  const endsAfter = async (fromMs: number): Promise<number> => {
    while (cluster.nodes.every((node) => !node.isAlive || node.machine.session(1) !== undefined))
      await cluster.clock.pass(10)
    return cluster.clock.nowMs() - fromMs
  }
  return { cluster, clock: cluster.clock, leader, follower, entries, keepRenewing, endsAfter }
}

function assertBetween(value: number | undefined, least: number, most: number): void {
  assert(value !== undefined && value >= least && value <= most, `${value} is not from ${least} to ${most}`)
}

describe('a steady session', () => {
  it('is renewed at any node without an entry, also while no disk finishes a write', async () => {
    const { cluster, entries, keepRenewing } = await steady()
    const before = entries()
    for (const node of cluster.nodes) node.diskStalled = true
    for (const node of cluster.nodes) await keepRenewing(12_000, node)
    assert.equal(entries(), before)
  })

  it('expires one TTL after its last renewal', async () => {
    const { clock, keepRenewing, endsAfter } = await steady()
    await keepRenewing(12_000)
    assertBetween(await endsAfter(clock.nowMs() - 3_000), TTL_MS, TTL_MS + 50)
  })

  it('becomes steady again by a late renewal', async () => {
    const { clock, follower, entries, keepRenewing } = await steady()
    await clock.pass(6_000)
    assert.equal(isSteady(follower.machine.sessions.get(1)!), false)
    await keepRenewing(3_000)
    const before = entries()
    await keepRenewing(12_000)
    assert.equal(entries(), before)
  })

  for (const diesAfterMs of [0, 2_000, 4_900, 5_100, 9_000])
    it(`expires at most half a TTL late if the leader dies ${diesAfterMs} ms after it`, async () => {
      const { cluster, clock, leader, keepRenewing, endsAfter } = await steady()
      await keepRenewing(30_000)
      const renewal = renew(leader)
      const sentMs = clock.nowMs()
      await cluster.until('it is renewed', () => renewal.reply !== undefined)
      await clock.pass(diesAfterMs)
      leader.crash()
      const crashedMs = clock.nowMs()
      await cluster.leader()
      const withoutLeaderMs = clock.nowMs() - crashedMs
      const lateMsMax = diesAfterMs < TTL_MS / 2 ? diesAfterMs + 50 : 350
      assertBetween(await endsAfter(sentMs), TTL_MS, TTL_MS + withoutLeaderMs + lateMsMax)
    })

  it('expires although no leader lasts for half its TTL', async () => {
    const { clock, leader } = await steady(1, 1)
    for (let run = 0; run < 14; run++) {
      await clock.pass(1_000)
      await leader.restart()
    }
    await clock.pass(50)
    assert.equal(leader.machine.session(1), undefined)
  })

  it('gets its deadline from a new leader in entries of limited size', async () => {
    const count = 2 * LIMITS.deadlinesMax + 1
    const { clock, leader } = await steady(count, 1)
    await leader.restart()
    const steadyCounts: number[] = []
    leader.onApplied = () => {
      if (leader.replica.status.serving)
        steadyCounts.push([...leader.machine.sessions.values()].filter(isSteady).length)
    }
    await clock.pass(200)
    assert.deepEqual(steadyCounts.slice(0, 3), [LIMITS.deadlinesMax + 1, 1, 0])
  })

  it('is renewed through the log if the answer of the leader is lost', async () => {
    const { cluster, clock, follower, entries } = await steady()
    const before = entries()
    cluster.copies = ({ kind }) => (kind === 'renewed' ? 0 : 1)
    const renewal = renew(follower)
    await clock.pass(1_100)
    assert.deepEqual([renewal.reply?.kind, entries()], ['renewed', before + 1])
  })

  it('is not renewed with a wrong key, by a leader without a majority, or after its end', async () => {
    const { cluster, clock, leader, follower } = await steady(2)
    leader.submit({ op: 'closeSession', session: 2, key: 102 })
    const [foreign, closed] = [renew(follower, keepAlive(1, 7)), renew(follower, renewalOf(2))]
    await clock.pass(100)
    assert.deepEqual([foreign.reply?.kind, closed.reply?.kind], ['refused', 'refused'])
    cluster.copies = () => 0
    const cutOff = renew(leader)
    await clock.pass(5_000)
    assert.equal(cutOff.reply, undefined)
  })

  it('shows its whole TTL as left, and so does its claim', async () => {
    const served = await ServedNode.start()
    const { session } = await served.call('openSession', { key: 7, ttlMs: TTL_MS, label: '' })
    served.node.submit(acquire(1, { key: served.node.machine.sessions.get(1)!.key, names: ['a'] }))
    await served.call('keepAlive', { session })
    await served.node.clock.pass(3_000)
    const { sessions } = await served.call('listSessions', { after: 0, pageSize: 0 })
    const [holder] = (await served.call('getName', { name: 'a' })).name!.holders
    assert.deepEqual(
      [sessions[0]!.ttlLeftMs, holder!.ttlLeftMs, holder!.neverExpires],
      [TTL_MS, TTL_MS, undefined],
    )
  })

  it('is resumed through the log', async () => {
    const node = await HandDrivenNode.leading()
    await streamByHand(node, 10, { id: 0, key: 7 })
    await streamByHand(node, 10, { id: 1, key: 7 })
    const before = node.replica.status.lastIndex
    const { sent } = await streamByHand(node, 1, { id: 1, key: 7 })
    assert.deepEqual([sent[0]?.welcome?.session?.id, node.replica.status.lastIndex], [1, before + 1])
  })
})

describe('the time of an idle cluster', () => {
  it('is logged once a minute while a lock is held', async () => {
    const { leader, entries, keepRenewing } = await steady()
    leader.submit(acquire(1, { key: 101 }))
    await keepRenewing(3_000)
    const before = entries()
    await keepRenewing(180_000)
    assert.equal(entries() - before, 3)
  })

  it('is so recent during a minimum hold that a new leader prolongs that only as it does a deadline', async () => {
    const { clock, leader, keepRenewing } = await steady()
    leader.submit(acquire(1, { key: 101, options: options({ minHoldMs: 30_000 }) }))
    await keepRenewing(21_000)
    await clock.pass(100)
    assertBetween(leader.replica.clusterNow() - leader.machine.at, 0, 200 + 9_300 / 100)
  })
})

describe('renewals share their rounds', () => {
  it('with at most six a second from each node', async () => {
    const { cluster, clock, leader } = await steady(300)
    const before = leader.raft.heartbeatRound()
    const renewals = []
    for (const id of idsUpTo(300)) {
      renewals.push(renew(cluster.node(1 + (id % 3)), renewalOf(id)))
      await clock.pass(10)
    }
    assertBetween(leader.raft.heartbeatRound() - before, 15, 3 * 3 * 6)
    await clock.pass(200)
    for (const { tookMs } of renewals) assertBetween(tookMs, 0, 210)
  })

  it('but one that is alone, or that a program repeats in a loop, does not wait', async () => {
    const { clock, leader } = await steady(1, 1)
    for (let k = 0; k < 5; k++) {
      const renewal = renew(leader)
      await clock.pass(1)
      assert.equal(renewal.tookMs, 0)
    }
  })

  it('but a hundred do not wait for more', async () => {
    const { clock, leader } = await steady(121, 1)
    const renewals = []
    for (const id of idsUpTo(121)) {
      renewals.push(renew(leader, renewalOf(id)))
      await clock.pass(0)
    }
    assert.equal(renewals.filter(({ tookMs }) => tookMs === 0).length, 101)
  })

  it('but a program that renews its sessions one after the other waits at most once', async () => {
    const served = await ServedNode.start()
    const { clock } = served.node
    const opened = []
    for (let key = 1; key <= 20; key++)
      opened.push(await served.call('openSession', { key, ttlMs: TTL_MS, label: '' }))
    for (let pass = 0; pass < 3; pass++) {
      await clock.pass(1_000)
      const fromMs = clock.nowMs()
      for (const { session } of opened) await served.call('keepAlive', { session })
      assertBetween(clock.nowMs() - fromMs, 0, 100)
    }
  })

  it('but not in the test kit', async () => {
    await using cluster = await testCluster()
    const keeper = await cluster.connect({ ttlMs: 9_000 })
    const held = await keeper.lock('a')
    await cluster.advance(6_100)
    assert(held.remainingMs > 8_000, `${held.remainingMs} ms are left`)
  })
})
