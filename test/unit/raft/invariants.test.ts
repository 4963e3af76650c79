import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import {
  checkLog,
  checkState,
  checkTransition,
  type Entry,
  type LogStart,
  type NodeView,
  SafetyChecker,
} from '../../../raft/index.js'
import { entry, nodeOne, votersOnly } from './one-node.js'

/** A valid leader of term 2, with the log 1/1 2/2 (index/term). */
function view(changes: Partial<NodeView> = {}, log: Entry[] = [entry(1, 1), entry(2, 2)]): NodeView {
  const figures = {
    start: { index: 0, term: 0, config: votersOnly(1, 2, 3) },
    config: votersOnly(1, 2, 3),
    configIndex: 0,
    term: 2,
    vote: 1,
    leader: 1,
    commitIndex: 1,
    persistedIndex: 2,
    lastIndex: 2,
    lastTerm: 2,
  }
  return { id: 1, role: 'leader', ...figures, entryAt: (index) => log[index - 1], ...changes }
}

const committing = (...committed: Entry[]) => ({ ...nodeOne().step([]), committed })

describe('the invariants', () => {
  it('detect each invalid state of a node', () => {
    checkState(view())
    assert.throws(() => checkState(view({ commitIndex: 3 })), /every committed entry/)
    assert.throws(() => checkState(view({ start: start(2, 2) })), /only committed entries are compacted/)
    assert.throws(() => checkState(view({ persistedIndex: 3 })), /every persisted entry/)
    assert.throws(() => checkState(view({ lastTerm: 3 })), /later term than the node/)
    assert.throws(() => checkState(view({ vote: 2 })), /voted for itself/)
    assert.throws(() => checkState(view({ leader: 2 })), /knows that it leads/)
    assert.throws(() => checkState(view({ lastTerm: 1 })), /entry of its own term/)
  })

  it('detect each invalid transition of a node', () => {
    checkTransition(view(), view())
    assert.throws(() => checkTransition(view(), view({ term: 1 })), /terms never decrease/)
    assert.throws(() => checkTransition(view(), view({ commitIndex: 0 })), /commit index never decreases/)
    assert.throws(() => checkTransition(view(), view({ vote: 2 })), /one vote per term/)
    assert.throws(() => checkTransition(view(), view({ leader: 2 })), /one leader per term/)
    assert.throws(() => checkTransition(view(), view({ lastIndex: 1 })), /only appends/)
    const later = view({ start: start(1, 1) })
    assert.throws(() => checkTransition(later, view()), /start of the log never decreases/)
    const changing = view({ configIndex: 2, commitIndex: 1 })
    checkTransition(changing, view({ configIndex: 3, commitIndex: 2, lastIndex: 3 }))
    assert.throws(
      () => checkTransition(changing, view({ configIndex: 3, lastIndex: 3 })),
      /after the previous one/,
    )
  })

  it('detect an invalid log', () => {
    checkLog(view())
    assert.throws(() => checkLog(view({}, [entry(1, 2), entry(2, 1)])), /never decrease/)
    assert.throws(() => checkLog(view({}, [entry(1, 1), entry(3, 2)])), /no gap/)
    checkLog(view({ start: start(2, 2) }, []))
    assert.throws(() => checkLog(view({ start: start(1, 3) })), /never decrease/)
  })

  it('detect each violation of the safety properties in a cluster (fault 2)', () => {
    const checker = new SafetyChecker()
    checker.observe(view(), committing(entry(1, 1), entry(2, 2)))
    assert.deepEqual(checker.committed, [entry(1, 1), entry(2, 2)])
    const follower = { role: 'follower' } as const
    const observe = (node: NodeView, ...committed: Entry[]) => checker.observe(node, committing(...committed))
    assert.throws(() => observe(view({ id: 2 })), /election safety/)
    assert.throws(() => observe(view({ id: 2, term: 3 }, [entry(1, 1)])), /leader completeness/)
    assert.throws(() => observe(view(follower, [entry(1, 2)]), entry(1, 2)), /state machine safety/)
    assert.throws(() => observe(view(follower), entry(2, 2, 9)), /log matching/)
    assert.throws(() => observe(view({ ...follower, lastIndex: 4 }, log(4)), entry(4, 2)), /without a gap/)
  })

  it('require of a leader only the entries that were committed before its term', () => {
    const checker = new SafetyChecker()
    const [inherited, own] = [entry(1, 1), entry(2, 3)]
    checker.observe(view({ term: 3 }, [inherited, own]), committing(inherited, own))
    const elected = (term: number) => checker.observe(view({ id: 2, term }, [entry(1, term)]), committing())
    checker.observe(view({ id: 3, role: 'follower', term: 1 }, [inherited]), committing(inherited))
    elected(2)
    assert.throws(() => elected(4), /leader completeness.*"missing":1/)
  })

  it('require of a leader an entry that the leader of an earlier term has committed late', () => {
    const checker = new SafetyChecker()
    const [inherited, own] = [entry(1, 1), entry(2, 3)]
    checker.observe(view({ term: 3 }, [inherited, own]), committing(inherited, own))
    checker.observe(view({ id: 3, term: 1 }, [inherited]), committing(inherited))
    assert.throws(() => checker.observe(view({ id: 2 }, [entry(1, 2)]), committing()), /leader completeness/)
  })
})

describe('the safety checker (faults 14, 15)', () => {
  const changed = (index: number, term: number, ...voters: number[]): Entry => ({
    ...entry(index, term),
    config: votersOnly(...voters),
  })
  const appending = (...entries: Entry[]) => ({
    ...nodeOne().step([]),
    write: { id: 1, hardState: undefined, truncateFrom: undefined, entries },
  })
  const leader = (log: Entry[]) => view({ lastIndex: log.length }, log)
  const valid = [entry(1, 1), entry(2, 2)]

  function checker(...committed: Entry[]): SafetyChecker {
    const checker = new SafetyChecker()
    checker.observe(view({ role: 'follower' }, committed), committing(...committed))
    return checker
  }

  it('detects a change of members that begins too early, during another change, or without overlapping majorities', () => {
    const joint = { ...changed(3, 2), config: { voters: [4], outgoing: [1, 2, 3], learners: [] } }
    checker(...valid).observe(leader([...valid, joint]), appending(joint))
    const tooEarly = [entry(1, 1), joint]
    assert.throws(() => checker(entry(1, 1)).observe(leader(tooEarly), appending(joint)), /entry of the term/)
    const second = { ...joint, index: 4, config: votersOnly(4) }
    const both = leader([...valid, joint, second])
    assert.throws(() => checker(...valid).observe(both, appending(second)), /one change of members/)
    const disjoint = changed(3, 2, 3, 4)
    assert.throws(
      () => checker(...valid).observe(leader([...valid, disjoint]), appending(disjoint)),
      /overlap/,
    )
  })

  it('detects a leader that is neither a voter nor being removed', () => {
    const learner = { voters: [2], outgoing: [], learners: [1] }
    assert.throws(() => checker().observe(view({ config: learner }), appending()), /being removed/)
    checker().observe(view({ config: learner, configIndex: 2 }), appending())
  })

  it('detects a log whose start is not committed, or has the wrong term or members', () => {
    const log = [entry(1, 1), changed(2, 2, 1, 2)]
    const observe = (start: LogStart) =>
      checker(...log).observe(view({ role: 'follower', id: 2, start }, []), committing())
    observe({ index: 2, term: 2, config: votersOnly(2, 1) })
    assert.throws(() => observe({ index: 3, term: 2, config: votersOnly(1, 2) }), /only committed entries/)
    assert.throws(() => observe({ index: 2, term: 1, config: votersOnly(1, 2) }), /is a committed entry/)
    assert.throws(() => observe({ index: 2, term: 2, config: votersOnly(1, 2, 3) }), /members in force/)
  })
})

function start(index: number, term: number): LogStart {
  return { index, term, config: votersOnly(1, 2, 3) }
}

function log(length: number): Entry[] {
  return Array.from({ length }, (_, i) => entry(i + 1, 2))
}
