import assert from 'node:assert/strict'
import { it } from 'node:test'
import { Entries, type Entry, entryBytes } from '../../../raft/index.js'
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
  restarts: fc.boolean(),
})

function between(low: number, high: number, part: number): number {
  return low + Math.round((high - low) * part)
}

/** As after a start, when even the entries that are not committed are packed. */
function loaded(log: Log): Log {
  const entries = Entries.from(log.start.index, log.slice(log.firstIndex, log.lastIndex))
  entries.allowPacking(log.lastIndex)
  return new Log({ start: log.start, entries, appliedIndex: log.commitIndex })
}

it('a log packs the older ones of many entries that are not committed, and can still replace them', () => {
  const log = new Log({ start: { index: 0, term: 0, config: votersOnly(1) }, entries: [], appliedIndex: 0 })
  const entryOf = (index: number, term: number): Entry => ({
    index,
    term,
    payload: Uint8Array.of(index, term),
  })
  const all = Array.from({ length: 10_000 }, (_, k) => entryOf(k + 1, k < 100 ? 1 : 2))
  log.merge(all)
  assert.notEqual(log.entryAt(5_000), all[4_999], 'the object is not kept')
  assert.deepEqual(log.slice(1, 10_000), all)
  log.merge([entryOf(50, 3)])
  assert.deepEqual(log.slice(1, log.lastIndex), [...all.slice(0, 49), entryOf(50, 3)])
})

it('a log returns the entries that it was given, whichever of them it has packed, truncated or compacted', async () => {
  const start = { index: 0, term: 0, config: votersOnly(1) }
  const property = fc.property(fc.array(round, { minLength: 3, maxLength: 6 }), (rounds) => {
    let log = new Log({ start, entries: [], appliedIndex: 0 })
    const all: Entry[] = []
    const earlierReads: (readonly Entry[])[] = []
    for (const [before, { sizes, kept, committed, compacted, hasConfig, restarts }] of rounds.entries()) {
      if (restarts) log = loaded(log)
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
  await fc.assert(property, { numRuns: 40 })
})
