import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Acquire, Command } from '../../../src/machine/commands/command.js'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import {
  acquire,
  type CheckedMachine,
  cancel,
  granted,
  machineWith,
  options,
  outcome,
  release,
  SHARED,
} from './commands.js'

/** By the owner p, by default. */
function again(session: number, slot: number, rest: Partial<Acquire> = {}, owner = 'p'): Acquire {
  return acquire(session, { slot, options: options({ owner, reentrant: true }), ...rest })
}

function holds(machine: CheckedMachine): number | undefined {
  return machine.name('door')?.holders[0]?.holdCount
}

describe('a reentrant claim', () => {
  it('gets the token that its owner has, even while others wait, and must be released as many times', () => {
    const machine = machineWith(2)
    assert.deepEqual(machine.do(again(1, 0)), granted(1, 1))
    machine.do(acquire(2))
    assert.deepEqual(machine.do(again(1, 1)), granted(1, 1))
    assert.deepEqual(machine.do(again(1, 1)), granted(1, 1), 'asked again: held no more often')
    assert.equal(holds(machine), 2)
    machine.do(release(1, 1, { slot: 5 }))
    assert.equal(holds(machine), 1)
    machine.do(release(1, 1, { slot: 5, seq: 2 }))
    assert.equal(machine.name('door')?.holders[0]?.session, 2)
  })

  it('needs a claim of the same session and the same owner', () => {
    const machine = machineWith(2)
    machine.do(again(1, 0))
    assert.equal(outcome(machine.do(again(2, 0))), 'queued')
    assert.equal(outcome(machine.do(again(1, 1, {}, 'q'))), 'queued')
    assert.equal(holds(machine), 1)
  })

  it('needs one claim that has all its names', () => {
    const machine = machineWith(1)
    machine.do(again(1, 0, { names: ['a', 'door', 'c'] }))
    assert.deepEqual(machine.do(again(1, 1, { names: ['c', 'a'] })), granted(1, 1))
    assert.equal(outcome(machine.do(again(1, 2, { names: ['a', 'd'] }))), 'DEADLOCK')
    assert.equal(outcome(machine.do(again(1, 3, { names: ['d'] }))), 'granted')
  })

  it('may be shared if the first is exclusive, but not exclusive if that is shared', () => {
    const machine = machineWith(1)
    machine.do(again(1, 0))
    assert.deepEqual(machine.do(again(1, 1, { mode: SHARED })), granted(1, 1))
    machine.do(again(1, 2, { names: ['hall'], mode: SHARED }))
    assert.deepEqual(machine.do(again(1, 3, { names: ['hall'], mode: SHARED })), granted(2, 2))
    assert.equal(outcome(machine.do(again(1, 4, { names: ['hall'] }))), 'DEADLOCK')
  })

  it('is held once less after a cancel', () => {
    const machine = machineWith(1)
    machine.apply({ at: 1_000, commands: [again(1, 0), again(1, 1), again(1, 2)] })
    for (const left of [2, 2]) {
      machine.do(cancel(1, { slot: 1 }))
      assert.equal(holds(machine), left)
    }
    machine.do(cancel(1, { slot: 0 }))
    assert.equal(holds(machine), 1)
    machine.do(cancel(1, { slot: 2 }))
    assert.equal(machine.name('door'), undefined)
  })

  it('is found among a large number of holders without looking at each', () => {
    const machine = machineWith(2)
    readers(machine, 2, 2 * LIMITS.reentrantSearchMax)
    machine.do(again(1, 0, { mode: SHARED }))
    const { granted: holders } = machine.claims.queues.get('door')!
    holders[Symbol.iterator] = () => assert.fail('all holders are walked')
    assert.equal(outcome(machine.do(again(1, 1, { mode: SHARED }))), 'granted')
    assert.equal(machine.claims.withToken(2 * LIMITS.reentrantSearchMax + 1)?.holdCount, 2)
  })

  it('is the oldest of several claims of the owner', () => {
    const machine = machineWith(1)
    machine.do(acquire(1, { slot: 9, names: ['hall'], mode: SHARED }))
    const both = [acquire(1, { slot: 0, mode: SHARED, options: options({ owner: 'p' }) })]
    both.push(acquire(1, { slot: 1, mode: SHARED, options: options({ owner: 'p' }) }))
    machine.apply({ at: 1_000, commands: both })
    assert.deepEqual(machine.do(again(1, 2, { mode: SHARED })), granted(2, 2))
  })

  it('is not searched for if both the name and the owner have too many claims', () => {
    const machine = machineWith(1)
    readers(machine, 1, LIMITS.reentrantSearchMax, 'p')
    assert.deepEqual(machine.do(again(1, 60_000, { mode: SHARED })), granted(1, 1))
    readers(machine, 1, 1, 'p', 61_000)
    const next = LIMITS.reentrantSearchMax + 2
    assert.deepEqual(machine.do(again(1, 60_001, { mode: SHARED })), granted(next, next))
  })

  it('is compared with fewer claims of its owner when the budget of the entry is spent', () => {
    const machine = machineWith(1)
    const names = Array.from({ length: 64 }, (_, k) => `n${k}`)
    const held = (slot: number): Command =>
      acquire(1, { slot, names: names.slice(0, 63), mode: SHARED, options: options({ owner: 'p' }) })
    machine.apply({ at: 1_000, commands: Array.from({ length: 600 }, (_, k) => held(k)) })
    machine.apply({
      at: 1_000,
      commands: [acquire(1, { slot: 990, names, mode: SHARED, options: options({ owner: 'p' }) })],
    })
    const more = Array.from({ length: 40 }, (_, k) => again(1, 2_000 + k, { names, mode: SHARED }))
    const { replies } = machine.apply({ at: 1_000, commands: more })
    const tokens = new Set(replies.map((reply) => (reply.kind === 'granted' ? reply.token : 0)))
    assert.deepEqual(replies[0], granted(601, 601))
    assert.ok(tokens.size > 1, 'the last ones have not found it any more')
  })

  it('costs the entry one look for every four names of a claim', () => {
    const machine = machineWith(1)
    const names = ['door', ...Array.from({ length: 63 }, (_, k) => `other/${k}`)]
    const wide = 50
    for (let slot = 0; slot < wide; slot++)
      machine.do(acquire(1, { slot, names, mode: SHARED, options: options({ owner: 'p' }) }))
    const both = (slot: number): Command => again(1, slot, { names: ['door', 'gate'], mode: SHARED })
    machine.do(both(wide))
    machine.apply({ at: 1_000, commands: Array.from({ length: 40 }, (_, k) => both(100 + k)) })
    // The search that spends the budget still finishes, within its minimum.
    const searches = Math.ceil(LIMITS.deadlockLooksPerEntryMax / ((wide * names.length) / 4 + 1))
    assert.equal(machine.claims.withToken(wide + 1)!.holdCount, 1 + searches)
  })

  it('costs the entry every claim that is looked at, whatever its owner and its mode', () => {
    const machine = machineWith(1)
    const others = LIMITS.reentrantSearchMax - 1
    readers(machine, 1, others, 'p')
    machine.do(again(1, 0, { names: ['door', 'gate'], mode: SHARED }))
    const found = granted(others + 1, others + 1)
    const both = (slot: number): Command => again(1, slot, { names: ['door', 'gate'], mode: SHARED })
    const inVain = Array.from({ length: 60 }, (_, k) => again(1, 100 + k, { waitMs: 0 }))
    assert.deepEqual(machine.apply({ at: 1_000, commands: [both(1)] }).replies, [found])
    const { replies } = machine.apply({ at: 1_000, commands: [...inVain, both(2)] })
    assert.notDeepEqual(replies.at(-1), found)
  })
})

function readers(machine: CheckedMachine, session: number, count: number, owner = '', from = 1_000): void {
  const commands = Array.from({ length: count }, (_, k) =>
    acquire(session, { slot: from + k, mode: SHARED, options: options({ owner }) }),
  )
  machine.apply({ at: 1_000, commands })
}
