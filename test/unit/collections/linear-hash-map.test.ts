import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { hashOfKey, LinearHashMap } from '../../../src/collections/linear-hash-map.js'
import fc from '../../support/fast-check.js'

type MapChange = readonly [key: string, value: number | undefined]

/** Makes the same changes to a Map, and compares after each. */
function follow(changes: readonly MapChange[]): void {
  const map = new LinearHashMap<number>(0)
  const twin = new Map<string, number>()
  for (const [key, value] of changes) {
    if (value === undefined) map.delete(key)
    else map.set(key, value)
    if (value === undefined) twin.delete(key)
    else twin.set(key, value)
    assert.equal(map.size, twin.size)
    assert.equal(map.get(key), twin.get(key))
  }
  assert.deepEqual([...map.values()].sort(), [...twin.values()].sort())
  for (const [key, value] of twin) assert.equal(map.get(key), value)
}

function keysOf(count: number, key = (k: number) => `name/${k}`): string[] {
  return Array.from({ length: count }, (_, k) => key(k))
}

/** The most keys that are in one of 256 buckets. */
function fullestBucket(seed: number, keys: readonly string[]): number {
  const counts = new Array<number>(256).fill(0)
  for (const key of keys) counts[hashOfKey(seed, key) % 256]!++
  return Math.max(...counts)
}

/** What a client could choose if it knew that the seed is 0. */
const inOneBucket = keysOf(100_000).filter((key) => hashOfKey(0, key) % 256 === 0)

describe('a linear hash map', () => {
  const value = fc.option(fc.nat(), { nil: undefined })

  it('is like a Map with names as keys', async () => {
    const name = fc.oneof(fc.string({ unit: 'binary', maxLength: 3 }), fc.constantFrom('__proto__', ''))
    await fc.assert(fc.property(fc.array(fc.tuple(name, value), { maxLength: 1_000 }), follow))
  })

  it('is like a Map if the keys are in one bucket', async () => {
    const change = fc.tuple(fc.constantFrom(...inOneBucket.slice(0, 20)), value)
    await fc.assert(fc.property(fc.array(change, { minLength: 60 }), follow))
  })

  it('tells two keys with the same hash apart', () => {
    const byHash = new Map<number, string>()
    const second = keysOf(200_000).find((key) => {
      const hash = hashOfKey(0, key)
      if (byHash.has(hash)) return true
      byHash.set(hash, key)
      return false
    })!
    const first = byHash.get(hashOfKey(0, second))!
    follow([
      [first, 1],
      [second, undefined],
      [second, 2],
      [first, undefined],
    ])
  })

  it('is like a Map while it grows and shrinks', () => {
    const keys = keysOf(5_000)
    const added = keys.map((key, k): MapChange => [key, k])
    const deleted = keys.filter((_, k) => k % 3 > 0).map((key): MapChange => [key, undefined])
    follow([...added, ...deleted, ...added.slice(0, 1_000)])
  })

  it('has as many buckets as keys', () => {
    const map = new LinearHashMap<number>(7)
    for (const key of keysOf(4_096)) map.set(key, hashOfKey(7, key) % 4_096)
    const buckets = [...map.values()]
    assert.deepEqual(
      buckets,
      [...buckets].sort((a, b) => a - b),
    )
  })

  it('spreads names that were chosen to be in one bucket with another seed', () => {
    for (const seed of [1, 0x1234_5678, 2 ** 32 - 1]) assert.ok(fullestBucket(seed, inOneBucket) <= 12)
  })

  it('spreads long names wherever they differ, and numbers that differ only beyond 32 bits', () => {
    const differentAt = (at: number) => (k: number) => (' '.repeat(at) + String.fromCharCode(k)).padEnd(512)
    for (const key of [...[0, 9, 300, 511].map(differentAt), (k: number) => String(k * 2 ** 32 + 7)])
      assert.ok(fullestBucket(1, keysOf(10_000, key)) < 80)
  })
})
