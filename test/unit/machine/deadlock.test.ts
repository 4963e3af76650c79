import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Acquire, AcquireOptions } from '../../../src/machine/commands/command.js'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import { acquire, type CheckedMachine, machineWith, options, outcome, release, SHARED } from './commands.js'

/** Of session n, in a slot of its own each. */
function ask(
  machine: CheckedMachine,
  session: number,
  slot: number,
  names: readonly string[],
  rest: Partial<AcquireOptions> = {},
  more: Partial<Acquire> = {},
): string {
  return outcome(machine.do(acquire(session, { slot, names, options: options(rest), ...more })))
}

describe('a claim with a priority', () => {
  it('is refused if a task behind it holds what it waits for, although it has no owner itself', () => {
    const machine = machineWith(3, 5)
    assert.equal(ask(machine, 1, 1, ['bread'], { owner: 'cook' }), 'granted')
    assert.equal(ask(machine, 2, 1, ['butter']), 'granted')
    assert.equal(ask(machine, 1, 2, ['butter'], { owner: 'cook' }), 'queued')
    assert.equal(ask(machine, 3, 1, ['bread', 'butter'], { priority: 1 }), 'DEADLOCK')
    assert.equal(ask(machine, 3, 2, ['bread', 'butter']), 'queued')
  })

  it('is refused if it blocks a claim for which its own task waits', () => {
    const machine = machineWith(2, 5)
    assert.equal(ask(machine, 2, 1, ['bread']), 'granted')
    assert.equal(ask(machine, 1, 1, ['bread'], { owner: 'cook' }), 'queued')
    assert.equal(ask(machine, 1, 2, ['bread'], { owner: 'cook', priority: 1 }), 'DEADLOCK')
  })

  it('is refused although the name is free, if the claims behind it block its task', () => {
    const machine = machineWith(3, 5)
    assert.equal(ask(machine, 2, 1, ['butter']), 'granted')
    assert.equal(ask(machine, 3, 1, ['bread', 'butter']), 'queued')
    assert.equal(ask(machine, 1, 1, ['butter'], { owner: 'cook' }), 'queued')
    assert.equal(ask(machine, 1, 2, ['bread'], { owner: 'cook', priority: 1 }), 'DEADLOCK')
    assert.equal(ask(machine, 1, 3, ['bread'], { priority: 1 }), 'granted')
  })

  it('is granted if it closes no cycle', () => {
    const machine = machineWith(3, 5)
    assert.equal(ask(machine, 1, 1, ['bread'], { owner: 'cook' }), 'granted')
    assert.equal(ask(machine, 2, 1, ['bread']), 'queued')
    assert.equal(ask(machine, 3, 1, ['bread'], { priority: 1 }), 'queued')
    assert.equal(outcome(machine.do(release(1, 1, { slot: 9 }))), 'released')
  })
})

describe('a claim for permits', () => {
  it('is granted if it fits before claims for more permits, even next to one of its own task', () => {
    const machine = machineWith(2, 5)
    const permits = (count: number): Partial<Acquire> => ({
      mode: { kind: 'permits', permits: count, capacity: 3 },
    })
    assert.equal(ask(machine, 1, 1, ['oven'], { owner: 'cook' }, permits(1)), 'granted')
    assert.equal(ask(machine, 2, 1, ['oven'], {}, permits(3)), 'queued')
    assert.equal(ask(machine, 1, 2, ['oven'], { owner: 'cook', priority: 1 }, permits(1)), 'granted')
  })
})

describe('a task that waits for all holders of a semaphore', () => {
  const onePermit: Partial<Acquire> = { mode: { kind: 'permits', permits: 1, capacity: 2 } }
  const COOK = [1, 'cook'] as const
  const BAKER = [2, 'baker'] as const

  /** The waiter has a tray and a knife and waits for a permit number; the baker, who has one, waits for the tray. */
  function kitchen({ seated = [BAKER, COOK] }: { seated?: readonly (readonly [number, string])[] } = {}) {
    const machine = machineWith(5, 5)
    for (const [session, owner] of seated)
      assert.equal(ask(machine, session, 1, ['oven'], { owner }, onePermit), 'granted')
    assert.equal(ask(machine, 3, 1, ['tray'], { owner: 'waiter' }), 'granted')
    assert.equal(ask(machine, 3, 2, ['knife'], { owner: 'waiter' }), 'granted')
    assert.equal(ask(machine, 3, 3, ['oven'], { owner: 'waiter' }, onePermit), 'queued')
    assert.equal(ask(machine, 2, 2, ['tray'], { owner: 'baker' }), 'queued')
    return machine
  }

  it('is refused, although one of them waits for it at the same semaphore', () => {
    for (const seated of [
      [BAKER, COOK],
      [COOK, BAKER],
    ]) {
      const machine = kitchen({ seated })
      assert.equal(ask(machine, 1, 2, ['knife'], { owner: 'cook' }), 'DEADLOCK')
      assert.equal(ask(machine, 1, 3, ['knife']), 'queued')
    }
  })

  it('is not refused if another holder will release a permit, whatever the search saw before', () => {
    const machine = kitchen({ seated: [BAKER, [4, '']] })
    assert.equal(ask(machine, 2, 3, ['grill'], { owner: 'baker' }, onePermit), 'granted')
    assert.equal(ask(machine, 1, 2, ['grill'], { owner: 'cook' }, onePermit), 'granted')
    assert.equal(ask(machine, 5, 1, ['salt'], { owner: 'maid' }), 'granted')
    assert.equal(ask(machine, 5, 2, ['grill'], { owner: 'maid' }, onePermit), 'queued')
    // The knife shows the baker in a circle that the guest will open; the salt is kept by the same baker.
    assert.equal(ask(machine, 1, 3, ['knife', 'salt'], { owner: 'cook' }), 'queued')
  })

  it('is not refused if one of them waits for another task', () => {
    const machine = kitchen()
    assert.equal(ask(machine, 4, 1, ['salt'], { owner: 'guest' }), 'granted')
    assert.equal(ask(machine, 1, 2, ['salt'], { owner: 'cook' }), 'queued')
  })
})

describe('a claim for several permits', () => {
  const permits = (count: number): Partial<Acquire> => ({
    mode: { kind: 'permits', permits: count, capacity: 3 },
  })

  it('is refused if its own task holds too many of them, even if all others are released', () => {
    const machine = machineWith(2, 5)
    assert.equal(ask(machine, 1, 1, ['oven'], { owner: 'cook' }, permits(2)), 'granted')
    assert.equal(ask(machine, 2, 1, ['oven'], {}, permits(1)), 'granted')
    assert.equal(ask(machine, 1, 2, ['oven'], { owner: 'cook' }, permits(2)), 'DEADLOCK')
    assert.equal(ask(machine, 1, 3, ['oven'], { owner: 'cook' }, permits(1)), 'queued')
  })

  it('is refused behind a claim of its own task that will get too many of them', () => {
    const machine = machineWith(2, 5)
    assert.equal(ask(machine, 2, 1, ['oven'], {}, permits(3)), 'granted')
    assert.equal(ask(machine, 1, 1, ['oven'], { owner: 'cook' }, permits(2)), 'queued')
    assert.equal(ask(machine, 1, 2, ['oven'], { owner: 'cook' }, permits(2)), 'DEADLOCK')
    assert.equal(ask(machine, 1, 3, ['oven'], { owner: 'cook' }, permits(1)), 'queued')
  })

  it('is refused behind a claim that waits for this task elsewhere', () => {
    const machine = machineWith(3, 5)
    assert.equal(ask(machine, 1, 1, ['tray'], { owner: 'cook' }), 'granted')
    assert.equal(ask(machine, 3, 1, ['oven'], { owner: 'baker' }, permits(3)), 'granted')
    assert.equal(ask(machine, 2, 1, ['oven'], {}, permits(1)), 'queued')
    assert.equal(ask(machine, 3, 2, ['tray'], { owner: 'baker' }), 'queued')
    assert.equal(ask(machine, 1, 2, ['oven'], { owner: 'cook' }, permits(1)), 'DEADLOCK')
  })
})

describe('a task that waits for two names', () => {
  it('blocks the claims behind it at one name until it has both', () => {
    const machine = machineWith(3, 5)
    assert.equal(ask(machine, 3, 1, ['bread']), 'granted')
    assert.equal(ask(machine, 2, 1, ['butter'], { owner: 'baker' }), 'granted')
    assert.equal(ask(machine, 1, 1, ['bread'], { owner: 'cook' }), 'queued')
    assert.equal(ask(machine, 1, 2, ['butter'], { owner: 'cook' }), 'queued')
    assert.equal(ask(machine, 2, 2, ['bread'], { owner: 'baker' }), 'DEADLOCK')
    assert.equal(ask(machine, 2, 3, ['bread'], { owner: 'baker' }, { mode: SHARED }), 'DEADLOCK')
  })
})

describe('searches for deadlocks in one log entry, below feature level 5,', () => {
  const owned = (owner: string, slot: number, name: string, rest: Partial<Acquire> = {}): Acquire =>
    acquire(1, { slot, names: [name], options: options({ owner }), ...rest })
  const crowd = (name: string, count: number, from: number): Acquire[] =>
    Array.from({ length: count }, (_, k) => acquire(2, { slot: from + k, names: [name], mode: SHARED }))

  /** Of `p` and `q` by way of `hall`, behind 200 readers of it; and of `r` and `s` by way of `x`. */
  function entangled(): CheckedMachine {
    const machine = machineWith(2)
    const hall = [...crowd('hall', 200, 0), owned('q', 0, 'hall', { mode: SHARED })]
    const held = [owned('p', 1, 'door'), owned('r', 3, 'x'), owned('s', 4, 'y'), owned('w', 6, 'z')]
    const waits = [owned('q', 2, 'door'), owned('s', 5, 'x')]
    machine.apply({ at: 1_000, commands: [...hall, ...crowd('crowd', 1_100, 1_000), ...held, ...waits] })
    return machine
  }

  const many = Array.from({ length: 60 }, (_, k) => owned('w', 100 + k, 'crowd'))

  it('find a distant one while the budget lasts', () => {
    assert.equal(outcome(entangled().do(owned('p', 10, 'hall'))), 'DEADLOCK')
  })

  it('find only near ones when the budget is spent', () => {
    const machine = entangled()
    const commands = [...many, owned('p', 10, 'hall'), owned('r', 11, 'y')]
    const { replies } = machine.apply({ at: 1_000, commands })
    assert.deepEqual(replies.slice(-2).map(outcome), ['queued', 'DEADLOCK'])
    assert.equal(outcome(machine.do(owned('p', 12, 'hall'))), 'DEADLOCK', 'the next entry looks again')
  })
})

describe('the refusal of a deadlock', () => {
  it('names the first steps of a long cycle only, and the ends of long names', () => {
    const machine = machineWith(1, 5)
    const LENGTH = 100
    const long = (k: number): string => `${'n'.repeat(200)}${k}`
    for (let k = 0; k < LENGTH; k++) ask(machine, 1, 2 * k, [long(k)], { owner: `o${k}` })
    for (let k = 0; k + 1 < LENGTH; k++) ask(machine, 1, 2 * k + 1, [long(k + 1)], { owner: `o${k}` })
    const last = acquire(1, { slot: 999, names: [long(0)], options: options({ owner: `o${LENGTH - 1}` }) })
    const reply = machine.do(last)
    assert.equal(outcome(reply), 'DEADLOCK')
    const text = reply.kind === 'refused' ? reply.message : ''
    assert.match(
      text,
      /n0', held by .*n1', held by .*which waits for \d\d more\. Release 'n+\.\.\.n+99' first$/,
    )
    assert.ok(text.length < 700, text)
  })
})

it('below feature level 5, a search for deadlocks looks at a limited number of claims of a task, even if they are first in their queues', () => {
  const waits = (count: number): string => {
    const machine = machineWith(2)
    const resting = Array.from({ length: count }, (_, k) => `resting/${k}`)
    for (let k = 0; k < count; k += 64) {
      const slot = 1 + k / 64
      machine.do(acquire(1, { slot, names: resting.slice(k, k + 64) }))
      machine.do(release(1, machine.claims.nextToken - 1, { slot, seq: 2, cooldownMs: 60_000 }))
    }
    const waiting = resting.map((name, k) =>
      acquire(1, { slot: 100 + k, names: [name], options: options({ owner: 'cook' }) }),
    )
    machine.apply({ at: machine.at, commands: waiting })
    ask(machine, 2, 1, ['bread'], { owner: 'baker' })
    ask(machine, 1, 50, ['butter'], { owner: 'cook' })
    ask(machine, 2, 2, ['butter'], { owner: 'baker' })
    return ask(machine, 1, 51, ['bread'], { owner: 'cook' })
  }
  // Whether it may be granted, and what is before it, is a look each.
  assert.equal(waits(LIMITS.deadlockSearchMax / 2 - 64), 'DEADLOCK')
  assert.equal(waits(LIMITS.deadlockSearchMax / 2 + 64), 'queued')
})
