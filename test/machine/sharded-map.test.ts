import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import fc from 'fast-check'
import { ShardedMap } from '../../src/machine/sharded-map.js'
import { largestMapIn } from './largest-map.js'

type MapChange = readonly [key: string, value: number | undefined]

/** Makes the same changes to a Map, and compares after each. */
function follow(changes: readonly MapChange[]): void {
  const map = new ShardedMap<number>(0)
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

/** The size of the largest Map that a sharded one makes for these keys; 0 if lists are enough. */
function largestShard(seed: number, keys: readonly string[]): number {
  const map = new ShardedMap<number>(seed)
  return largestMapIn(() => {
    for (const key of keys) map.set(key, 1)
  })
}

/** What a client could choose if it knew that the seed is 0. Values come shard by shard. */
const inOneShard = ((): readonly string[] => {
  const map = new ShardedMap<string>(0)
  for (let k = 0; k < 100_000; k++) map.set(`name/${k}`, `name/${k}`)
  return [...map.values()].slice(0, 300)
})()

describe('a sharded map', () => {
  const value = fc.option(fc.nat(), { nil: undefined })

  it('is like a Map with names as keys', () => {
    const name = fc.oneof(fc.string({ unit: 'binary', maxLength: 3 }), fc.constantFrom('__proto__', ''))
    fc.assert(fc.property(fc.array(fc.tuple(name, value), { maxLength: 200 }), follow))
  })

  it('is like a Map while one shard outgrows its list', () => {
    const change = fc.tuple(fc.constantFrom(...inOneShard.slice(0, 20)), value)
    fc.assert(fc.property(fc.array(change, { minLength: 60 }), follow))
  })

  it('spreads names that were chosen to be in one shard with another seed', () => {
    assert.equal(largestShard(0, inOneShard), inOneShard.length)
    for (const seed of [1, 0x1234_5678, 2 ** 32 - 1]) assert.equal(largestShard(seed, inOneShard), 0)
  })

  it('spreads long names wherever they differ, and numbers that differ only beyond 32 bits', () => {
    const keysOf = <K>(key: (k: number) => K): K[] => Array.from({ length: 10_000 }, (_, k) => key(k))
    const differentAt = (at: number) => (k: number) => (' '.repeat(at) + String.fromCharCode(k)).padEnd(512)
    for (const keys of [
      ...[0, 9, 300, 511].map((at) => keysOf(differentAt(at))),
      keysOf((k) => String(k * 2 ** 32 + 7)),
    ])
      assert.ok(largestShard(1, keys) < 80)
  })
})
