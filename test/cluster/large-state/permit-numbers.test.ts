import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { PermitNumbers } from '../../../src/machine/claims/permit-numbers.js'
import { BYTES } from '../../../src/machine/held-bytes.js'
import fc from '../../support/fast-check.js'
import { effort } from '../../support/full-run.js'
import { heapBytes } from '../../support/heap-bytes.js'

const CAPACITY = 400
const turn = fc.record({ count: fc.integer({ min: 1, max: 100 }), which: fc.nat() })

describe('the permit numbers of a semaphore', () => {
  it('are the lowest free ones, whatever was taken and returned before', async () => {
    const property = fc.property(fc.array(turn, { maxLength: 60 }), (turns) => {
      const permitNumbers = new PermitNumbers()
      const held: (readonly number[])[] = []
      for (const { count, which } of turns) {
        const taken = new Set(held.flat())
        const free = Array.from({ length: CAPACITY }, (_, permitNumber) => permitNumber).filter(
          (permitNumber) => !taken.has(permitNumber),
        )
        assert.equal(permitNumbers.taken, taken.size)
        assert.equal(permitNumbers.isUnused, held.length === 0)
        if (count <= free.length && which % 3 > 0) {
          const got = permitNumbers.take(count)
          assert.deepEqual(got, free.slice(0, count))
          held.push(got)
        } else if (held.length > 0) permitNumbers.giveBack(held.splice(which % held.length, 1)[0]!)
      }
      const restored = new PermitNumbers()
      for (const several of held) restored.occupy(several)
      assert.equal(restored.taken, permitNumbers.taken)
      assert.deepEqual(restored.take(CAPACITY), permitNumbers.take(CAPACITY))
    })
    await fc.assert(property, { numRuns: effort(100, 500) })
  })

  for (const permits of [1, 1_024])
    it(`take memory for ${permits} permits that are held, wherever they are and however many were held before`, () => {
      const capacity = 65_536
      const isKept = (permitNumber: number): boolean => (permitNumber + 1) % (capacity / permits) === 0
      const before = heapBytes()
      const semaphores = Array.from({ length: 200 }, () => {
        const permitNumbers = new PermitNumbers()
        permitNumbers.giveBack(permitNumbers.take(capacity).filter((each) => !isKept(each)))
        return permitNumbers
      })
      const bytes = (heapBytes() - before) / semaphores.length
      // A word for each 32 permits of the capacity would take 16 KiB.
      assert.ok(bytes < 2_000 + permits * BYTES.permitWord, `${bytes} bytes each`)
    })
})
