import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { type Deadline, Deadlines } from '../../../src/machine/deadlines.js'
import fc from '../../support/fast-check.js'

const change = fc.record({
  what: fc.constantFrom('add', 'add', 'move', 'remove'),
  at: fc.integer({ min: 0, max: 20 }),
  which: fc.nat(),
})

describe('deadlines', () => {
  it('fall due by time, kind and id, whatever was added, moved and removed before', async () => {
    const property = fc.property(fc.array(change, { maxLength: 60 }), (changes) => {
      const deadlines = new Deadlines()
      const twin: Deadline[] = []
      changes.forEach(({ what, at, which }, id) => {
        const chosen = which % Math.max(twin.length, 1)
        const known = twin[chosen]
        if (what === 'add' || known === undefined)
          twin.push(deadlines.add(which % 2 ? 'wait' : 'session', id, at))
        else if (what === 'move') deadlines.move(known, at)
        else deadlines.remove(twin.splice(chosen, 1)[0]!)
      })
      twin.sort((a, b) => a.at - b.at || (a.kind < b.kind ? -1 : a.kind > b.kind ? 1 : a.id - b.id))
      for (const expected of twin) {
        assert.equal(deadlines.first(), expected)
        deadlines.remove(expected)
      }
      assert.equal(deadlines.size, 0)
    })
    await fc.assert(property, { numRuns: 2_000 })
  })

  it('that were removed cannot be moved or removed again', () => {
    const deadlines = new Deadlines()
    const deadline = deadlines.add('session', 1, 5)
    deadlines.remove(deadline)
    assert.throws(() => deadlines.remove(deadline), /broken invariant/)
    assert.throws(() => deadlines.move(deadline, 9), /broken invariant/)
  })
})
