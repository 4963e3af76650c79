import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import fc from 'fast-check'
import { ShardedMap } from '../../src/machine/sharded-map.js'

type MapChange<K> = readonly [key: K, value: number | undefined]

/** Makes the same changes to a Map, and compares after each. */
function follow<K extends number | string>(changes: readonly MapChange<K>[]): void {
  const map = new ShardedMap<K, number>()
  const twin = new Map<K, number>()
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

/** They differ only where the first hash does not look. */
const inOneShard = Array.from(
  { length: 40_000 },
  (_, k) => `${'x'.repeat(9)}${String.fromCharCode(k)}${'y'.repeat(500)}`,
)

describe('a sharded map', () => {
  const value = fc.option(fc.nat(), { nil: undefined })

  it('is like a Map with names as keys', () => {
    const name = fc.oneof(fc.string({ unit: 'binary', maxLength: 3 }), fc.constantFrom('__proto__', ''))
    fc.assert(fc.property(fc.array(fc.tuple(name, value), { maxLength: 200 }), follow<string>))
  })

  it('is like a Map with numbers as keys, even beyond 32 bits', () => {
    const number = fc.oneof(
      fc.nat(20),
      fc.nat(20).map((n) => n * 2 ** 32),
      fc.maxSafeNat(),
    )
    fc.assert(fc.property(fc.array(fc.tuple(number, value), { maxLength: 200 }), follow<number>))
  })

  it('is like a Map with names that were chosen to be in one shard', () => {
    const changes = inOneShard.map((name, k): MapChange<string> => [name, k])
    const half = changes.filter((_, k) => k % 2 === 0).map(([name]): MapChange<string> => [name, undefined])
    follow([...changes, ...half])
  })

  it('is like a Map while one shard outgrows its list', () => {
    const change = fc.tuple(fc.constantFrom(...inOneShard.slice(0, 20)), value)
    fc.assert(fc.property(fc.array(change, { minLength: 60 }), follow<string>))
  })

  it('never changes more than some thousand entries at once, whatever the names', () => {
    const { set } = Map.prototype
    let largest = 0
    Map.prototype.set = function (key, value) {
      largest = Math.max(largest, this.size)
      return set.call(this, key, value)
    }
    try {
      const map = new ShardedMap<string, number>()
      for (const name of inOneShard) map.set(name, 1)
    } finally {
      Map.prototype.set = set
    }
    assert.ok(largest <= 4_096, `a Map had ${largest} entries`)
  })

  it('looks at a limited number of characters of a long name', () => {
    let looks = 0
    const name = { length: 512, charCodeAt: () => looks++ } as unknown as string
    new ShardedMap<string, number>().set(name, 1)
    assert(looks <= 128, `${looks} looks`)
  })
})
