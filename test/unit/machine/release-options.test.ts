import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import {
  acquire,
  type CheckedMachine,
  cancel,
  close,
  machineWith,
  options,
  outcome,
  release,
  SHARED,
} from './commands.js'

function holder(machine: CheckedMachine, name = 'door'): number | undefined {
  return machine.name(name)?.holders[0]?.id
}

/** Session 1 holds the front end, the others wait in their order. */
function queueOf(count: number, first = options({})): CheckedMachine {
  const machine = machineWith(count)
  const commands = Array.from({ length: count }, (_, i) => acquire(i + 1, i === 0 ? { options: first } : {}))
  machine.apply({ at: 1_000, commands })
  return machine
}

describe('a successor', () => {
  it('is granted before all other waiters, even one with a priority and an earlier successor', () => {
    const machine = queueOf(4)
    machine.do(acquire(2, { slot: 5, options: options({ priority: 255 }) }))
    machine.do(release(1, 1, { successor: 3, cooldownMs: 500 }))
    machine.do(acquire(1, { slot: 6, options: options({ steal: true }) }))
    machine.do(release(1, 2, { seq: 2, successor: 4 }))
    assert.equal(holder(machine), 4)
    machine.do(release(4, 3))
    assert.equal(holder(machine), 3)
  })

  it('that leaves during the cooldown is replaced by the first waiter when that is over', () => {
    const machine = queueOf(3)
    machine.do(release(1, 1, { successor: 3, cooldownMs: 500 }))
    machine.do(close(3))
    assert.equal(holder(machine), undefined)
    machine.pass(1_500)
    assert.equal(holder(machine), 2)
  })

  it('must wait only for names of the released claim, which must be exclusive', () => {
    const machine = queueOf(2)
    machine.do(acquire(2, { slot: 1, names: ['door', 'gate'] }))
    const shared = { slot: 3, names: ['hall'], mode: SHARED }
    machine.apply({ at: 1_000, commands: [acquire(1, shared), acquire(2, { slot: 3, names: ['hall'] })] })
    machine.apply({ at: 1_000, commands: [acquire(2, { slot: 4, names: ['roof'] })] })
    const successors = [1, 3, 4, 99]
    successors.forEach((successor, k) => {
      const reply = machine.do(release(1, 1, { seq: k + 1, successor }))
      assert.equal(outcome(reply), 'INVALID', String(successor))
    })
    assert.equal(outcome(machine.do(release(1, 2, { seq: 9, successor: 5 }))), 'INVALID')
    assert.equal(holder(machine), 1)
  })
})

describe('a cooldown', () => {
  it('blocks all names of the claim, to the millisecond, and then the first waiter is granted', () => {
    const machine = machineWith(2)
    machine.apply({ at: 1_000, commands: [acquire(1, { names: ['a', 'b'] }), acquire(2, { names: ['b'] })] })
    machine.do(release(1, 1, { cooldownMs: 300 }))
    assert.equal(outcome(machine.do(acquire(2, { slot: 1, names: ['a'], waitMs: 0 }))), 'TIMEOUT')
    machine.pass(1_299)
    assert.equal(machine.name('b')?.holderCount, 0)
    machine.pass(1_300)
    assert.equal(machine.name('b')?.holders[0]?.session, 2)
    assert.equal(machine.name('a'), undefined)
  })

  it('is replaced by one that ends later, and not by one that ends sooner', () => {
    const machine = machineWith(1)
    machine.apply({
      at: 1_000,
      commands: [acquire(1, { mode: SHARED }), acquire(1, { slot: 2, mode: SHARED })],
    })
    machine.do(release(1, 1, { cooldownMs: 300 }))
    machine.do(release(1, 2, { seq: 2, cooldownMs: 200 }))
    assert.equal(machine.name('door')?.cooldownUntil, 1_300)
    const longer = machineWith(1)
    longer.apply({
      at: 1_000,
      commands: [acquire(1, { mode: SHARED }), acquire(1, { slot: 2, mode: SHARED })],
    })
    longer.do(release(1, 1, { cooldownMs: 300 }))
    longer.do(release(1, 2, { seq: 2, cooldownMs: 400 }))
    assert.equal(longer.name('door')?.cooldownUntil, 1_400)
    assert.equal(longer.nameAttributes.size, 1)
  })

  it('is refused for a member of a group', () => {
    const machine = machineWith(1)
    machine.do(acquire(1, { mode: { kind: 'member' } }))
    assert.equal(outcome(machine.do(release(1, 1, { cooldownMs: 5 }))), 'INVALID')
  })

  it('follows the loss of a holder with a lock delay, and not its release', () => {
    const delayed = options({ lockDelayMs: 700 })
    const force = { op: 'forceRelease', name: 'door', note: '', token: 0, slot: 7, seq: 1 } as const
    const lost = queueOf(2, delayed)
    lost.apply({ at: 2_000, commands: [{ op: 'keepAlive', session: 2, key: 102 }] })
    lost.pass(11_000)
    assert.equal(lost.name('door')?.cooldownUntil, 11_700)
    const forced = queueOf(2, delayed)
    forced.do({ ...force, session: 2, key: 102 })
    assert.equal(forced.name('door')?.cooldownUntil, 1_700)
    for (const command of [release(1, 1), close(1), cancel(1)]) {
      const machine = queueOf(2, delayed)
      machine.do(command)
      assert.equal(holder(machine), 2, command.op)
    }
  })

  it('completes a minimum hold however the claim ends, unless it is cancelled', () => {
    const cron = options({ minHoldMs: 5_000 })
    for (const command of [release(1, 1), close(1)]) {
      const machine = queueOf(2, cron)
      machine.do(command, 2_000)
      assert.equal(machine.name('door')?.cooldownUntil, 6_000, command.op)
      machine.pass(6_000)
      assert.equal(holder(machine), 2)
    }
    const cancelled = queueOf(2, cron)
    cancelled.do(cancel(1), 2_000)
    assert.equal(holder(cancelled), 2)
    const held = queueOf(2, cron)
    held.do(release(1, 1), 6_000)
    assert.equal(holder(held), 2)
  })

  it('counts a minimum hold from the grant, and follows no claim that was never granted', () => {
    const machine = machineWith(2)
    machine.apply({
      at: 1_000,
      commands: [acquire(1), acquire(2, { options: options({ minHoldMs: 1_000 }) })],
    })
    machine.do(release(1, 1), 5_000)
    machine.do(release(2, 2), 5_500)
    assert.equal(machine.name('door')?.cooldownUntil, 6_000)
    const waiting = machineWith(2)
    waiting.apply({
      at: 1_000,
      commands: [acquire(1), acquire(2, { options: options({ lockDelayMs: 1_000 }) })],
    })
    waiting.do(close(2))
    assert.equal(waiting.name('door')?.cooldownUntil, undefined)
  })

  it('on 64 names ends in one entry, in which their waiters are granted, the oldest first', () => {
    const machine = machineWith(2)
    const names = Array.from({ length: LIMITS.namesPerClaimMax }, (_, i) => `n${i}`)
    const others = [...names].reverse().map((name, slot) => acquire(2, { slot, names: [name] }))
    machine.apply({ at: 1_000, commands: [acquire(1, { names }), ...others] })
    machine.do(release(1, 1, { cooldownMs: 300 }))
    assert.equal(machine.nameAttributes.size, 64)
    const { events } = machine.pass(1_300)
    assert.deepEqual(
      events.map((event) => event.kind === 'decided' && event.claim),
      others.map((_, i) => 2 + i),
    )
  })
})
