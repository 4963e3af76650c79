import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { DiskSpeed } from '../../../../src/cluster/membership/disk-speed.js'
import {
  PreferredLeader,
  type PreferredLeaderParts,
} from '../../../../src/cluster/membership/preferred-leader.js'
import { LEVELS } from '../../../../src/cluster/transport/generated.js'
import type { PeerItem } from '../../../../src/replica/ports/transport.js'
import { FakeClock } from '../../../support/fake-clock.js'

/** Node 1 leads, a round takes 1 ms, and every transfer fails unless the test calls `elect`. */
function leaderWith(priority: number | undefined, ...others: number[]) {
  const clock = new FakeClock()
  const config = { voters: [1, 2, 3], outgoing: [], learners: [] }
  const status = { id: 1, leader: 1, term: 1, serving: true, commitIndex: 5, lastIndex: 5, config }
  const peers = others.map((priority, k) => ({
    id: k + 2,
    priority,
    match: 5,
    canLead: true,
    isSilent: false,
    reaches: [1, 2, 3].filter((id) => id !== k + 2),
    writeMs: 10,
  }))
  const state = { round: 0, isHealthy: true, isChanging: false, probeMs: 10 }
  const diskSpeed = new DiskSpeed(async () => state.probeMs)
  diskSpeed.onWritten(10)
  const transfers: string[] = []
  const sent: PeerItem[] = []
  const transferTo = (to: number) => transfers.push(`${to} in ${state.round}`)
  const rule = new PreferredLeader({
    preference: { priority, roundMs: 1 },
    diskSpeed,
    replica: { status, progress: () => peers, transferTo } as unknown as PreferredLeaderParts['replica'],
    transport: { send: (_, item) => sent.push(item), connected: () => new Set(peers.map(({ id }) => id)) },
    clock,
    logger: { info: () => undefined },
    isHealthy: () => state.isHealthy,
    isChangingMembers: () => state.isChanging,
  })
  rule.start()
  const pass = async (rounds: number): Promise<string[]> => {
    for (let k = 0; k < rounds; k++) {
      state.round++
      for (const peer of peers.filter(({ isSilent }) => !isSilent))
        for (const kind of ['priority', 'fitness'] as const) rule.onReceived(peer.id, { kind, ...peer })
      await clock.pass(1)
    }
    return transfers.splice(0)
  }
  const elect = (leader: number): void => {
    Object.assign(status, { leader, term: status.term + 1 })
    rule.onStatus()
  }
  return { rule, clock, status, config, state, peers, diskSpeed, two: peers[0]!, sent, pass, elect }
}

describe('a leader with priorities', () => {
  it('hands over to the best voter, and never to an equal or worse one', async () => {
    assert.deepEqual(await leaderWith(0, 1, 2).pass(10), ['3 in 10'])
    assert.deepEqual(await leaderWith(1, 1, 0).pass(30), [])
  })

  it('stays while the writes of a majority are slow, but still names a successor for its stop', async () => {
    const { status, pass, rule } = leaderWith(0, 2, 1)
    status.lastIndex++
    assert.deepEqual([await pass(30), rule.successor()], [[], 2])
    status.lastIndex--
    assert.deepEqual(await pass(11), ['2 in 41'])
  })

  it('stays without them, and has no messages for older versions', async () => {
    const { pass, sent } = leaderWith(undefined, 2, 2)
    assert.deepEqual([await pass(30), sent], [[], []])
    assert.deepEqual([LEVELS.priority, LEVELS.chosen, LEVELS.fitness], [4, 4, 5])
  })

  for (const worse of [{ writeMs: 26 }, { writeMs: undefined }, { reaches: [1] }, { reaches: [3] }])
    it(`passes over a node that reports ${Object.entries(worse)}, also when it has to go`, async () => {
      for (const { two, pass, rule } of [leaderWith(1, 2, 0), leaderWith(undefined, 0, 0)]) {
        Object.assign(two, worse)
        assert.deepEqual([await pass(30), rule.successor()], [[], 3])
      }
    })

  it('accepts a disk that is a little slower, and a node that misses only a voter that is down', async () => {
    const { two, peers, pass } = leaderWith(1, 2, 0)
    peers.pop()
    Object.assign(two, { writeMs: 25, reaches: [1] })
    assert.deepEqual(await pass(10), ['2 in 10'])
  })

  it('reports its usual time for a write as a follower, and probes an idle disk only if it would take over', async () => {
    const { state, diskSpeed, pass, elect, sent } = leaderWith(1, 2, 0)
    const report = () => sent.findLast(({ kind }) => kind === 'fitness')
    state.probeMs = 200
    elect(2)
    for (const tookMs of [10, 10, 900]) {
      diskSpeed.onWritten(tookMs)
      await pass(5)
    }
    assert.deepEqual(report(), { kind: 'fitness', reaches: [2, 3], writeMs: 10 })
    elect(3)
    await pass(6)
    assert.deepEqual(report(), { kind: 'fitness', reaches: [2, 3], writeMs: 200 })
  })

  for (const trouble of [{ match: 4 }, { canLead: false }, { isSilent: true }, { writeMs: 200 }])
    it(`begins the probation again after ${JSON.stringify(trouble)}`, async () => {
      const { two, pass } = leaderWith(1, 2, 0)
      const healthy = { ...two }
      await pass(7)
      Object.assign(two, trouble)
      assert.deepEqual(await pass(3), [])
      Object.assign(two, healthy)
      assert.deepEqual(await pass(10), ['2 in 20'])
    })

  it('skips learners, and waits for a change of the members', async () => {
    const { config, state, pass } = leaderWith(0, 1, 2)
    config.voters.pop()
    state.isChanging = true
    assert.deepEqual(await pass(20), [])
    state.isChanging = false
    assert.deepEqual(await pass(1), ['2 in 21'])
  })

  it('doubles the probation after each failed transfer, and forgets that in the end', async () => {
    const { two, pass } = leaderWith(1, 2, 0)
    assert.deepEqual(await pass(200), ['2 in 10', '2 in 30', '2 in 70', '2 in 150'])
    two.canLead = false
    await pass(12_000)
    two.canLead = true
    assert.deepEqual(await pass(10), ['2 in 12210'])
  })

  it('doubles it after each crash as leader, whoever had handed over', async () => {
    const { rule, pass, elect } = leaderWith(1, 2, 0)
    await pass(5)
    for (const leader of [2, 3, 2, 1]) elect(leader)
    rule.onDisconnected(2)
    assert.deepEqual(await pass(40), ['2 in 45'])
  })

  it('stays for the term in which an operator has chosen it', async () => {
    const { rule, pass, elect, sent } = leaderWith(0, 2, 0)
    rule.onReceived(2, { kind: 'chosen', term: 1 })
    assert.deepEqual(await pass(50), [])
    elect(1)
    assert.deepEqual(await pass(1), ['2 in 51'])
    elect(3)
    rule.keepLeader()
    assert.deepEqual(sent.at(-1), { kind: 'chosen', term: 3 })
  })

  it('offers to lead only while it reaches a majority', async () => {
    const { config, pass, sent } = leaderWith(3, 1, 1)
    for (const [added, canLead] of [
      [[4, 5], true],
      [[6], false],
    ] as const) {
      config.voters.push(...added)
      await pass(1)
      assert.deepEqual(sent.at(-1), { kind: 'priority', priority: 3, canLead })
    }
  })

  it('withdraws when it is unhealthy or stops, and names a successor that is up to date', async () => {
    const { rule, state, two, pass, sent, clock } = leaderWith(3, 2, 1)
    for (const canLead of [false, true]) {
      state.isHealthy = canLead
      await pass(1)
      assert.deepEqual(sent.at(-1), { kind: 'priority', priority: 3, canLead })
    }
    rule.stop()
    assert.deepEqual([sent.at(-1), clock.timers], [{ kind: 'priority', priority: 3, canLead: false }, 0])
    assert.equal(rule.successor(), 2)
    two.match = 4
    assert.equal(rule.successor(), 3)
  })
})
