import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Command, CommandReply } from '../../../src/machine/commands/command.js'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import { Machine } from '../../../src/machine/machine.js'
import { decodeCommands, encodeCommands } from '../../../src/replica/payload.js'
import {
  acquire,
  acquireAny,
  CheckedMachine,
  cancel,
  close,
  machineWith,
  open,
  options,
  outcome,
  RAISE,
  release,
  resize,
  SHARED,
} from './commands.js'
import { allow, GuardedMachine } from './guarded-machine.js'

function indexesIn(reply: CommandReply): number[] | string {
  return reply.kind === 'grantedAny' ? reply.grants.map(({ index }) => index) : outcome(reply)
}

function permit(session: number, capacity: number, { slot = 0, permits = 1, owner = '' } = {}): Command {
  return acquire(session, {
    names: ['pool'],
    slot,
    mode: { kind: 'permits', permits, capacity },
    options: options({ owner }),
  })
}

function decidedBy(machine: CheckedMachine, command: Command): string[] {
  const { events } = machine.apply({ at: machine.at, commands: [command] })
  return events.flatMap((event) => (event.kind === 'decided' ? [outcome(event.outcome)] : []))
}

describe('taking whichever is free', () => {
  it('repeats a small reply also after its lock has ended (P5)', () => {
    const machine = machineWith(1, 5)
    const request = acquireAny(1, ['a'], 1)
    const reply = machine.do(request)
    machine.do({ ...release(1, reply.grants[0].token), slot: 1 })
    assert.equal(machine.claims.size, 0)
    assert.deepEqual(machine.do(request), reply)
  })

  it('passes no waiter, has one effect when it is repeated, and is undone by a cancellation', () => {
    const machine = machineWith(3, 4)
    machine.do(acquire(1, { names: ['a'] }))
    machine.do(acquire(2, { names: ['a', 'b'] }))
    const request = acquireAny(3, [...'abcde'], 2)
    const reply = machine.do(request)
    assert.deepEqual(indexesIn(reply), [2, 3])
    assert.deepEqual(machine.do(request), reply)
    machine.do(cancel(3))
    assert.equal(outcome(machine.do(request)), 'CANCELLED')
    assert.equal(machine.session(3)!.claimCount, 0)
  })

  it('remembers many grants only until the last of them has ended', () => {
    const machine = machineWith(1, 5)
    const request = acquireAny(1, [...'abcdefgh'], 8)
    const reply = machine.do(request)
    for (const { index, token } of reply.grants) {
      assert.deepEqual(machine.do(request), reply)
      machine.do(release(1, token, { seq: 1 + index }))
    }
    assert.equal(outcome(machine.do(request)), 'NOT_HELD')
    assert.equal(machine.claims.size, 0)
  })

  it('is to be repeated if a name has more leftovers than an entry can remove', () => {
    const machine = new CheckedMachine(1)
    const readers = Array.from({ length: 30 }, (_, slot) => acquire(1, { slot, mode: SHARED }))
    machine.apply({ at: 1, commands: [RAISE, open(101), open(102), ...readers] })
    machine.do(close(1))
    const request = acquireAny(2, ['door', 'gate'], 1)
    assert.equal(outcome(machine.do(request)), 'BUSY')
    while (machine.hasWorkLeft) machine.pass(1)
    assert.deepEqual(indexesIn(machine.do(request)), [0])
  })

  it('needs the permission for every name, and room in the quota for those that it would get', () => {
    const rules = { ann: [allow('acquire', 'a')] }
    const machine = new GuardedMachine(rules)
    machine.quota = { ...machine.quota, names: 2 }
    machine.setRules(rules)
    machine.do(RAISE)
    const names = ['a1', 'a2', 'a3']
    assert.equal(outcome(machine.do(acquireAny(2, ['a1', 'b'], 1))), 'PERMISSION_DENIED')
    assert.equal(outcome(machine.do(acquireAny(2, names, 3, 2))), 'LIMIT')
    machine.do(acquire(1, { names: ['a2'] }))
    assert.deepEqual(indexesIn(machine.do(acquireAny(2, names, 3, 3))), [0, 2])
  })
})

describe('a resize', () => {
  it('outlasts the claims, until it is unset', () => {
    const machine = machineWith(3, 4)
    machine.do(permit(1, 5))
    machine.do(resize(3, 'pool', 1))
    machine.do(close(1))
    assert.equal(outcome(machine.do(permit(2, 5, { permits: 2 }))), 'CONFLICT')
    assert.equal(outcome(machine.do({ ...resize(3, 'pool', 2, 2), unset: true })), 'INVALID')
    machine.do(resize(3, 'pool', undefined, 3))
    assert.equal(outcome(machine.do(permit(3, 5, { permits: 2 }))), 'granted')
  })

  it('refuses a waiter that no longer fits, and admits those behind it', () => {
    const machine = machineWith(3, 4)
    for (const command of [permit(1, 3), permit(2, 3, { permits: 3 }), permit(3, 3)]) machine.do(command)
    assert.deepEqual(decidedBy(machine, resize(1, 'pool', 2)), ['CONFLICT', 'granted'])
  })

  it('refuses a waiter whose owner would now wait for itself', () => {
    const machine = machineWith(2, 4)
    machine.do(permit(2, 2))
    for (const slot of [0, 1]) machine.do(permit(1, 2, { slot, owner: 'task' }))
    assert.deepEqual(decidedBy(machine, resize(2, 'pool', 2)), [])
    assert.deepEqual(decidedBy(machine, resize(2, 'pool', 1, 2)), ['DEADLOCK'])
  })

  it('finds no deadlock through a waiter that no longer fits', () => {
    const machine = machineWith(5, 4)
    const claims = [
      permit(1, 5, { owner: 'task' }),
      permit(2, 5, { permits: 4 }),
      permit(3, 5),
      permit(4, 5, { permits: 5 }),
    ]
    for (const command of [...claims, resize(5, 'pool', 3)]) machine.do(command)
    assert.equal(machine.do(permit(1, 5, { slot: 1, owner: 'task' })).kind, 'queued')
    assert.deepEqual(decidedBy(machine, close(2)), ['granted', 'CONFLICT', 'granted'])
  })
})

it('below feature level 4, both are read as the unknown requests that they are to an older node', () => {
  const commands: Command[] = []
  decodeCommands(encodeCommands([acquireAny(1, ['a'], 1), resize(1, 'pool', 2)]), 2, commands, 3)
  assert.deepEqual(
    commands.map(({ op }) => op),
    ['unknownRequest', 'unknownRequest'],
  )
})

it('resizes only semaphores that already have a capacity when the cluster keeps no more attributes', (t) => {
  const machine = new Machine()
  const perform = (command: Command) => machine.apply({ at: 0, commands: [command] }).replies[0]!
  for (const command of [RAISE, open(101), resize(1, 'old', 1)]) perform(command)
  t.mock.getter(machine.nameAttributes, 'size', () => LIMITS.nameAttributesMax)
  assert.equal(perform(resize(1, 'old', 2, 2)).kind, 'done')
  assert.equal(outcome(perform(resize(1, 'new', 2, 3))), 'LIMIT')
})
