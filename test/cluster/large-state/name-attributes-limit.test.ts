// runner: full-only

import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Suspend } from '../../../src/machine/commands/command.js'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import { Machine } from '../../../src/machine/machine.js'
import { acquire, open, options, outcome, release } from '../../unit/machine/commands.js'

const KEEP_MS = 60_000
const NAMES = LIMITS.namesPerClaimMax

/** By session 1, in slot 9. */
function suspend(name: string, seq: number): Suspend {
  return { op: 'suspend', session: 1, key: 101, slot: 9, seq, name, note: '', forMs: KEEP_MS }
}

describe('cooldowns, suspensions and stored results', () => {
  it('are limited to a million: beyond, requests that would add one are refused, and all others performed', () => {
    const machine = new Machine()
    machine.apply({ at: 1, commands: [open(101, 1_000_000)] })
    const work = options({ fingerprint: 'f' })
    machine.apply({ at: 2, commands: [acquire(1), acquire(1, { slot: 2, names: ['k'], options: work })] })
    const rests = Array.from({ length: LIMITS.nameAttributesMax / NAMES }, (_, i) => {
      const names = Array.from({ length: NAMES }, (__, k) => `n${i}.${k}`)
      const token = i + 3
      return [
        acquire(1, { slot: 8, seq: i + 1, names }),
        release(1, token, { slot: 7, seq: i + 1, cooldownMs: KEEP_MS }),
      ]
    })
    machine.apply({ at: 3, commands: rests.flat() })
    assert.equal(machine.nameAttributes.size, LIMITS.nameAttributesMax)
    const result = { result: '', resultTtlMs: 1 }
    const tooMuch = [
      suspend('more', 1),
      release(1, 1, { cooldownMs: 1 }),
      release(1, 2, { seq: 2, result }),
      acquire(1, { slot: 3, names: ['a'], options: options({ lockDelayMs: 1 }) }),
      acquire(1, { slot: 4, names: ['b'], options: options({ minHoldMs: 1 }) }),
    ]
    const all = [...tooMuch, acquire(1, { slot: 5, names: ['c'] }), release(1, 1, { seq: 3 })]
    assert.deepEqual(machine.apply({ at: 4, commands: all }).replies.map(outcome), [
      ...tooMuch.map(() => 'LIMIT'),
      'granted',
      'released',
    ])
    do machine.apply({ at: 3 + KEEP_MS, commands: [] })
    while (machine.hasWorkLeft)
    assert.equal(machine.nameAttributes.size, 0)
    assert.equal(machine.claims.queues.size, 2)
    const { replies } = machine.apply({
      at: 4 + KEEP_MS,
      commands: [suspend('more', 2)],
    })
    assert.deepEqual(replies.map(outcome), ['done'])
  })
})
