import assert from 'node:assert/strict'
import { it } from 'node:test'
import { type Entry, entryBytes } from '../../../raft/index.js'
import { Log } from '../../../raft/log.js'
import fc from '../../support/fast-check.js'
import { votersOnly } from './one-node.js'

/** A payload may be empty, end with a page, or span several. */
const payloadBytes = fc.oneof({ weight: 9, arbitrary: fc.nat(100) }, fc.constantFrom(0, 65_536, 150_000))
const share = fc.double({ min: 0, max: 1, noNaN: true })
const round = fc.record({
  sizes: fc.array(payloadBytes, { maxLength: 60 }),
  kept: share,
  committed: share,
  compacted: share,
  hasConfig: fc.boolean(),
})

function between(low: number, high: number, part: number): number {
  return low + Math.round((high - low) * part)
}

it('a log returns the entries that it was given, whichever of them it has packed, truncated or compacted', () => {
  const start = { index: 0, term: 0, config: votersOnly(1) }
  const property = fc.property(fc.array(round, { minLength: 3, maxLength: 6 }), (rounds) => {
    const log = new Log({ start, entries: [], appliedIndex: 0 })
    const all: Entry[] = []
    const earlierReads: (readonly Entry[])[] = []
    for (const [before, { sizes, kept, committed, compacted, hasConfig }] of rounds.entries()) {
      const from = between(log.commitIndex, log.lastIndex, kept) + 1
      const added = sizes.map((size, k): Entry => {
        const payload = new Uint8Array(size).fill(from + k).fill(before, size / 3)
        const entry = { index: from + k, term: before + 1, payload }
        return hasConfig && k === 1 ? { ...entry, config: votersOnly(1, before + 2) } : entry
      })
      log.merge(added)
      if (added.length > 0) all.splice(from - 1, all.length, ...added)
      log.commitTo(between(log.commitIndex, log.lastIndex, committed))
      log.takeCommitted()
      log.compact(between(log.start.index, log.commitIndex, compacted ** 2))

      assert.deepEqual([log.lastIndex, log.lastTerm], [all.length, all.at(-1)?.term ?? 0])
      const left = all.slice(log.start.index)
      const read = log.slice(log.firstIndex, log.lastIndex)
      assert.deepEqual(read, left)
      for (const entry of left) assert.deepEqual(log.entryAt(entry.index), entry)
      for (const { index, term } of left) assert.equal(log.termAt(index), term)
      const bytes = left.reduce((sum, entry) => sum + entryBytes(entry), 0)
      assert.equal(log.bytesBetween(log.start.index, log.lastIndex), bytes)
      earlierReads.push(read.filter(({ index }) => index <= log.commitIndex))
    }
    // The pages of these have been used again.
    for (const entry of earlierReads.flat()) assert.deepEqual(entry, all[entry.index - 1])
  })
  fc.assert(property, { numRuns: 40 })
})
