import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Command, Mode } from '../../../src/machine/commands/command.js'
import { DEFAULT_USER_QUOTA } from '../../../src/machine/commands/generated.js'
import type { EntryResult } from '../../../src/machine/machine.js'
import {
  acquire,
  CheckedMachine,
  close,
  open,
  options,
  outcome,
  release,
  SHARED,
} from '../../unit/machine/commands.js'

/** Sessions 1 to 3, and entries that do this much work beyond their commands. */
function machineWithBudget(workMax: number): CheckedMachine {
  const machine = new CheckedMachine(workMax)
  machine.apply({ at: 1, commands: [open(101), open(102), open(103)] })
  return machine
}

function range(count: number): number[] {
  return Array.from({ length: count }, (_, k) => k)
}

function namesOf(prefix: string, count: number): string[] {
  return range(count).map((k) => `${prefix}${k}`)
}

function grantsIn({ changes }: EntryResult): number {
  return changes.filter(({ kind }) => kind === 'granted').length
}

/** What entries without commands do, until nothing is left. */
function drain<T>(machine: CheckedMachine, look: (entry: EntryResult) => T): T[] {
  const seen: T[] = []
  while (machine.hasWorkLeft) seen.push(look(machine.pass(machine.at)))
  return seen
}

describe('the budget of an entry', () => {
  const taking = (permits: number): Mode => ({ kind: 'permits', permits, capacity: 640 })

  it('is spent on permits as well as on names, when they are granted and when they are returned', () => {
    const machine = machineWithBudget(10)
    machine.do(acquire(2, { mode: taking(640) }))
    machine.apply({ at: 1, commands: range(10).map((slot) => acquire(1, { slot, mode: taking(64) })) })
    // One name and 64 permits are 5 units. The command itself allows one more.
    assert.equal(grantsIn(machine.apply({ at: 1, commands: [release(2, 1)] })), 3)
    assert.deepEqual(drain(machine, grantsIn), [2, 2, 2, 1])
    const left = ({ changes }: EntryResult): number => changes.filter(({ kind }) => kind === 'left').length
    assert.equal(left(machine.apply({ at: 1, commands: [close(1)] })), 2)
    assert.deepEqual(drain(machine, left), [2, 2, 2, 2, 0])
  })

  for (const [what, rest, each] of [
    ['the length of names', (slot: number) => ({ names: [String(slot).padEnd(512)] }), 2],
    [
      'the length of owners',
      (slot: number) => ({ names: [String(slot)], options: options({ owner: 'o'.repeat(256) }) }),
      2,
    ],
    ['cooldowns', (slot: number) => ({ names: [String(slot)], options: options({ minHoldMs: 1 }) }), 5],
  ] as const)
    it(`is spent on ${what}`, () => {
      const machine = machineWithBudget(10)
      machine.apply({ at: 1, commands: range(20).map((slot) => acquire(1, { slot, ...rest(slot) })) })
      assert.equal(machine.apply({ at: 1, commands: [close(1)] }).changes.length, each)
    })

  it('is shared by sessions and waits that end together', () => {
    const machine = machineWithBudget(40)
    machine.apply({ at: 1, commands: [open(104, 1_000), acquire(3, { names: ['held'] })] })
    for (const slot of range(200)) {
      const commands = [1, 4].map((session) => acquire(session, { slot, names: [`${session}/${slot}`] }))
      machine.apply({ at: 1, commands: [...commands, acquire(2, { slot, names: ['held'], waitMs: 1_000 })] })
    }
    machine.do(close(1))
    assert.equal(
      machine.pass(1_001).changes.length,
      39 + 10 + 10 + 40,
      'the last are waiters that are found to have timed out',
    )
  })

  it('is spent on the claim that an upgrade replaces', () => {
    const machine = machineWithBudget(9)
    machine.do(acquire(2, { names: namesOf('n', 10), mode: SHARED }))
    for (const slot of range(10)) {
      const names = [`n${slot}`]
      machine.do(acquire(1, { slot, names, mode: SHARED }))
      machine.do(acquire(1, { slot, seq: 2, names, options: options({ upgradeToken: 2 + slot }) }))
    }
    assert.equal(grantsIn(machine.apply({ at: 1, commands: [release(2, 1)] })), 5)
  })

  it('lets a successor go before an earlier one that was chosen while a steal waited for it', () => {
    const machine = machineWithBudget(1)
    machine.apply({ at: 1, commands: [acquire(1), acquire(2), acquire(3)] })
    const crowd = range(8).map((k) => acquire(2, { slot: 1 + k, names: ['crowd'], mode: SHARED }))
    machine.apply({ at: 1, commands: crowd })
    const steal = (slot: number, names = ['door']) =>
      acquire(1, { slot, names, options: options({ steal: true }) })
    const handOver = (successor: number) => {
      const token = machine.name('door')!.holders[0]!.token!
      return release(1, token, { slot: 10 + successor, successor, cooldownMs: 500 })
    }
    // The first steal spends the budget, so the second one waits.
    machine.apply({ at: 1, commands: [steal(1, ['crowd']), steal(2), handOver(2)] })
    drain(machine, () => undefined)
    machine.do(handOver(3))
    assert.deepEqual(
      machine.name('door')!.waiters.map(({ id }) => id),
      [3, 2],
    )
  })

  it('limits the upgrades that steals and force-releases end', () => {
    const machine = machineWithBudget(100)
    const claims = range(20).map((slot) => ({ slot, names: namesOf(`${slot}/`, 64) }))
    for (const claim of claims) machine.do(acquire(1, { ...claim, mode: SHARED }))
    for (const claim of claims) machine.do(acquire(2, { ...claim, mode: SHARED }))
    for (const claim of claims)
      machine.do(acquire(1, { ...claim, seq: 2, options: options({ upgradeToken: claim.slot + 1 }) }))
    const commands = claims.map(({ slot, names }): Command => {
      const force = {
        op: 'forceRelease',
        session: 3,
        key: 103,
        slot,
        seq: 1,
        name: names[0]!,
        token: 0,
        note: '',
      } as const
      return slot % 2 === 0
        ? force
        : acquire(3, { slot, names: [names[0]!], options: options({ steal: true }) })
    })
    const { changes, replies } = machine.apply({ at: machine.at, commands })
    assert.ok(changes.length <= 6 * 64, `${changes.length} changes`)
    assert.deepEqual(replies.slice(-2).map(outcome), ['LIMIT', 'LIMIT'])
  })

  it('refuses one steal that would end many large upgrades, but not those with one name', () => {
    const machine = machineWithBudget(100)
    const claims = range(20).map((slot) => ({ slot, names: namesOf(`${slot}/`, 64) }))
    for (const session of [1, 2])
      for (const claim of claims) machine.do(acquire(session, { ...claim, mode: SHARED }))
    for (const claim of claims)
      machine.do(acquire(1, { ...claim, seq: 2, options: options({ upgradeToken: claim.slot + 1 }) }))
    const steal = (slot: number, names: string[]): string =>
      outcome(machine.do(acquire(3, { slot, names, options: options({ steal: true }) })))
    assert.equal(
      steal(
        0,
        claims.map(({ names }) => names[0]!),
      ),
      'LIMIT',
    )
    assert.equal(steal(1, ['0/0']), 'queued')
  })

  it('is spent on waiters that can not be granted yet, according to their names', () => {
    const machine = machineWithBudget(16)
    machine.apply({
      at: 1,
      commands: [acquire(1, { names: namesOf('a', 10) }), acquire(3, { names: ['last'] })],
    })
    const wide = (slot: number): Command =>
      acquire(2, { slot, names: [`a${slot}`, ...namesOf(`b${slot}.`, 62), 'last'] })
    machine.apply({ at: 1, commands: range(10).map(wide) })
    machine.do(release(1, 1))
    const unexamined = (): number => machine.claims.grantQueue.ids.length
    assert.equal(unexamined(), 8)
    assert.deepEqual(drain(machine, unexamined), [7, 6, 5, 4, 3, 2, 1, 0])
  })

  it('is spent on the roles of waiters, whose permission is checked', () => {
    const machine = machineWithBudget(10)
    const roles = namesOf('role', 15).map((name) => ({ name, rules: [], quota: DEFAULT_USER_QUOTA }))
    const policy = { isEnabled: true, roles, users: [], tokens: [] }
    const principal = { name: 'ann', roles: ['admin', ...roles.map(({ name }) => name)] }
    machine.do({ op: 'openSession', key: 104, ttlMs: 10_000, label: '', principal })
    machine.do({ op: 'setAccessPolicy', by: principal, ifRevision: 0, policy })
    const waiters = range(8).map((slot) => acquire(4, { slot, mode: SHARED }))
    machine.apply({ at: 1, commands: [acquire(4, { slot: 8 }), ...waiters] })
    drain(machine, grantsIn)
    // Sixteen roles are 5 units, and the grant is one.
    assert.equal(grantsIn(machine.apply({ at: 1, commands: [release(4, 1, { slot: 9 })] })), 2)
    assert.deepEqual(drain(machine, grantsIn), [2, 2, 2])
  })

  it('is spent on the length of names whose waiters get a stored result', () => {
    const machine = machineWithBudget(90)
    const work = { names: ['n'.repeat(512)], options: options({ fingerprint: 'f' }) }
    machine.apply({ at: 1, commands: range(41).map((slot) => acquire(1, { slot, ...work })) })
    const result = { result: 'done', resultTtlMs: 50 }
    const { events } = machine.apply({ at: 1, commands: [release(1, 1, { slot: 41, result })] })
    // Each is 9 units. The command itself allows one more than the budget.
    assert.equal(events.filter(({ kind }) => kind === 'decided').length, 11)
  })

  it('is enough to put the waiters in order, because that is done for a few at a time', () => {
    const machine = machineWithBudget(100)
    const names = range(40).map((k) => namesOf(`${k}.`, 64))
    machine.apply({ at: 1, commands: names.map((some, slot) => acquire(1, { slot, names: some })) })
    const waiters = names.flat().map((name, slot) => acquire(2, { slot, names: [name] }))
    machine.apply({ at: 1, commands: waiters })
    machine.apply({ at: 1, commands: names.map((_, k) => release(1, k + 1, { slot: 100 + k })) })
    drain(machine, () => assert.ok(machine.claims.grantQueue.summary.currentGroup.length <= 100))
    assert.equal(machine.sessions.get(2)?.claims.heldCount, waiters.length)
  })
})
