import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { type Message, RAFT_DEFAULTS, RaftNode } from '../../../raft/index.js'
import { append, entry, leaderOne, nodeOne, received, ticks, votersOnly } from './one-node.js'

const vote = (term: number, lastIndex: number, lastTerm: number, preVote = false): Message => ({
  kind: 'request_vote',
  term,
  preVote,
  transfer: false,
  lastIndex,
  lastTerm,
})

const members = { config: votersOnly(1, 2, 3), configIndex: 0, configCommitted: true }
const follower = {
  ...{
    id: 1,
    role: 'follower',
    leader: 0,
    lastIndex: 0,
    commitIndex: 0,
    serving: false,
    transferring: false,
  },
  ...members,
}

describe('a vote', () => {
  it('is written to disk, together with the term, before the response is sent (fault 1)', () => {
    assert.deepEqual(nodeOne().step([received(2, vote(1, 0, 0))]), {
      write: { id: 1, hardState: { term: 1, vote: 2 }, truncateFrom: undefined, entries: [] },
      send: [],
      sendAfterWrite: [
        { to: 2, message: { kind: 'request_vote_response', term: 1, preVote: false, granted: true } },
      ],
      committed: [],
      reads: [],
      snapshots: [],
      ignored: [],
      violations: [],
      status: { ...follower, term: 1 },
    })
  })

  it('is requested at once, and counts only after the own vote is on disk (fault 1)', () => {
    const node = nodeOne()
    node.step(ticks(10))
    const { write, send } = node.step([
      received(2, { kind: 'request_vote_response', term: 1, preVote: true, granted: true }),
    ])
    assert.deepEqual(write, { id: 1, hardState: { term: 1, vote: 1 }, truncateFrom: undefined, entries: [] })
    assert.deepEqual(
      send,
      [2, 3].map((to) => ({ to, message: vote(1, 0, 0) })),
    )
    const grant: Message = { kind: 'request_vote_response', term: 1, preVote: false, granted: true }
    assert.equal(node.step([received(2, grant), received(3, grant)]).status.role, 'candidate')
    assert.equal(node.step([{ kind: 'written', write: 1 }]).status.role, 'leader')
  })

  it('of the only voter makes it the leader once that vote is on disk, and no tick sooner (fault 1)', () => {
    const node = nodeOne({ voters: [1] })
    const { write } = node.step(ticks(1))
    assert.deepEqual(write?.hardState, { term: 1, vote: 1 })
    for (let tick = 0; tick < 9; tick++) assert.equal(node.step(ticks(1)).status.role, 'candidate')
    assert.equal(node.step([{ kind: 'written', write: write.id }]).status.role, 'leader')
  })

  it('is granted to one candidate per term, and again to the same one on request, even after a restart (faults 1, 11)', () => {
    const node = nodeOne({ term: 1, vote: 2 })
    const { write, sendAfterWrite } = node.step([received(2, vote(1, 0, 0)), received(3, vote(1, 0, 0))])
    assert.equal(write, undefined)
    assert.deepEqual(
      sendAfterWrite.map(({ to, message }) => [
        to,
        message.kind === 'request_vote_response' && message.granted,
      ]),
      [
        [2, true],
        [3, false],
      ],
    )
  })

  for (const [lastIndex, lastTerm, granted] of [
    [3, 2, true],
    [2, 2, false],
    [9, 1, false],
    [1, 3, true],
  ] as const) {
    it(`is ${granted ? 'granted to' : 'refused to'} a log that ends in ${lastIndex}/${lastTerm} by one that ends in 3/2 (fault 2)`, () => {
      for (const preVote of [true, false]) {
        const { send, sendAfterWrite } = nodeOne({ term: 3, log: [1, 1, 2] }).step([
          received(2, vote(4, lastIndex, lastTerm, preVote)),
        ])
        const term = preVote && !granted ? 3 : 4
        assert.deepEqual(preVote ? send : sendAfterWrite, [
          { to: 2, message: { kind: 'request_vote_response', term, preVote, granted } },
        ])
      }
    })
  }

  it('gets no response while the leader is alive (fault 9)', () => {
    const node = nodeOne({ term: 1 })
    node.step([received(2, append(1, 0, 0))])
    const ignored = node.step([...ticks(9), received(3, vote(7, 0, 0))])
    assert.deepEqual([ignored.write, ignored.sendAfterWrite, ignored.status.term], [undefined, [], 1])
    assert.equal(leaderOne().step([received(3, vote(7, 9, 9))]).status.role, 'leader')
  })
})

describe('a pre-vote', () => {
  it('does not count a grant for another term, which could depose a leader that has been elected since', () => {
    const node = nodeOne({ term: 4 })
    while (node.status().role !== 'candidate') node.step(ticks(1))
    const grant = (term: number) =>
      received(2, { kind: 'request_vote_response', term, preVote: true, granted: true })
    assert.equal(node.step([grant(4)]).status.term, 4)
    assert.equal(node.step([grant(5)]).status.term, 5)
  })

  it('changes no state of the node that is asked (fault 9)', () => {
    const node = nodeOne({ term: 4 })
    assert.deepEqual(node.step([received(2, vote(9, 0, 0, true))]), {
      write: undefined,
      send: [{ to: 2, message: { kind: 'request_vote_response', term: 9, preVote: true, granted: true } }],
      sendAfterWrite: [],
      committed: [],
      reads: [],
      snapshots: [],
      ignored: [],
      violations: [],
      status: { ...follower, term: 4 },
    })
  })

  it('is refused with the current term while a leader is alive, and by the leader itself', () => {
    const node = nodeOne({ term: 4 })
    node.step([received(2, append(4, 0, 0))])
    const refusal = {
      to: 3,
      message: { kind: 'request_vote_response', term: 4, preVote: true, granted: false },
    }
    assert.deepEqual(node.step([...ticks(9), received(3, vote(5, 0, 0, true))]).send, [refusal])
    assert.deepEqual(leaderOne({ term: 3 }).step([received(3, vote(5, 9, 4, true))]).send, [refusal])
  })

  it('is repeated every heartbeat interval, because a peer that refuses may lose its leader at any moment', () => {
    const node = nodeOne()
    assert.equal(node.step(ticks(9)).send.length, 0)
    assert.equal(node.step(ticks(1)).send.length, 2)
    assert.equal(node.step(ticks(1)).send.length, 0)
    assert.equal(node.step(ticks(1)).send.length, 2)
  })

  it('brings a node that was left behind to the current term', () => {
    const node = nodeOne({ term: 1 })
    node.step(ticks(10))
    const { status } = node.step([
      received(2, { kind: 'request_vote_response', term: 8, preVote: true, granted: false }),
    ])
    assert.deepEqual(status, { ...follower, term: 8 })
  })
})

describe('an election', () => {
  it('is won by a majority, and the leader begins its term with a no-op', () => {
    const node = nodeOne({ voters: [1, 2, 3, 4, 5] })
    const granted = (from: number, preVote: boolean) =>
      received(from, { kind: 'request_vote_response', term: 1, preVote, granted: true })
    node.step(ticks(10))
    assert.equal(node.step([granted(2, true), granted(2, true)]).status.term, 0)
    assert.equal(node.step([granted(3, true)]).status.term, 1)
    assert.equal(node.step([granted(4, true), granted(5, true), granted(2, false)]).status.role, 'candidate')
    node.step([{ kind: 'written', write: 1 }])
    const { status, write, send } = node.step([granted(2, false), granted(3, false)])
    const config = votersOnly(1, 2, 3, 4, 5)
    assert.deepEqual(status, { ...follower, role: 'leader', term: 1, leader: 1, lastIndex: 1, config })
    assert.deepEqual(write?.entries, [entry(1, 1)])
    assert.deepEqual(
      send.map(({ to, message }) => [to, message]),
      [2, 3, 4, 5].map((to) => [to, append(1, 0, 0, [entry(1, 1)])]),
    )
  })

  it('counts the own vote only once it is on disk, even if no other vote is needed (fault 1)', () => {
    const node = nodeOne({ voters: [1] })
    const { status, write } = node.step(ticks(1))
    assert.deepEqual([status.role, status.term, write?.hardState], ['candidate', 1, { term: 1, vote: 1 }])
    assert.equal(node.step(ticks(1)).status.role, 'candidate')
    assert.equal(node.step([{ kind: 'written', write: write!.id }]).status.role, 'leader')
  })

  it('ends when a leader of the same term appears', () => {
    const node = nodeOne({ voters: [1, 2] })
    node.step(ticks(10))
    node.step([received(2, { kind: 'request_vote_response', term: 1, preVote: true, granted: true })])
    assert.equal(node.step([received(2, append(1, 0, 0))]).status.leader, 2)
  })

  it('with a split vote is repeated within a quarter of an election timeout', () => {
    const start = { index: 0, term: 0, config: votersOnly(1, 2, 3) }
    const recovered = { hardState: { term: 0, vote: 0 }, start, entries: [], appliedIndex: 0 }
    const longest = 0.999
    const node = new RaftNode({ ...RAFT_DEFAULTS, id: 1 }, recovered, () => longest)
    node.step(ticks(2 * RAFT_DEFAULTS.electionTicks))
    node.step([received(2, { kind: 'request_vote_response', term: 1, preVote: true, granted: true })])
    node.step([{ kind: 'written', write: 1 }])
    node.step([received(2, { kind: 'request_vote_response', term: 1, preVote: false, granted: false })])
    const requests = (count: number) => node.step(ticks(count)).send.map(({ message }) => message)
    assert.ok(
      !requests(RAFT_DEFAULTS.electionTicks / 4 - 1).some(
        (message) => message.kind === 'request_vote' && message.preVote,
      ),
    )
    assert.deepEqual(requests(1), [vote(2, 0, 0, true), vote(2, 0, 0, true)])
  })

  it('is not started by a node whose disk has stalled (fault 28)', () => {
    const node = nodeOne()
    node.step([received(2, append(1, 0, 0, [entry(1, 1)]))])
    for (let tick = 0; tick < 60; tick++) assert.equal(node.step(ticks(1)).status.role, 'follower')
    assert.equal(node.step([{ kind: 'written', write: 1 }, ...ticks(1)]).status.role, 'candidate')
  })

  it('is never reached with an invalid configuration: the constructor throws', () => {
    assert.throws(() => nodeOne({ settings: { id: 0 } }), /positive integer/)
    assert.throws(() => nodeOne({ settings: { electionTicks: 4 } }), /more than twice heartbeatTicks/)
    assert.throws(() => nodeOne({ settings: { appendBytesMax: 2 ** 40 } }), /inflightBytesMax is at least/)
    assert.ok(nodeOne() instanceof RaftNode)
  })
})

describe('a leader', () => {
  it('steps down when no majority has responded for an election timeout', () => {
    const node = leaderOne()
    node.step([...ticks(5), received(2, appendAccepted())])
    assert.equal(node.step(ticks(9)).status.role, 'leader')
    assert.equal(node.step(ticks(1)).status.role, 'follower')
  })

  it('steps down when its disk is frozen, although all followers respond (fault 28)', () => {
    const node = leaderOne()
    node.step([{ kind: 'propose', payload: Uint8Array.of(1) }])
    for (let tick = 0; tick < 120; tick++)
      node.step([...ticks(1), received(2, appendAccepted()), received(3, appendAccepted())])
    assert.equal(node.status().role, 'leader')
    const { status, send } = node.step(ticks(1))
    assert.deepEqual([status.role, status.leader, send], ['follower', 0, []])
  })

  it('steps down when it receives a message of a later term', () => {
    const { status } = leaderOne().step([received(2, append(5, 0, 0))])
    assert.deepEqual([status.role, status.term, status.leader], ['follower', 5, 2])
  })
})

function appendAccepted(): Message {
  return {
    kind: 'append_entries_response',
    term: 1,
    accepted: true,
    index: 1,
    hintIndex: 0,
    hintTerm: 0,
    round: 0,
  }
}
