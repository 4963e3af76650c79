import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import fc from 'fast-check'
import { type Claim, LinkedClaims, type Queue, type QueuePlace } from '../../src/machine/queues.js'
import { largestMapIn } from '../collections/largest-map.js'

function placeOf(claim: Pick<Claim, 'id' | 'rank'>): QueuePlace {
  return { claim: claim as Claim, queue: {} as Queue, previous: undefined, next: undefined }
}

describe('the list of waiters', () => {
  const ordered = (ranksMax: number, lengthMax: number): void => {
    const step = fc.record({ rank: fc.integer({ min: 0, max: ranksMax }), leaves: fc.option(fc.nat()) })
    fc.assert(
      fc.property(fc.array(step, { maxLength: lengthMax }), (steps) => {
        const line = new LinkedClaims()
        const places: QueuePlace[] = []
        for (const [id, { rank, leaves }] of steps.entries()) {
          places.push(placeOf({ id, rank }))
          line.enter(places.at(-1)!)
          if (leaves !== null) line.remove(places.splice(leaves % places.length, 1)[0]!)
        }
        const expected = places.map(({ claim }) => claim).sort((a, b) => b.rank - a.rank || a.id - b.id)
        assert.deepEqual([...line], expected)
        assert.equal(line.count, expected.length)
      }),
      { numRuns: 1_000 },
    )
  }

  it('is ordered by rank and then by arrival, whichever claims enter and leave', () => ordered(4, 60))

  it('is ordered in the same way if there are many ranks', () => ordered(1_000, 120))

  it('is not searched from end to end for the first claim with another rank', () => {
    let looks = 0
    const line = new LinkedClaims()
    for (let id = 0; id < 20_000; id++) {
      const claim = {
        id,
        get rank() {
          looks++
          return 0
        },
      }
      line.enter(placeOf(claim))
    }
    looks = 0
    const first = placeOf({ id: 20_000, rank: 1 })
    line.enter(first)
    assert.equal(line.first, first)
    assert(looks < 10, `${looks} looks`)
  })

  it('does not look at each of many ranks when a claim enters between two of them', (t) => {
    const line = new LinkedClaims()
    for (let id = 0; id < 1_000; id++) line.enter(placeOf({ id, rank: 2_000 - id }))
    line.enter(placeOf({ id: 1_000, rank: 0 }))
    const all = t.mock.method(Map.prototype, 'keys')
    line.enter(placeOf({ id: 1_001, rank: 500 }))
    assert(all.mock.callCount() === 0, 'the ranks are in order')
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
    const sorted = t.mock.method(Map.prototype, 'has')
    line.enter(placeOf({ id: 250, rank: 100 }))
    assert(sorted.mock.callCount() < 20, `${sorted.mock.callCount()} ranks are sorted`)
  })
})
