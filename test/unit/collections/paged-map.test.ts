import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { PagedMap } from '../../../src/collections/paged-map.js'
import fc from '../../support/fast-check.js'
import { largestMapIn } from './largest-map.js'

describe('a paged map', () => {
  const number = fc.oneof(fc.nat(5), fc.integer({ min: 505, max: 520 }), fc.nat(65_536))
  const long = { maxLength: 100 }

  it('is like a Map, and loses its greatest numbers first', async () => {
    await fc.assert(
      fc.property(fc.array(fc.tuple(number, fc.nat()), long), fc.array(number, long), (entries, deleted) => {
        const map = new PagedMap<readonly [number, number]>()
        const twin = new Map<number, readonly [number, number]>()
        for (const entry of entries) {
          map.set(entry[0], entry)
          twin.set(entry[0], entry)
          assert.equal(map.size, twin.size)
        }
        for (const key of [...deleted, ...entries.slice(0, 3).map(([key]) => key)])
          assert.equal(map.delete(key), twin.delete(key))
        for (const [key, value] of twin) assert.equal(map.get(key), value)
        assert.deepEqual(new Set(map.values()), new Set(twin.values()))
        while (twin.size > 0) {
          const taken = map.takeLastPage().map(([key]) => key)
          for (const key of taken) assert.ok(twin.delete(key))
          assert.equal(map.size, twin.size)
          assert.ok(Math.min(...taken) > Math.max(-1, ...twin.keys()))
        }
      }),
    )
  })

  it('never has a Map of more than 512 entries, which would be rehashed at once', () => {
    const map = new PagedMap<number>()
    const largest = largestMapIn(() => {
      for (let k = 0; k < 65_537; k++) map.set(k, k)
    })
    assert.equal(largest, 512)
  })
})
