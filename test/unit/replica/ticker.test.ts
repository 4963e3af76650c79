import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { RAFT_DEFAULTS } from '../../../raft/index.js'
import { TURN_MS_MAX } from '../../../src/replica/cluster-clock.js'
import { Ticker } from '../../../src/replica/ticker.js'
import { FakeClock } from '../../support/fake-clock.js'
import { HandDrivenNode, heartbeat, keepAlive, open } from './hand-driven.js'

function ticking() {
  const clock = new FakeClock()
  const wakes = []
  const ticker = new Ticker(clock, 10, () => wakes.push(ticker.take().map(({ missed = 0 }) => missed)))
  return { clock, wakes, ticker }
}

describe('a ticker', () => {
  it('gives each tick once, with an input or when it wakes up', async () => {
    const { clock, wakes, ticker } = ticking()
    ticker.wakeWithin(6)
    await clock.pass(25)
    assert.equal(ticker.take().length, 2)
    await clock.pass(34)
    assert.deepEqual(wakes, [])
    await clock.pass(1)
    assert.deepEqual(wakes, [[0, 0, 0, 0]])
  })

  it('wakes up earlier if it is asked to, but never later', async () => {
    const { clock, wakes, ticker } = ticking()
    for (const ticks of [6, 2, 9]) ticker.wakeWithin(ticks)
    await clock.pass(100)
    assert.deepEqual(wakes, [[0, 0]])
  })

  it('skips the ticks of a stall beyond the end of its sleep', async () => {
    const { clock, wakes, ticker } = ticking()
    ticker.wakeWithin(3)
    clock.stall(1_000)
    await clock.nextTurn()
    assert.deepEqual(wakes, [[0, 0, 97]])
  })
})

describe('an idle leader', () => {
  it('wakes up for its heartbeats, and not for every tick', async (t) => {
    const node = await HandDrivenNode.leading()
    const { mock } = t.mock.method(Ticker.prototype, 'wakeWithin')
    await node.clock.pass(6_000)
    assert.ok(mock.callCount() >= 59 && mock.callCount() <= 66, `${mock.callCount()} turns`)
  })

  it('lets a session expire in the tick of its deadline, whenever that falls in a sleep', async () => {
    const node = await HandDrivenNode.leading()
    for (let id = 1; id <= 6; id++) {
      const ttlMs = 1_000 + 10 * id
      node.submit(open(id, ttlMs))
      await node.clock.pass(ttlMs - 5)
      assert.equal(node.replica.machine.sessions.openCount, 1)
      await node.clock.pass(16)
      assert.equal(node.replica.machine.sessions.openCount, 0)
    }
  })

  it('reads a renewal that has waited through a stall shortly before the deadline (fault 39)', async () => {
    for (let ttlMs = 1_000; ttlMs < 1_060; ttlMs += 10) {
      const node = await HandDrivenNode.leading()
      node.submit(open(1, ttlMs))
      await node.clock.pass(ttlMs - TURN_MS_MAX - 15)
      node.clock.stall(5_000)
      await node.clock.nextTurn()
      node.submit(keepAlive(1, 1))
      await node.clock.pass(500)
      assert.equal(node.replica.machine.sessions.openCount, 1, `with a TTL of ${ttlMs} ms`)
    }
  })
})

describe('an idle follower', () => {
  it('reads a heartbeat that has waited through a stall, before it starts an election', async () => {
    for (const electionTicks of [RAFT_DEFAULTS.electionTicks, RAFT_DEFAULTS.electionTicks + 1]) {
      const node = await HandDrivenNode.start({ voters: [1, 2, 3], raft: { electionTicks } })
      const hasCampaigned = () => node.takeMessages().some(({ message }) => message.kind === 'request_vote')
      node.hears(2, heartbeat(1))
      await node.clock.pass(10 * electionTicks - 15)
      node.clock.stall(5_000)
      await node.clock.nextTurn()
      node.hears(2, heartbeat(1))
      await node.clock.pass(10 * electionTicks - 5)
      assert.equal(hasCampaigned(), false)
      await node.clock.pass(5)
      assert.equal(hasCampaigned(), true)
    }
  })
})
