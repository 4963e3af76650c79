// runner: own-process

import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { InvariantError } from '../../../raft/index.js'
import { IdMap } from '../../../src/collections/id-map.js'
import fc from '../../support/fast-check.js'
import { heapBytes } from '../../support/heap-bytes.js'
import { splicesIn } from './splices.js'

describe('a map of ids', () => {
  it('is like a Map, whichever ids are added and deleted', async () => {
    const round = fc.record({
      added: fc.nat(400),
      step: fc.constantFrom(1, 3, 2 ** 33),
      deletedFrom: fc.nat(),
      deleted: fc.nat(600),
      keptEvery: fc.integer({ min: 2, max: 200 }),
    })
    await fc.assert(
      fc.property(fc.array(round, { maxLength: 12 }), (rounds) => {
        const map = new IdMap<{ readonly id: number }>()
        const twin = new Map<number, { readonly id: number }>()
        const ids = [0]
        for (const { added, step, deletedFrom, deleted, keptEvery } of rounds) {
          for (let k = 0; k < added; k++) {
            const value = { id: ids.at(-1)! + step }
            ids.push(value.id)
            map.add(value.id, value)
            twin.set(value.id, value)
          }
          const from = deletedFrom % ids.length
          for (const id of ids.slice(from, from + deleted).filter((_, k) => k % keptEvery > 0)) {
            map.delete(id)
            twin.delete(id)
          }
          assert.equal(map.size, twin.size)
          for (const id of ids) for (const near of [id, id + 1]) assert.equal(map.get(near), twin.get(near))
          const expected = [...twin.values()].filter(({ id }) => id >= ids[from]!)
          assert.deepEqual([...map.values(ids[from])], expected)
        }
      }),
    )
  })

  it('refuses an id that is not greater than all before it, also if those were deleted', () => {
    const map = new IdMap<object>()
    map.add(7, {})
    map.delete(7)
    for (const id of [6, 7]) assert.throws(() => map.add(id, {}), InvariantError)
  })

  it('merges few chunks in a row, even if each deletion leaves two that are sparse', () => {
    const map = new IdMap<object>()
    const chunks = Array.from({ length: 2_000 }, (_, chunk) => chunk * 128)
    for (let id = 1; id <= chunks.length * 128; id++) map.add(id, {})
    for (const start of chunks) for (let k = 34; k <= 128; k++) map.delete(start + k)
    const { count } = splicesIn(() => {
      for (const start of chunks) map.delete(start + 1)
    })
    assert.ok(count > 0 && count < 100, `${count} splices`)
  })

  for (const [when, lag] of [
    ['at once', 0],
    ['much later', 100_000],
  ] as const)
    it(`takes little memory for the few ids that stay while the others are deleted ${when}`, () => {
      const [ids, keptEvery, value] = [2_000_000, 100, {}]
      const before = heapBytes()
      const map = new IdMap<object>()
      for (let id = 1; id <= ids + lag; id++) {
        if (id <= ids) map.add(id, value)
        if ((id - lag) % keptEvery !== 0) map.delete(id - lag)
      }
      const bytesEach = (heapBytes() - before) / map.size
      assert.equal(map.size, ids / keptEvery)
      assert.ok(bytesEach < 100, `${bytesEach} bytes for each id`)
    })
})
