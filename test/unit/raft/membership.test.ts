import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type {
  Configuration,
  Entry,
  Input,
  MemberSet,
  Message,
  NodeId,
  RaftNode,
} from '../../../raft/index.js'
import {
  ConfigurationHistory,
  enterJoint,
  isValidConfiguration,
  isVoter,
  leaveJoint,
  membersOf,
  quorumValue,
  votersOf,
} from '../../../raft/membership.js'
import fc from '../../support/fast-check.js'
import { accepted, append, entry, leaderOne, nodeOne, received, ticks, votersOnly } from './one-node.js'

const IDS = [1, 2, 3, 4, 5, 6]
const members = fc
  .tuple(fc.subarray(IDS, { minLength: 1 }), fc.subarray(IDS))
  .map(([voters, others]): MemberSet => ({ voters, learners: others.filter((id) => !voters.includes(id)) }))
const simple = members.map((target): Configuration => ({ ...target, outgoing: [] }))

/** Every set of nodes that can decide alone, found by trying all sets. */
function quorums({ voters, outgoing }: Configuration): NodeId[][] {
  const isMajority = (set: NodeId[], of: readonly NodeId[]) =>
    2 * of.filter((id) => set.includes(id)).length > of.length
  const all = Array.from({ length: 2 ** IDS.length }, (_, bits) => IDS.filter((_, i) => bits & (1 << i)))
  return all.filter((set) => isMajority(set, voters) && (outgoing.length === 0 || isMajority(set, outgoing)))
}

describe('configurations, compared with a naive implementation', () => {
  it('overlap: any majority before a step of a change shares a voter with any majority after it (fault 14)', async () => {
    await fc.assert(
      fc.property(simple, members, (current, target) => {
        const next = enterJoint(current, target)
        for (const [before, after] of [
          [current, next],
          [next, leaveJoint(next)],
        ] as const) {
          for (const a of quorums(before))
            for (const b of quorums(after)) assert(a.some((id) => b.includes(id)))
        }
        assert.deepEqual(leaveJoint(next), { ...target, outgoing: [] })
      }),
      { numRuns: 40 },
    )
  })

  it('have reached a value when a majority has, without counting learners (fault 16)', async () => {
    await fc.assert(
      fc.property(
        simple,
        members,
        fc.array(fc.nat(9), { minLength: 7, maxLength: 7 }),
        (current, target, values) => {
          const config = enterJoint(current, target)
          const ways = quorums(config).map((set) => Math.min(...set.map((id) => values[id]!)))
          assert.equal(
            quorumValue(config, (id) => values[id]!),
            Math.max(...ways),
          )
        },
      ),
    )
  })

  it('count each node once', () => {
    const config = { voters: [1, 4], outgoing: [1, 2, 3], learners: [2, 5] }
    assert.deepEqual(votersOf(config), [1, 4, 2, 3])
    assert.deepEqual(membersOf(config), [1, 4, 2, 3, 5])
    assert.deepEqual(
      IDS.filter((id) => isVoter(config, id)),
      [1, 2, 3, 4],
    )
  })

  it('are valid with at least one voter and without duplicates', () => {
    const isValid = (change: Partial<Configuration>) =>
      isValidConfiguration({ ...votersOnly(1, 2), ...change })
    assert(isValid({}))
    assert(isValid({ learners: [3], outgoing: [1, 3] }))
    for (const invalid of [
      { voters: [] },
      { voters: [1, 1] },
      { voters: [0] },
      { voters: [1.5] },
      { voters: 'all' as unknown as NodeId[] },
      { learners: [2] },
      { learners: [3, 3] },
      { outgoing: [-1] },
    ])
      assert(!isValid(invalid), JSON.stringify(invalid))
  })

  it('are tracked through appends, truncations and compactions of a log', async () => {
    const change = fc.oneof(
      fc.record({ kind: fc.constant('append'), at: fc.nat(9) }),
      fc.record({ kind: fc.constant('truncate'), at: fc.nat(9) }),
      fc.record({ kind: fc.constant('compact'), at: fc.nat(9) }),
    )
    await fc.assert(
      fc.property(fc.array(change, { maxLength: 30 }), (changes) => {
        let start = 0
        let expected: (Configuration | undefined)[] = [votersOnly(1)]
        const history = new ConfigurationHistory({ index: 0, term: 0, config: votersOnly(1) })
        const newest = (upTo: number) => {
          while (expected[upTo] === undefined) upTo--
          return upTo
        }
        for (const { kind, at } of changes) {
          const index = Math.min(expected.length - 1, start + at)
          if (kind === 'append') {
            const config = at % 2 === 0 ? votersOnly(at + 2) : undefined
            if (config !== undefined) history.append(expected.length, config)
            expected.push(config)
          } else if (kind === 'truncate' && index > start) {
            history.onTruncated(index)
            expected = expected.slice(0, index)
          } else if (kind === 'compact') {
            start = index
            history.onCompacted({ index, term: 1, config: expected[newest(index)]! })
          }
          for (let i = start; i < expected.length; i++) assert.deepEqual(history.at(i), expected[newest(i)])
          assert.equal(history.newest.index, Math.max(start, newest(expected.length - 1)))
        }
      }),
    )
  })
})

const PAYLOAD = Uint8Array.of(7)
const reconfigure = (voters: NodeId[], learners: NodeId[] = []): Input => ({
  kind: 'reconfigure',
  target: { voters, learners },
  payload: PAYLOAD,
})
const change = (index: number, term: number, config: Configuration): Entry => ({
  ...entry(index, term, ...PAYLOAD),
  config,
})

/** Leads nodes 1, 2 and 3 in term 1. Its no-op, the first entry, is on all of them. */
function servingLeader(): RaftNode {
  const node = leaderOne()
  node.step([received(2, accepted(1)), received(3, accepted(1))])
  return node
}

/** One step, including its write. */
function write(node: RaftNode, ...inputs: Input[]) {
  const output = node.step(inputs)
  return output.write === undefined ? output : node.step([{ kind: 'written', write: output.write.id }])
}

describe('a leader that changes the members', () => {
  it('appends the joint configuration, and the final one once that is committed by both (§4.3)', () => {
    const node = servingLeader()
    const joint = { voters: [1, 4, 5], outgoing: [1, 2, 3], learners: [3] }
    const { write: first, send, status } = node.step([reconfigure([1, 4, 5], [3])])
    assert.deepEqual(first?.entries, [change(2, 1, joint)])
    assert.deepEqual(
      send.map(({ to }) => to),
      [2, 3, 4, 5],
    )
    assert.deepEqual([status.config, status.configIndex, status.configCommitted], [joint, 2, false])
    node.step([{ kind: 'written', write: first!.id }])
    assert.deepEqual(node.step([received(2, accepted(2)), received(3, accepted(2))]).committed, [])
    const { committed, write: second } = node.step([received(4, accepted(2))])
    assert.deepEqual(committed, [change(2, 1, joint)])
    const final = { voters: [1, 4, 5], outgoing: [], learners: [3] }
    assert.deepEqual(second?.entries, [change(3, 1, final)])
    // Node 2 is removed, and its copy no longer counts: now it takes two of 1, 4 and 5.
    node.step([{ kind: 'written', write: second!.id }])
    assert.deepEqual(node.step([received(2, accepted(3)), received(3, accepted(3))]).committed, [])
    const last = node.step([received(5, accepted(3))])
    assert.deepEqual(last.committed, [change(3, 1, final)])
    assert(last.status.configCommitted)
    assert.deepEqual(last.send.filter(({ to }) => to === 2).at(-1)?.message, append(1, 3, 1, [], 3))
    assert.deepEqual(
      node.progress().map(({ id }) => id),
      [3, 4, 5],
    )
  })

  it('needs one entry to add learners, and never counts them (fault 16)', () => {
    const node = servingLeader()
    const config = { voters: [1, 2, 3], outgoing: [], learners: [4, 5] }
    assert.deepEqual(node.step([reconfigure([1, 2, 3], [4, 5])]).write?.entries, [change(2, 1, config)])
    const { status } = node.step([received(4, accepted(2)), received(5, accepted(2))])
    assert.equal(status.commitIndex, 1)
    for (let tick = 0; tick < 9; tick++)
      node.step([...ticks(1), received(4, accepted(2)), received(5, accepted(2))])
    assert.equal(node.step(ticks(1)).status.role, 'follower', 'responses of learners do not count')
  })

  it('ignores the request before an entry of its term is committed (fault 14)', () => {
    const node = leaderOne({ term: 1, log: [1, 1] })
    assert.equal(node.step([reconfigure([1, 2])]).status.configIndex, 0)
    assert.equal(node.step([received(2, accepted(3, 2)), reconfigure([1, 2])]).status.configIndex, 0)
    assert.equal(node.step([reconfigure([1, 2])]).status.configIndex, 4)
  })

  it('ignores the request during another change, during a leadership transfer, and for an invalid target', () => {
    const busy = servingLeader()
    const { status } = busy.step([reconfigure([1, 2, 3], [4]), reconfigure([1, 2])])
    assert.deepEqual([status.lastIndex, status.config.learners], [2, [4]])
    const leaving = servingLeader()
    assert.equal(leaving.step([{ kind: 'transfer', to: 2 }, reconfigure([1, 2])]).status.lastIndex, 1)
    assert.equal(servingLeader().step([reconfigure([])]).status.lastIndex, 1)
    assert.equal(servingLeader().step([reconfigure([1, 2], [2])]).status.lastIndex, 1)
  })

  it('and is removed by that does not count itself, informs the others and transfers leadership (fault 15, §4.2.2)', () => {
    const node = servingLeader()
    write(node, reconfigure([2, 3]))
    write(node, received(2, accepted(2)), received(3, accepted(2)))
    const uncounted = write(node, received(3, accepted(3)))
    assert.equal(uncounted.status.commitIndex, 2, 'its own copy doesn\u2019t count')
    const committed = node.step([received(2, accepted(3)), { kind: 'propose', payload: PAYLOAD }])
    assert.deepEqual([committed.status.commitIndex, committed.status.role], [3, 'leader'])
    const { status, send } = node.step([received(3, accepted(4)), ...ticks(1)])
    assert.deepEqual([status.role, status.leader], ['follower', 0])
    assert.deepEqual(send, [{ to: 3, message: { kind: 'timeout_now', term: 1 } }])
    assert.equal(node.step(ticks(50)).status.role, 'follower', 'and never campaigns again')
  })

  it('ignores the terms in delayed responses of nodes that it has removed (fault 15)', () => {
    const node = servingLeader()
    write(node, reconfigure([1, 2]))
    write(node, received(2, accepted(2)), received(3, accepted(2)))
    write(node, received(2, accepted(3)))
    const refusals: Message[] = [
      {
        kind: 'append_entries_response',
        term: 9,
        accepted: false,
        index: 1,
        hintIndex: 0,
        hintTerm: 0,
        round: 0,
      },
      { kind: 'request_vote_response', term: 9, preVote: true, granted: false },
      { kind: 'request_vote_response', term: 9, preVote: false, granted: false },
    ]
    assert.equal(node.step(refusals.map((message) => received(3, message))).status.role, 'leader')
    assert.equal(node.step([received(2, refusals[0]!)]).status.term, 9)
  })

  it('completes a change that a previous leader began', () => {
    const joint = { voters: [1, 2], outgoing: [1, 2, 3], learners: [] }
    const node = nodeOne({ term: 1 })
    write(node, received(2, append(1, 0, 0, [entry(1, 1), change(2, 1, joint)], 2)))
    node.step(ticks(20))
    write(node, received(2, { kind: 'request_vote_response', term: 2, preVote: true, granted: true }))
    write(node, received(2, { kind: 'request_vote_response', term: 2, preVote: false, granted: true }))
    assert.deepEqual(
      [node.status().role, node.status().configIndex],
      ['leader', 2],
      'not before its no-op is committed',
    )
    const { write: final } = node.step([received(2, accepted(3, 2))])
    assert.deepEqual(final?.entries, [change(4, 2, votersOnly(1, 2))])
  })
})

describe('a node', () => {
  it('that does not know the members yet responds to peers and never campaigns', () => {
    const node = nodeOne({ voters: [] })
    assert.equal(node.step(ticks(50)).status.role, 'follower')
    const vote: Message = {
      kind: 'request_vote',
      term: 1,
      preVote: false,
      transfer: false,
      lastIndex: 0,
      lastTerm: 0,
    }
    assert.equal(node.step([received(2, vote)]).sendAfterWrite.length, 1)
    assert.equal(node.step([received(2, append(1, 0, 0, [entry(1, 1)]))]).status.leader, 2)
    assert.equal(
      node.step([{ kind: 'written', write: 1 }, { kind: 'written', write: 2 }, ...ticks(50)]).status.leader,
      0,
    )
  })

  it('that is a learner never campaigns (fault 16)', () => {
    const config = { voters: [2, 3], outgoing: [], learners: [1] }
    const node = nodeOne({ term: 1 })
    write(node, received(2, append(1, 0, 0, [entry(1, 1), change(2, 1, config)], 2)))
    assert.equal(node.step(ticks(50)).status.role, 'follower')
    assert.equal(node.step([received(2, { kind: 'timeout_now', term: 1 })]).status.role, 'follower')
  })

  it('that loses its vote by an uncommitted entry still campaigns (§4.2.2)', () => {
    const node = nodeOne({ term: 1 })
    write(node, received(2, append(1, 0, 0, [entry(1, 1), change(2, 1, votersOnly(2, 3))], 1)))
    assert.equal(node.step(ticks(20)).status.role, 'candidate')
    assert.equal(
      node.step([received(2, { kind: 'request_vote_response', term: 2, preVote: true, granted: true })])
        .status.term,
      1,
      'its own vote does not count',
    )
    assert.equal(
      node.step([received(3, { kind: 'request_vote_response', term: 2, preVote: true, granted: true })])
        .status.term,
      2,
    )
  })

  it('returns to the previous members when the change is truncated', () => {
    const node = nodeOne({ term: 1 })
    const { status } = node.step([
      received(2, append(1, 0, 0, [entry(1, 1), change(2, 1, votersOnly(1))], 1)),
    ])
    assert.deepEqual([status.config, status.configIndex], [votersOnly(1), 2])
    const after = node.step([received(3, append(2, 1, 1, [entry(2, 2)]))]).status
    assert.deepEqual([after.config, after.configIndex, after.configCommitted], [votersOnly(1, 2, 3), 0, true])
  })
})
