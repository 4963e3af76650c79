import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { type Entry, type Input, type LogStart, RAFT_DEFAULTS, RaftNode } from '../../../raft/index.js'
import {
  accepted,
  append,
  entry,
  leaderOne,
  nodeOne,
  received,
  refused,
  ticks,
  votersOnly,
} from './one-node.js'

const propose: Input = { kind: 'propose', payload: Uint8Array.of(7) }
const start = (index: number, term: number): LogStart => ({ index, term, config: votersOnly(1, 2, 3) })

/**
 * Leads nodes 1, 2 and 3 in term 1. Node 2 has its ten entries, node 3 never responded. Eight entries are compacted.
 */
function compactedLeader(): RaftNode {
  const node = leaderOne()
  node.step([received(2, accepted(1))])
  const { write } = node.step(new Array<Input>(9).fill(propose))
  node.step([{ kind: 'written', write: write!.id }, received(2, accepted(10))])
  node.step([{ kind: 'compact', index: 8 }])
  return node
}

function restarted(recovered: {
  start: LogStart
  entries: Entry[]
  appliedIndex: number
  term: number
}): RaftNode {
  const hardState = { term: recovered.term, vote: 0 }
  return new RaftNode({ ...RAFT_DEFAULTS, id: 1 }, { hardState, ...recovered }, () => 0)
}

describe('a compacted log', () => {
  it('keeps its start, its remaining entries and its commit index', () => {
    const node = compactedLeader()
    const { start: begins, entryAt, lastIndex } = node.view()
    assert.deepEqual([begins, entryAt(8), entryAt(9)?.index, lastIndex], [start(8, 1), undefined, 9, 10])
    assert.deepEqual(node.startAt(9), start(9, 1))
    assert.deepEqual(node.step([propose, received(2, accepted(11))]).committed, [])
    assert.throws(() => node.startAt(7), /starts at an entry that it has/)
  })

  it('ignores an older compaction, and rejects one of entries that were not reported as committed (fault 21)', () => {
    const node = compactedLeader()
    node.step([{ kind: 'compact', index: 3 }])
    assert.equal(node.view().start.index, 8)
    node.step([propose])
    assert.throws(() => node.step([{ kind: 'compact', index: 11 }]), /only entries reported as committed/)
  })

  it('does not count compacted entries as acknowledged: a silent follower is not sent ever more entries', () => {
    const node = leaderOne()
    node.step([received(2, accepted(1)), received(3, accepted(1))])
    for (let index = 2; index <= 40; index++) {
      const { write, send } = node.step([propose])
      node.step([{ kind: 'written', write: write!.id }, received(2, accepted(index))])
      node.step([{ kind: 'compact', index: index - 1 }])
      const entries = send.flatMap(({ to, message }) =>
        to === 3 && message.kind === 'append_entries' ? message.entries : [],
      )
      assert.equal(entries.length, index <= 3 ? 1 : 0, `entry ${index}`)
    }
  })

  it('begins at its start after a restart, and reports only entries that the checkpoint lacks', () => {
    const entries = [entry(6, 2), entry(7, 2), entry(8, 3)]
    const node = restarted({ start: start(5, 2), entries, appliedIndex: 7, term: 3 })
    assert.deepEqual([node.status().commitIndex, node.view().persistedIndex], [7, 8])
    const { committed } = node.step([received(2, append(3, 8, 3, [], 8))])
    assert.deepEqual(committed, [entry(8, 3)])
    assert.throws(
      () => restarted({ start: start(5, 2), entries, appliedIndex: 4, term: 3 }),
      /appliedIndex is in the log/,
    )
    assert.throws(
      () => restarted({ start: start(5, 2), entries, appliedIndex: 9, term: 3 }),
      /appliedIndex is in the log/,
    )
  })

  it('accepts appends that begin before its start, and gives no hints before it', () => {
    const node = restarted({ start: start(5, 2), entries: [entry(6, 2)], appliedIndex: 5, term: 3 })
    const early = append(3, 3, 1, [entry(4, 2), entry(5, 2), entry(6, 2), entry(7, 3)])
    const { write, sendAfterWrite } = node.step([received(2, early)])
    assert.deepEqual(write?.entries, [entry(7, 3)])
    assert.deepEqual(sendAfterWrite, [{ to: 2, message: accepted(7, 3) }])
    const { sendAfterWrite: refusal } = node.step([received(2, append(3, 9, 1))])
    assert.deepEqual(refusal, [{ to: 2, message: { ...refused(9, 5, 2), term: 3 } }])
  })
})

describe('a leader whose follower needs compacted entries', () => {
  it('requests one snapshot, and sends only heartbeats meanwhile', () => {
    const node = compactedLeader()
    assert.deepEqual(node.step(ticks(2)).snapshots, [], 'not before it has responded')
    assert.deepEqual(node.step([received(3, refused(8, 0, 0))]).snapshots, [3])
    const { send, snapshots } = node.step([propose, ...ticks(2)])
    assert.deepEqual(snapshots, [])
    assert.deepEqual(
      send.filter(({ to }) => to === 3),
      [{ to: 3, message: append(1, 8, 1, [], 10) }],
    )
    assert.deepEqual(node.step([received(3, refused(8, 0, 0))]).snapshots, [])
    assert.deepEqual(node.progress(), [
      { id: 2, match: 10, inSnapshot: false },
      { id: 3, match: 0, inSnapshot: true },
    ])
  })

  it('counts the responses of that follower for check-quorum', () => {
    const node = compactedLeader()
    node.step([...ticks(2), received(3, refused(8, 0, 0))])
    for (let tick = 0; tick < 40; tick++) node.step([...ticks(1), received(3, refused(8, 0, 0))])
    assert.equal(node.status().role, 'leader')
  })

  it('continues after the snapshot, whether the end of the transfer or the response comes first', () => {
    const early = compactedLeader()
    early.step([...ticks(2), received(3, refused(8, 0, 0))])
    early.step([{ kind: 'snapshot_ended', peer: 3 }])
    const rest = [9, 10].map((index) => entry(index, 1, 7))
    assert.deepEqual(early.step([received(3, accepted(8))]).send, [
      { to: 3, message: append(1, 8, 1, rest, 10) },
    ])
    const late = compactedLeader()
    late.step([...ticks(2), received(3, refused(8, 0, 0))])
    late.step([received(3, accepted(8))])
    assert.deepEqual(
      late.step([{ kind: 'snapshot_ended', peer: 3 }]).send.map(({ message }) => message),
      [append(1, 8, 1, rest, 10)],
    )
  })

  it('requests another snapshot if that one was lost, once the follower responds', () => {
    const node = compactedLeader()
    node.step([...ticks(2), received(3, refused(8, 0, 0))])
    assert.deepEqual(node.step([{ kind: 'snapshot_ended', peer: 3 }, ...ticks(4)]).snapshots, [])
    assert.deepEqual(node.step([received(3, refused(8, 0, 0))]).snapshots, [3])
  })

  it('detects that the logs match only before its start, even if only the term of a hint tells', () => {
    const node = leaderOne({ term: 4, log: [1, 1, 4, 4] })
    node.step([received(2, accepted(5, 5)), ...ticks(1)])
    node.step([{ kind: 'compact', index: 4 }])
    const refusal = { ...refused(4, 4, 3), term: 5 }
    assert.deepEqual(node.step([...ticks(1), received(3, refusal)]).snapshots, [3])
  })
})

describe('a peer\u2019s checkpoint', () => {
  const newer = start(5, 2)

  it('replaces the log, and is acknowledged to the leader', () => {
    const node = nodeOne({ term: 3, log: [1, 1, 1] })
    node.step([received(2, append(3, 9, 3))])
    assert.equal(node.canRestore(newer), true)
    const { sendAfterWrite, committed, write, status } = node.step([{ kind: 'restored', start: newer }])
    assert.deepEqual(sendAfterWrite, [{ to: 2, message: accepted(5, 3) }])
    assert.deepEqual([committed, write, status.lastIndex, status.commitIndex], [[], undefined, 5, 5])
    const next = node.step([received(2, append(3, 5, 2, [entry(6, 3)], 6))])
    assert.deepEqual(next.write?.entries, [entry(6, 3)])
    assert.deepEqual(next.committed, [entry(6, 3)])
  })

  it('determines the members', () => {
    const node = nodeOne({ term: 3 })
    const config = { voters: [2, 3], outgoing: [], learners: [1] }
    const { status } = node.step([{ kind: 'restored', start: { ...newer, config } }])
    assert.deepEqual([status.config, status.configIndex, status.configCommitted], [config, 5, true])
    assert.equal(node.step(ticks(50)).status.role, 'follower')
  })

  it('is refused if it ends at a committed entry (fault 22)', () => {
    const node = nodeOne({ term: 3 })
    const log = [1, 2, 3, 4, 5, 6].map((index) => entry(index, 2))
    node.step([received(2, append(3, 0, 0, log, 5))])
    node.step([{ kind: 'written', write: 1 }])
    assert.equal(node.canRestore(start(5, 2)), false)
    assert.equal(node.canRestore(start(4, 2)), false)
    assert.throws(() => node.step([{ kind: 'restored', start: start(4, 2) }]), /only a newer checkpoint/)
    assert.equal(node.canRestore(start(4, 1)), false, 'even if the terms differ')
    node.step([{ kind: 'compact', index: 5 }])
    assert.equal(node.canRestore(start(3, 2)), false, 'even if that entry was compacted')
    assert.throws(() => node.step([{ kind: 'restored', start: start(3, 2) }]), /only a newer checkpoint/)
  })

  it('is refused if its last entry is in the log, because later entries may be acknowledged (fault 22)', () => {
    const node = nodeOne({ term: 3, log: [1, 1, 1, 2, 2, 2, 2] })
    assert.equal(node.status().commitIndex, 0)
    assert.equal(node.canRestore(newer), false)
    assert.equal(node.canRestore(start(5, 3)), true, 'but not if the log has another entry there')
    assert.equal(node.canRestore(start(8, 3)), true)
  })

  it('is refused by a leader, which has all committed entries', () => {
    assert.equal(leaderOne().canRestore(start(9, 1)), false)
  })

  it('turns a candidate into a follower, because its vote requests described another log', () => {
    const node = nodeOne({ term: 3 })
    node.step(ticks(10))
    assert.equal(node.status().role, 'candidate')
    assert.equal(node.step([{ kind: 'restored', start: newer }]).status.role, 'follower')
  })

  it('is refused if it ends in a later term than this node is in', () => {
    assert.equal(nodeOne({ term: 1 }).canRestore(newer), false)
    assert.equal(nodeOne({ term: 2 }).canRestore(newer), true)
  })

  it('must not be installed while a write is in progress (fault 22)', () => {
    const node = nodeOne({ term: 3 })
    node.step([received(2, append(3, 0, 0, [entry(1, 1)]))])
    assert.throws(() => node.step([{ kind: 'restored', start: newer }]), /no write is in progress/)
  })
})
