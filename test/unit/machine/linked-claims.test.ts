// runner: own-process

import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { type Claim, LinkedClaims, type Queue, type QueuePlace } from '../../../src/machine/names/queues.js'
import fc from '../../support/fast-check.js'
import { effort } from '../../support/full-run.js'
import { heapBytes } from '../../support/heap-bytes.js'
import { largestMapIn } from '../collections/largest-map.js'

function placeOf(claim: Pick<Claim, 'id' | 'rank'>): QueuePlace {
  return { claim: claim as Claim, queue: {} as Queue, previous: undefined, next: undefined }
}

describe('the list of waiters', () => {
  const ordered = async (ranksMax: number): Promise<void> => {
    const rank = fc.integer({ min: 0, max: ranksMax })
    // Long runs of both kinds, so that the list gets its index and loses it again.
    const long = { maxLength: 60 } as const
    const round = fc.record({
      entering: fc.array(rank, long),
      leaving: fc.array(fc.nat(), long),
      below: rank,
    })
    await fc.assert(
      fc.property(fc.array(round), (rounds) => {
        const line = new LinkedClaims()
        const places: QueuePlace[] = []
        let id = 0
        for (const { entering, leaving, below } of rounds) {
          for (const rank of entering) {
            places.push(placeOf({ id: id++, rank }))
            line.enter(places.at(-1)!)
          }
          for (const k of leaving.slice(0, places.length))
            line.remove(places.splice(k % places.length, 1)[0]!)
          const expected = places.map(({ claim }) => claim).sort((a, b) => b.rank - a.rank || a.id - b.id)
          assert.deepEqual([...line], expected)
          assert.equal(line.count, expected.length)
          assert.equal(
            line.firstBelow(below)?.claim,
            expected.find((claim) => claim.rank < below),
          )
        }
      }),
      { numRuns: effort(200, 1_000) },
    )
  }

  it('is ordered by rank and then by arrival, whichever claims enter and leave', () => ordered(4))

  it('is ordered in the same way if there are many ranks', () => ordered(1_000))

  it('takes no more memory after many waiters than before them, even if two remain', () => {
    const lines = Array.from({ length: 10_000 }, () => new LinkedClaims())
    for (const line of lines) for (const id of [0, 1]) line.enter(placeOf({ id, rank: id }))
    const before = heapBytes()
    for (const line of lines) {
      const places = Array.from({ length: 40 }, (_, k) => placeOf({ id: 2 + k, rank: k }))
      for (const place of places) line.enter(place)
      for (const place of places) line.remove(place)
    }
    const bytes = (heapBytes() - before) / lines.length
    assert(bytes < 100, `${bytes} bytes each`)
  })

  for (const [what, rankOf, entering] of [
    ['for the first claim with another rank', () => 0, 1],
    ['for a claim that enters between two of many ranks', (id: number) => 2 * id, 20_001],
  ] as const)
    it(`is not searched from end to end ${what}`, () => {
      let looks = 0
      const line = new LinkedClaims()
      for (let id = 0; id < 20_000; id++) {
        const claim = {
          id,
          get rank() {
            looks++
            return rankOf(id)
          },
        }
        line.enter(placeOf(claim))
      }
      looks = 0
      const place = placeOf({ id: 20_000, rank: entering })
      line.enter(place)
      assert(looks < 10, `${looks} looks`)
      assert.equal(line.firstBelow(entering + 1), place)
    })

  it('keeps the ranks of many successors in small Maps, because one entry may make those of 64 queues grow', () => {
    const line = new LinkedClaims()
    const largest = largestMapIn(() => {
      for (let id = 0; id < 2_000; id++) line.enter(placeOf({ id, rank: id }))
    })
    assert(largest <= 512, `${largest} entries`)
  })

  it('leaves few ranks to be sorted by the first claim that enters between two of them', (t) => {
    const line = new LinkedClaims()
    for (let id = 0; id < 250; id++) line.enter(placeOf({ id, rank: 250 - id }))
    // The ranks that wait to be sorted are in a Map, which is cleared afterwards.
    let count = 0
    const { clear } = Map.prototype
    t.mock.method(Map.prototype, 'clear', function (this: Map<unknown, unknown>) {
      count += this.size
      clear.call(this)
    })
    line.enter(placeOf({ id: 250, rank: 100 }))
    assert(count > 0 && count < 20, `${count} ranks are sorted`)
  })
})
