import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { PermitNumbers } from '../../src/machine/permit-numbers.js'
import fc from '../fast-check.js'

const CAPACITY = 100
const turn = fc.record({ count: fc.integer({ min: 1, max: 40 }), which: fc.nat() })

describe('the permit numbers of a semaphore', () => {
  it('are the lowest free ones, whatever was taken and returned before', () => {
    const property = fc.property(fc.array(turn, { maxLength: 60 }), (turns) => {
      const permitNumbers = new PermitNumbers(CAPACITY)
      const held: (readonly number[])[] = []
      for (const { count, which } of turns) {
        const taken = new Set(held.flat())
        const free = Array.from({ length: CAPACITY }, (_, permitNumber) => permitNumber).filter(
          (permitNumber) => !taken.has(permitNumber),
        )
        assert.equal(permitNumbers.free, free.length)
        assert.equal(permitNumbers.isUnused, held.length === 0)
        if (count <= free.length && which % 3 > 0) {
          const got = permitNumbers.take(count)
          assert.deepEqual(got, free.slice(0, count))
          held.push(got)
        } else if (held.length > 0) permitNumbers.giveBack(held.splice(which % held.length, 1)[0]!)
      }
      const restored = new PermitNumbers(CAPACITY)
      for (const several of held) restored.occupy(several)
      assert.equal(restored.free, permitNumbers.free)
      assert.deepEqual(restored.take(restored.free), permitNumbers.take(permitNumbers.free))
    })
    fc.assert(property, { numRuns: 500 })
  })
})
