import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import {
  checkLog,
  type Entry,
  type Input,
  type Message,
  type NodeId,
  type RaftNode,
  TERM_MAX,
  type ViolationReason,
} from '../../../raft/index.js'
import fc from '../../support/fast-check.js'
import { anyMessage } from './any-message.js'
import { RaftCluster, SHORT_TIMEOUTS, seeded } from './cluster.js'
import { accepted, append, entry, leaderOne, nodeOne, received, ticks } from './one-node.js'

const LEAP = 2 ** 32

/** Steps, and returns who is reported for what. */
function reported(node: RaftNode, ...inputs: Input[]): [NodeId, ViolationReason][] {
  return node.step(inputs).violations.map(({ from, reason }) => [from, reason])
}

function vote(term: number, transfer = false): Message {
  return { kind: 'request_vote', term, preVote: false, transfer, lastIndex: 0, lastTerm: 0 }
}

/** Node 1 with two entries of its leader, node 2, in term 1, the first committed. */
function follower(): RaftNode {
  const node = nodeOne({ term: 1 })
  node.step([received(2, append(1, 0, 0, [entry(1, 1), entry(2, 1)], 1))])
  return node
}

describe('a second leader in one term (fault 2)', () => {
  it('is reported by the leader, which continues to lead', () => {
    const node = leaderOne()
    for (const claim of [
      append(1, 1, 1),
      { kind: 'commit', term: 1, commit: 1 } as const,
      { kind: 'timeout_now', term: 1 } as const,
    ]) {
      assert.deepEqual(reported(node, received(2, claim)), [[2, 'second_leader']])
      assert.equal(node.status().role, 'leader')
    }
  })

  it('is reported by a follower, which keeps following the first leader', () => {
    const node = follower()
    assert.deepEqual(reported(node, received(3, append(1, 2, 1, [entry(3, 1)]))), [[3, 'second_leader']])
    assert.deepEqual([node.status().leader, node.status().lastIndex], [2, 2])
  })

  it('is reported after the first leader has disconnected, and while this node campaigns', () => {
    const node = follower()
    const broken: Input = { kind: 'disconnected', peer: 2 }
    assert.deepEqual(reported(node, broken, received(3, append(1, 2, 1))), [[3, 'second_leader']])
    node.step([{ kind: 'written', write: 1 }, ...ticks(4)])
    assert.equal(node.status().role, 'candidate')
    assert.deepEqual(reported(node, received(3, append(1, 2, 1))), [[3, 'second_leader']])
    assert.deepEqual(reported(node, received(2, append(1, 2, 1))), [])
    assert.equal(node.status().leader, 2)
  })

  it('is reported even if this node has voted for it: with a leader elected, it can\u2019t have won', () => {
    const node = nodeOne({ term: 2, log: [1, 1] })
    node.step([received(2, append(2, 2, 1)), { kind: 'disconnected', peer: 2 }])
    const { write } = node.step([
      received(3, {
        kind: 'request_vote',
        term: 2,
        preVote: false,
        transfer: false,
        lastIndex: 2,
        lastTerm: 1,
      }),
    ])
    assert.deepEqual(write?.hardState, { term: 2, vote: 3 })
    assert.deepEqual(reported(node, received(3, append(2, 2, 1))), [[3, 'second_leader']])
  })

  it('is reported by a node that led in this term and has stepped down', () => {
    const node = leaderOne()
    for (let tick = 0; tick < 12; tick++) node.step(ticks(1))
    assert.notEqual(node.status().role, 'leader')
    assert.deepEqual(reported(node, received(2, append(1, 1, 1))), [[2, 'second_leader']])
  })
})

describe('an append that conflicts with the log (fault 2)', () => {
  const conflicts: readonly (readonly [string, Message])[] = [
    ['its entries conflict with committed ones', append(2, 0, 0, [entry(1, 2)])],
    ['the entry before them conflicts with a committed one', append(2, 1, 2, [entry(2, 2)])],
    ['the start of the log has another term', append(2, 0, 1, [entry(1, 1)])],
  ]
  for (const [reason, request] of conflicts) {
    it(`is ignored and reported: ${reason}`, () => {
      const node = follower()
      const before = node.status()
      assert.deepEqual(reported(node, received(3, request)), [[3, 'conflict']])
      assert.deepEqual(node.status(), before)
    })
  }

  it('is ignored and reported: the leader sent other entries before', () => {
    const node = nodeOne({ term: 2 })
    node.step([received(2, append(2, 0, 0, [entry(1, 1), entry(2, 1)]))])
    assert.deepEqual(reported(node, received(2, append(2, 1, 1, [entry(2, 2)]))), [[2, 'conflict']])
    assert.equal(node.view().entryAt(2)?.term, 1)
  })

  it('is not reported if it is merely delayed, or begins before the start of the log', () => {
    const node = follower()
    assert.deepEqual(reported(node, received(2, append(1, 0, 0, [entry(1, 1)]))), [])
    node.step([{ kind: 'written', write: 1 }])
    node.step([received(2, append(1, 2, 1, [], 2))])
    node.step([{ kind: 'compact', index: 2 }])
    assert.deepEqual(reported(node, received(2, append(1, 0, 0, [entry(1, 1), entry(2, 1)]))), [])
  })
})

describe('a message of a much later term', () => {
  it('is followed if elections can have reached that term', () => {
    const node = nodeOne({ term: 1 })
    assert.deepEqual(reported(node, received(2, vote(LEAP))), [])
    assert.equal(node.status().term, LEAP)
  })

  it('is otherwise reported, and followed only part of the way', () => {
    for (const message of [
      vote(TERM_MAX),
      append(TERM_MAX, 0, 0),
      { kind: 'request_vote_response', term: TERM_MAX, preVote: true, granted: false } as const,
      { kind: 'read_index', term: TERM_MAX, id: 1 } as const,
    ]) {
      const node = nodeOne({ term: 0 })
      const { status, write, sendAfterWrite, violations } = node.step([received(2, message)])
      assert.deepEqual([status.term, status.leader], [LEAP, 0])
      assert.deepEqual(write?.hardState, { term: LEAP, vote: 0 })
      assert.deepEqual(sendAfterWrite, [])
      assert.deepEqual(
        violations.map(({ from, reason }) => [from, reason]),
        [[2, 'term_leap']],
      )
    }
  })

  it('leaves enough terms for elections, however often it is sent', () => {
    const node = nodeOne({ term: 1 })
    for (let time = 0; time < 100_000; time++) node.step([received(2, vote(TERM_MAX))])
    assert(TERM_MAX - node.status().term > 2 ** 45)
    node.step([{ kind: 'written', write: 100_000 }, ...ticks(10)])
    assert.equal(node.status().role, 'candidate')
  })

  it('does not lock out a node that followed it: the others catch up with its term', () => {
    const cluster = new RaftCluster([1, 2, 3], () => () => 0.5, SHORT_TIMEOUTS)
    cluster.faulty = 3
    for (let time = 1; time <= 5; time++) cluster.step(1, [received(3, vote(time * LEAP))])
    cluster.crash(3)
    settle(cluster, [1, 2])
    assert(cluster.member(cluster.leader!).node!.status().term > 4 * LEAP)
  })

  it('never leads beyond the last term', () => {
    const node = nodeOne({ term: TERM_MAX })
    assert.equal(node.step([...ticks(30)]).status.term, TERM_MAX)
    const next = nodeOne({ voters: [1], term: TERM_MAX - 1 })
    next.step(ticks(10))
    assert.deepEqual([next.status().role, next.status().term], ['candidate', TERM_MAX])
    for (let tick = 0; tick < 30; tick++) next.step(ticks(1))
    assert.equal(next.status().term, TERM_MAX)
  })
})

describe('any message of a faulty peer (fault 60)', () => {
  it('neither stops this node nor changes committed entries', async () => {
    await fc.assert(
      fc.property(fc.nat(), (seed) => {
        const random = seeded(seed)
        const node = random() < 0.5 ? follower() : leaderOne()
        const committed: Entry[] = []
        for (let event = 0; event < 150; event++) {
          const inputs: Input[] = []
          while (random() < 0.7) {
            const dice = random()
            if (dice < 0.1) inputs.push({ kind: 'tick' })
            else if (dice < 0.15) inputs.push({ kind: 'disconnected', peer: 2 })
            else if (dice < 0.2) inputs.push({ kind: 'propose', payload: new Uint8Array(1) })
            else if (dice < 0.25)
              inputs.push(received(3, accepted(node.status().lastIndex, node.status().term)))
            else inputs.push(received(random() < 0.8 ? 2 : 3, anyMessage(random, node.status())))
          }
          const { write, ...output } = node.step(inputs)
          committed.push(...output.committed)
          const view = node.view()
          checkLog(view)
          for (const each of committed) assert.equal(view.entryAt(each.index) ?? each, each)
          assert(view.term <= TERM_MAX)
          if (write !== undefined && random() < 0.7) node.step([{ kind: 'written', write: write.id }])
        }
      }),
      { numRuns: 1_000 },
    )
  })
})

/** Runs these nodes without faults, then checks that one leads and commits a proposal. */
function settle(cluster: RaftCluster, ids: readonly NodeId[]): void {
  for (let round = 0; round < 20 * SHORT_TIMEOUTS.electionTicks; round++) {
    for (const id of ids) cluster.step(id, [{ kind: 'tick' }])
    for (let busy = true; busy;) {
      for (const message of cluster.network.splice(0)) if (ids.includes(message.to)) cluster.deliver(message)
      busy = cluster.network.length > 0 || ids.some((id) => cluster.member(id).pending.length > 0)
      for (const id of ids) cluster.write(id)
    }
  }
  const before = cluster.checker.committed.length
  assert(cluster.leader !== undefined, 'a leader')
  cluster.step(cluster.leader, [{ kind: 'propose', payload: new Uint8Array(1) }])
  for (let round = 0; round < 4 * SHORT_TIMEOUTS.heartbeatTicks; round++) {
    for (const message of cluster.network.splice(0)) if (ids.includes(message.to)) cluster.deliver(message)
    for (const id of ids) cluster.write(id)
    for (const id of ids) cluster.step(id, [{ kind: 'tick' }])
  }
  assert(cluster.checker.committed.length > before, 'a proposal is committed')
}

/**
 * Lies that a protocol for crash faults can't detect: a vote or an acknowledged entry that is not on the sender's disk,
 * and a leader that was not elected.
 */
function isUndetectable(message: Message): boolean {
  if (message.kind === 'append_entries_response') return message.accepted
  if (message.kind === 'request_vote_response') return message.granted && !message.preVote
  return message.kind === 'append_entries' || message.kind === 'commit'
}

describe('a correct majority (fault 60)', () => {
  it('stays safe whatever a faulty peer sends, and makes progress when that stops', async () => {
    await fc.assert(
      fc.property(fc.nat(), (seed) => {
        const random = seeded(seed)
        const cluster = new RaftCluster([1, 2, 3], () => random, SHORT_TIMEOUTS)
        cluster.faulty = 3
        for (let event = 0; event < 400; event++) {
          const id = random() < 0.5 ? 1 : 2
          const dice = random()
          if (dice < 0.3) cluster.step(id, [{ kind: 'tick' }])
          else if (dice < 0.5) cluster.write(id)
          else if (dice < 0.55) cluster.step(id, [{ kind: 'propose', payload: new Uint8Array(1) }])
          else if (dice < 0.75) {
            const message = cluster.network.shift()
            if (message !== undefined && message.to !== 3) cluster.deliver(message)
          } else {
            const message = anyMessage(random, cluster.member(id).node!.status())
            if (!isUndetectable(message)) cluster.step(id, [received(3, message)])
          }
        }
        settle(cluster, [1, 2])
      }),
      { numRuns: 150 },
    )
  })
})
