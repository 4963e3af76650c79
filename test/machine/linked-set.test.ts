import assert from 'node:assert/strict'
import { test } from 'node:test'
import fc from 'fast-check'
import { LinkedSet } from '../../src/machine/linked-set.js'

test('a linked set has the same items as a Set, in the same order', () => {
  fc.assert(
    fc.property(fc.array(fc.tuple(fc.nat(8), fc.boolean()), { size: 'medium' }), (changes) => {
      const [set, twin] = [new LinkedSet<number>(), new Set<number>()]
      for (const [item, isDeleted] of changes) {
        if (isDeleted) assert.equal(set.delete(item), twin.delete(item))
        else if (!set.has(item)) for (const each of [set, twin]) each.add(item)
        assert.deepEqual([set.size, ...set], [twin.size, ...twin])
      }
    }),
  )
})
