// runner: own-process

import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { hashOfKey } from '../../../src/collections/linear-hash-map.js'
import { OrderedKeys } from '../../../src/collections/ordered-keys.js'
import fc from '../../support/fast-check.js'
import { effort } from '../../support/full-run.js'
import { heapBytes } from '../../support/heap-bytes.js'
import { splicesIn } from './splices.js'

describe('the keys of a map in order', () => {
  it('are those of a sorted copy of the map, whatever is added, removed and read in between', async () => {
    const change = fc.record({
      key: fc.integer({ min: 0, max: 3_000 }),
      count: fc.integer({ min: 1, max: 900 }),
    })
    await fc.assert(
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
      { numRuns: effort(60, 300) },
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

  for (const [left, every] of [
    ['a key of each leaf', 64],
    ['half of each leaf', 2],
  ] as const)
    it(`keep neither the room nor the text of removed ones, if only ${left} is left`, () => {
      const COUNT = 128_000
      const isLeft = (k: number): boolean => k % every === 1
      const keyOf = (k: number): string => {
        const key = `${k}`.padStart(8, '0')
        return isLeft(k) ? key : Buffer.from(key.padEnd(k % 64 === 0 ? 16_000 : 0)).toString()
      }
      const keys = new OrderedKeys<string>((key) => hashOfKey(0, key), 1)
      for (let k = 0; k < COUNT; k++) keys.toggle(keyOf(k))
      for (let k = 0; k < COUNT; k++) if (!isLeft(k)) keys.toggle(keyOf(k))
      const withKeys = heapBytes()
      for (let k = 0; k < COUNT; k++) if (isLeft(k)) keys.toggle(keyOf(k))
      const bytesPerKey = (withKeys - heapBytes()) / (COUNT / every)
      assert.deepEqual([...keys.from('')], [])
      assert.ok(bytesPerKey < 200, `${bytesPerKey} bytes`)
    })

  it('stay in order while a tree of three levels grows and shrinks at random', async () => {
    const changes = fc.array(
      fc.tuple(fc.nat(60_000), fc.nat(30_000), fc.integer({ min: 2, max: 300 }), fc.boolean()),
      { minLength: 8, maxLength: 16 },
    )
    await fc.assert(
      fc.property(changes, (changes) => {
        const map = new Set<number>()
        const keys = new OrderedKeys<number>((key) => key)
        for (const [first, count, every, isAdding] of changes) {
          for (let key = first; key < first + count; key++) {
            if (key % every === 0 || map.has(key) === isAdding) continue
            if (!map.delete(key)) map.add(key)
            keys.toggle(key)
          }
          assert.equal(
            keys.from(first).next().value,
            Int32Array.from(map)
              .sort()
              .find((key) => key >= first),
          )
        }
        assert.deepEqual(Int32Array.from(keys.from(0)), Int32Array.from(map).sort())
      }),
      { numRuns: effort(4, 20) },
    )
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
