import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { Log } from '../../../raft/log.js'
import { majorityOf, quorumValueOf } from '../../../raft/quorum.js'
import fc from '../../support/fast-check.js'
import { entry, votersOnly } from './one-node.js'

const valuesOfVoters = fc.array(fc.nat(20), { minLength: 1, maxLength: 9 })

describe('majorities, compared with a naive implementation', () => {
  it('have more than half of the voters, and no smaller number has', async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 1, max: 99 }), (size) => {
        assert(majorityOf(size) * 2 > size)
        assert((majorityOf(size) - 1) * 2 <= size)
      }),
    )
  })

  it('have reached the highest value that more than half of the voters have reached', async () => {
    await fc.assert(
      fc.property(valuesOfVoters, (values) => {
        let highest = 0
        for (let value = 0; value <= 20; value++) {
          const there = values.filter((reached) => reached >= value).length
          if (there * 2 > values.length) highest = value
        }
        assert.equal(quorumValueOf([...values]), highest)
      }),
    )
  })

  it('overlap, so every majority has a voter with the value that another has reached', async () => {
    await fc.assert(
      fc.property(valuesOfVoters, fc.nat(8), (values, skipped) => {
        const reached = quorumValueOf([...values])
        const majority = values
          .filter((_, voter) => voter !== skipped % values.length)
          .slice(0, majorityOf(values.length))
        if (majority.length >= majorityOf(values.length)) assert(majority.some((value) => value >= reached))
      }),
    )
  })
})

const growingTerms = fc.array(fc.nat(3), { maxLength: 30 }).map((steps) => {
  let term = 1
  return steps.map((step) => (term += step === 3 ? 1 : 0))
})

describe('the log, compared with a naive implementation', () => {
  const logOf = (terms: readonly number[]) =>
    new Log({
      start: { index: 0, term: 0, config: votersOnly(1) },
      entries: terms.map((term, i) => entry(i + 1, term, ...new Array(i % 4))),
      appliedIndex: 0,
    })

  it('finds the last entry whose term is at most the given one', async () => {
    await fc.assert(
      fc.property(growingTerms, fc.nat(35), fc.nat(12), (terms, index, term) => {
        let expected = Math.min(index, terms.length)
        while (expected > 0 && terms[expected - 1]! > term) expected--
        assert.equal(logOf(terms).lastWithTermAtMost(index, term), expected)
      }),
    )
  })

  it('knows the bytes of any range of entries', async () => {
    await fc.assert(
      fc.property(growingTerms, fc.nat(30), fc.nat(30), (terms, a, b) => {
        const [after, upTo] = [Math.min(a, b, terms.length), Math.min(Math.max(a, b), terms.length)]
        const log = logOf(terms)
        const expected = log.slice(after + 1, upTo).reduce((sum, { payload }) => sum + payload.length + 64, 0)
        assert.equal(log.bytesBetween(after, upTo), expected)
      }),
    )
  })

  it('can be compacted up to the last entry after which enough bytes remain', async () => {
    await fc.assert(
      fc.property(growingTerms, fc.nat(30), fc.nat(30), fc.nat(2_500), (terms, cut, end, bytes) => {
        const log = logOf(terms)
        log.commitTo(log.lastIndex)
        log.takeCommitted()
        log.compact(Math.min(cut, terms.length))
        const to = Math.max(log.start.index, Math.min(end, terms.length))
        let expected = to
        while (expected > log.start.index && log.bytesBetween(expected, to) < bytes) expected--
        assert.equal(log.compactionIndex(to, bytes), expected)
        assert.equal(log.compactionIndex(to, Number.POSITIVE_INFINITY), log.start.index)
      }),
    )
  })

  it('never backtracks to before the common prefix with another log', async () => {
    await fc.assert(
      fc.property(growingTerms, growingTerms, (ours, theirs) => {
        let common = 0
        while (common < Math.min(ours.length, theirs.length) && ours[common] === theirs[common]) common++
        const [leader, follower] = [logOf(ours), logOf(theirs)]
        const prev = ours.length
        const hint = follower.lastWithTermAtMost(prev, leader.lastTerm)
        const next = leader.lastWithTermAtMost(hint, follower.termAt(hint)!)
        assert(next >= Math.min(common, prev))
      }),
    )
  })

  it('gives the same results after a compaction, for all entries that are left', async () => {
    await fc.assert(
      fc.property(growingTerms, fc.nat(30), fc.nat(35), fc.nat(12), (terms, cut, index, term) => {
        const [whole, compacted] = [logOf(terms), logOf(terms)]
        for (const log of [whole, compacted]) log.commitTo(log.lastIndex)
        compacted.takeCommitted()
        compacted.compact(Math.min(cut, terms.length))
        const start = compacted.start.index
        for (let i = start; i <= terms.length; i++) {
          assert.equal(compacted.termAt(i), whole.termAt(i))
          assert.equal(compacted.bytesBetween(i, terms.length), whole.bytesBetween(i, terms.length))
          assert.deepEqual(compacted.slice(i + 1, terms.length), whole.slice(i + 1, terms.length))
        }
        const point = whole.lastWithTermAtMost(index, term)
        if (point >= start) assert.equal(compacted.lastWithTermAtMost(index, term), point)
        else assert(compacted.lastWithTermAtMost(index, term) < start)
      }),
    )
  })
})
