import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { hashOfKey } from '../../src/collections/linear-hash-map.js'
import { OrderedKeys } from '../../src/collections/ordered-keys.js'
import fc from '../fast-check.js'
import { splicesIn } from './splices.js'

describe('the keys of a map in order', () => {
  it('are those of a sorted copy of the map, whatever is added, removed and read in between', () => {
    const change = fc.record({
      key: fc.integer({ min: 0, max: 3_000 }),
      count: fc.integer({ min: 1, max: 900 }),
    })
    fc.assert(
      fc.property(
        fc.array(change, { maxLength: 40 }),
        fc.integer({ min: 0, max: 4_000 }),
        (changes, first) => {
          const map = new Set<number>()
          const keys = new OrderedKeys<number>((key) => key % 1_500)
          for (const { key, count } of changes) {
            for (let each = key; each < key + count; each++) {
              if (!map.delete(each)) map.add(each)
              keys.toggle(each)
            }
            if (count % 3 === 0) keys.from(0).next()
          }
          const expected = [...map].filter((key) => key >= first).sort((a, b) => a - b)
          assert.deepEqual([...keys.from(first)], expected)
        },
      ),
      { numRuns: 300 },
    )
  })

  it('are in order in a tree of three levels, whose first keys come last, and from which most go again', () => {
    const keys = new OrderedKeys<number>((key) => key)
    const all = Array.from({ length: 40_000 }, (_, k) => k)
    const { movedMax } = splicesIn(() => {
      for (const key of [...all].reverse()) keys.toggle(key)
      assert.deepEqual([...keys.from(0)], all)
      for (const key of all) if (key % 1_000 > 0) keys.toggle(key)
    })
    assert.ok(movedMax <= 128, `${movedMax} items were moved at once`)
    assert.deepEqual([...keys.from(36_001)], [37_000, 38_000, 39_000])
    for (let key = 0; key < all.length; key += 1_000) keys.toggle(key)
    assert.deepEqual([...keys.from(0)], [])
    keys.toggle(5)
    assert.deepEqual([...keys.from(0)], [5])
  })

  it('are sorted in sooner if they are long', (t) => {
    const keys = new OrderedKeys<string>((key) => hashOfKey(0, key))
    const sortedIn = t.mock.method(Map.prototype, 'clear')
    for (let k = 0; k < 1_000; k++) keys.toggle(`${k}`.padStart(512))
    assert.equal(sortedIn.mock.callCount(), 7)
  })

  it('are read from the middle of 200,000 with a few comparisons', () => {
    const keys = new OrderedKeys<string>((key) => hashOfKey(0, key))
    for (let k = 0; k < 200_000; k++) keys.toggle(`orders/${String(k).padStart(6, '0')}`)
    let looks = 0
    const first = {
      valueOf: () => {
        looks++
        return 'orders/150000'
      },
    }
    assert.equal(keys.from(first as unknown as string).next().value, 'orders/150000')
    assert(looks < 40, `${looks} comparisons`)
  })
})
