import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Message } from '../../../raft/index.js'
import { accepted, append, entry, leaderOne, nodeOne, received } from './one-node.js'

const at = (index: number, term: number) => entry(index, term)

/** Messages that violate the types, as a broken or hostile peer might send them. */
const MALFORMED: readonly unknown[] = [
  undefined,
  null,
  'request_vote',
  {},
  { kind: 'shout', term: 1 },
  { kind: 'request_vote', term: -1, preVote: false, transfer: false, lastIndex: 0, lastTerm: 0 },
  { kind: 'request_vote', term: 1.5, preVote: false, transfer: false, lastIndex: 0, lastTerm: 0 },
  { kind: 'request_vote', term: 2 ** 60, preVote: false, transfer: false, lastIndex: 0, lastTerm: 0 },
  { kind: 'request_vote', term: 2 ** 48, preVote: true, transfer: false, lastIndex: 0, lastTerm: 0 },
  { kind: 'request_vote', term: 9, preVote: false, transfer: false, lastIndex: 1, lastTerm: 9 },
  { kind: 'request_vote', term: 9, preVote: false, transfer: false, lastIndex: Number.NaN, lastTerm: 0 },
  { kind: 'request_vote', term: 9, transfer: false, lastIndex: 0, lastTerm: 0 },
  { kind: 'request_vote', term: 9, preVote: false, lastIndex: 0, lastTerm: 0 },
  { kind: 'request_vote_response', term: 9, preVote: false, granted: 'yes' },
  { kind: 'append_entries', term: 9, prevIndex: 0, prevTerm: 0, entries: [], commit: -1, round: 0 },
  { kind: 'append_entries', term: 9, prevIndex: 0, prevTerm: 0, entries: 'none', commit: 0, round: 0 },
  append(9, 0, 0, [at(2, 1)]),
  append(9, 0, 0, [at(1, 2), at(2, 1)]),
  append(9, 0, 0, [at(1, 10)]),
  append(9, 3, 10),
  append(9, 0, 0, [{ index: 1, term: 1, payload: 'text' as unknown as Uint8Array }]),
  append(9, 0, 0, [null as unknown as ReturnType<typeof at>]),
  {
    kind: 'append_entries_response',
    term: 9,
    accepted: true,
    index: '7',
    hintIndex: 0,
    hintTerm: 0,
    round: 0,
  },
  append(9, 0, 0, [{ ...at(1, 1), config: null as never }]),
  append(9, 0, 0, [{ ...at(1, 1), config: { voters: [], outgoing: [], learners: [] } }]),
  append(9, 0, 0, [{ ...at(1, 1), config: { voters: [1], learners: [] } as never }]),
  { kind: 'request_vote', term: 9, preVote: false, transfer: 1, lastIndex: 0, lastTerm: 0 },
  { kind: 'timeout_now', term: 0 },
  { kind: 'commit', term: 9, commit: null },
  { kind: 'read_index', term: 9, id: -1 },
  { kind: 'read_index_response', term: 9, id: 1, index: 0.5 },
]

describe('an invalid message has no effect, and its sender is reported', () => {
  for (const malformed of MALFORMED) {
    it(JSON.stringify(malformed) ?? 'undefined', () => {
      for (const node of [nodeOne({ term: 1 }), leaderOne()]) {
        const before = node.status()
        const { write, send, sendAfterWrite, status, violations } = node.step([
          received(2, malformed as Message),
        ])
        assert.deepEqual([write, send, sendAfterWrite, status], [undefined, [], [], before])
        assert.deepEqual(
          violations.map(({ from, reason }) => ({ from, reason })),
          [{ from: 2, reason: 'malformed' }],
        )
      }
    })
  }

  it('if the sender is this node or has no valid id, without a report', () => {
    for (const from of [1.5, 1, 0, -1]) {
      const node = nodeOne({ term: 1 })
      assert.equal(node.step([received(from, append(9, 0, 0))]).status.term, 1)
    }
  })

  it('if it responds to an append that this leader never sent (fault 60)', () => {
    const node = leaderOne()
    const { status, violations } = node.step([received(2, accepted(7)), received(3, accepted(7))])
    assert.equal(status.commitIndex, 0)
    assert.deepEqual(
      violations.map(({ from, reason }) => [from, reason]),
      [
        [2, 'unsolicited'],
        [3, 'unsolicited'],
      ],
    )
    node.step([received(2, accepted(1))])
    assert.deepEqual(node.step([{ kind: 'read_index', id: 7 }, received(2, accepted(1, 1, 9))]).reads, [])
    const refused = { ...accepted(7), accepted: false } as Message
    const { send, violations: again } = node.step([received(2, refused)])
    assert.deepEqual([send, again.map(({ reason }) => reason)], [[], ['unsolicited']])
  })
})
