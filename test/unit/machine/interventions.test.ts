import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Command, ForceRelease, Suspend } from '../../../src/machine/commands/command.js'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import { LEFTOVERS_IN_THE_WAY } from '../../../src/machine/commands/refusals.js'
import { acquire, granted, machineWith, options, outcome, release, SHARED } from './commands.js'

const STEAL = options({ steal: true })

/** By session 1, in slot 9. */
function force(token: number, rest: Partial<ForceRelease> = {}): ForceRelease {
  return {
    op: 'forceRelease',
    session: 1,
    key: 101,
    slot: 9,
    seq: 1,
    name: 'door',
    note: 'why',
    token,
    ...rest,
  }
}

function suspend(forMs: number | undefined, rest: Partial<Suspend> = {}): Suspend {
  return { op: 'suspend', session: 1, key: 101, slot: 9, seq: 1, name: 'door', note: 'why', forMs, ...rest }
}

function readers(count: number): Command[] {
  return Array.from({ length: count }, (_, slot) => acquire(2, { slot, mode: SHARED }))
}

describe('a forced release', () => {
  it('evicts, notifies and records all holders, and the next waiter is granted', () => {
    const machine = machineWith(3)
    machine.apply({ at: 1_000, commands: [...readers(2), acquire(3)] })
    const { replies, events } = machine.apply({ at: 1_100, commands: [force(0)] })
    assert.deepEqual(replies, [{ kind: 'done', count: 2 }])
    assert.deepEqual(events, [
      { kind: 'noticed', session: 2, notice: { kind: 'lost', token: 1, note: 'why' } },
      { kind: 'noticed', session: 2, notice: { kind: 'lost', token: 2, note: 'why' } },
      { kind: 'decided', claim: 3, outcome: granted(3, 3) },
    ])
    const entry = { kind: 'forceRelease', name: 'door', session: 1, note: 'why', at: 1_100 }
    assert.deepEqual(machine.interventions.all, [
      { ...entry, token: 1 },
      { ...entry, token: 2 },
    ])
    assert.deepEqual(
      machine.sessions.get(2)!.losses.map(({ token }) => token),
      [1, 2],
    )
  })

  it('of one claim leaves the others; of a member leaves the holders; of a free name is refused', () => {
    const machine = machineWith(3)
    const member = acquire(3, { slot: 5, mode: { kind: 'member' } })
    machine.apply({ at: 1_000, commands: [...readers(2), member, acquire(3, { names: ['gate'] })] })
    assert.deepEqual(machine.do(force(2)), { kind: 'done', count: 1 })
    assert.deepEqual(machine.do(force(3, { seq: 2 })), { kind: 'done', count: 1 })
    assert.equal(machine.name('door')?.memberCount, 0)
    assert.equal(machine.name('door')?.holderCount, 1)
    for (const [seq, token] of [2, 4, 99].entries())
      assert.equal(outcome(machine.do(force(token, { seq: seq + 10 }))), 'NOT_HELD')
    assert.equal(outcome(machine.do(force(0, { seq: 20, name: 'nothing' }))), 'NOT_HELD')
  })

  it('is named in the refusal when the holder releases', () => {
    const machine = machineWith(2)
    machine.apply({ at: 1_000, commands: [acquire(2), force(0)] })
    const reply = machine.do(release(2, 1, { seq: 2 }))
    assert.match(reply?.kind === 'refused' ? reply.message : '', /^the claim was ended by force \(why\)/)
  })

  it('is reported without parentheses if it has no note', () => {
    const machine = machineWith(2)
    machine.apply({ at: 1_000, commands: [acquire(2), force(0, { note: '' })] })
    const reply = machine.do(release(2, 1, { seq: 2 }))
    assert.match(reply?.kind === 'refused' ? reply.message : '', /^the claim was ended by force: another/)
  })

  it('is performed once if it is repeated', () => {
    const machine = machineWith(3)
    machine.apply({ at: 1_000, commands: [acquire(2), acquire(3), force(0), force(0)] })
    assert.equal(machine.name('door')?.holders[0]?.session, 3)
    assert.equal(machine.interventions.all.length, 1)
  })

  it('ends a claim that its owner holds several times', () => {
    const machine = machineWith(2)
    const owned = options({ owner: 'p', reentrant: true })
    machine.apply({
      at: 1_000,
      commands: [acquire(2, { options: owned }), acquire(2, { slot: 1, options: owned })],
    })
    machine.do(force(0))
    assert.equal(machine.name('door'), undefined)
  })
})

describe('a steal', () => {
  it('is granted before all waiters and in spite of a cooldown, and evicts all holders, even of its own session', () => {
    const machine = machineWith(3)
    const delayed = options({ lockDelayMs: 5_000 })
    machine.apply({
      at: 1_000,
      commands: [
        acquire(2, { names: ['a', 'b'], options: delayed }),
        acquire(1, { names: ['c'], slot: 1 }),
        acquire(3, { names: ['a'], options: options({ priority: 255 }) }),
      ],
    })
    const stolen = machine.do(acquire(1, { names: ['c', 'b', 'a'], options: STEAL, waitMs: 0, label: 'me' }))
    assert.equal(outcome(stolen), 'granted')
    assert.equal(machine.nameAttributes.size, 0)
    assert.deepEqual(
      machine.interventions.all.map(({ kind, name, token, note }) => [kind, name, token, note]),
      [
        ['steal', 'c', 2, 'stolen by session 1, me'],
        ['steal', 'b', 1, 'stolen by session 1, me'],
      ],
    )
    assert.equal(machine.sessions.get(1)!.losses.length, 1)
    assert.equal(machine.name('a')?.waiterCount, 1)
  })

  it('is never refused as a deadlock, because it evicts the holders first', () => {
    const machine = machineWith(3)
    const [cook, baker] = [options({ owner: 'cook' }), options({ owner: 'baker' })]
    machine.apply({
      at: 1_000,
      commands: [
        acquire(2, { names: ['butter'], options: baker }),
        acquire(3, { names: ['bread'] }),
        acquire(2, { slot: 1, names: ['bread'], options: baker }),
        acquire(1, { names: ['butter'], options: cook }),
      ],
    })
    const stolen = machine.do(acquire(1, { slot: 1, names: ['bread'], options: { ...cook, steal: true } }))
    assert.equal(outcome(stolen), 'granted')
  })

  it('is refused if one of its names is suspended, or is a semaphore', () => {
    const machine = machineWith(2)
    const semaphore = { mode: { kind: 'permits', permits: 1, capacity: 2 }, names: ['s'] } as const
    machine.apply({
      at: 1_000,
      commands: [acquire(2, { names: ['a'] }), acquire(2, { slot: 1, ...semaphore })],
    })
    machine.do(suspend(undefined, { name: 'b' }))
    assert.equal(outcome(machine.do(acquire(1, { names: ['a', 'b'], options: STEAL }))), 'CONFLICT')
    assert.equal(outcome(machine.do(acquire(1, { seq: 2, names: ['s'], options: STEAL }))), 'CONFLICT')
    assert.equal(machine.session(2)?.claimCount, 2)
  })
})

describe('a suspension', () => {
  it('asks the holders to release, and is replaced by the next one', () => {
    const machine = machineWith(2)
    machine.do(acquire(2))
    const { events } = machine.apply({ at: 1_000, commands: [suspend(undefined)] })
    const notice = { kind: 'releaseRequested', token: 1, note: 'suspended (why)' }
    assert.deepEqual(events, [{ kind: 'noticed', session: 2, notice }])
    machine.do(suspend(300, { seq: 2 }))
    assert.equal(machine.name('door')?.suspension?.until, 1_300)
    assert.equal(machine.nameAttributes.size, 1)
    machine.pass(1_300)
    assert.equal(machine.name('door')?.suspension, undefined)
  })

  it('lasts until it is resumed, and does not affect members', () => {
    const machine = machineWith(2)
    machine.do(suspend(undefined))
    assert.equal(outcome(machine.do(acquire(2, { mode: { kind: 'member' } }))), 'granted')
    assert.equal(outcome(machine.do(acquire(2, { seq: 2 }))), 'queued')
    assert.equal(machine.name('door')?.suspension?.until, undefined)
  })
})

describe('the list of interventions', () => {
  it('has the newest ones, and each session the newest of its losses', () => {
    const machine = machineWith(2)
    const count = LIMITS.interventionsMax + 10
    const commands = Array.from({ length: count }, (_, i) => [
      acquire(2, { seq: i + 1 }),
      force(i + 1, { seq: i + 1, note: `${i}` }),
    ])
    machine.apply({ at: 1_000, commands: commands.flat() })
    assert.equal(machine.interventions.all.length, LIMITS.interventionsMax)
    assert.equal(machine.interventions.all.at(-1)?.note, `${count - 1}`)
    const { losses } = machine.sessions.get(2)!
    assert.equal(losses.length, LIMITS.lossesPerSessionMax)
    assert.equal(losses.at(-1)?.note, `${count - 1}`)
  })

  it('is searched for a name once, and again only after it has changed', () => {
    const machine = machineWith(2)
    const forceOnce = (seq: number) =>
      machine.apply({ at: 1_000, commands: [acquire(2, { seq }), force(seq, { seq })] })
    forceOnce(1)
    const { name } = machine.interventions.all[0]!
    assert.equal(machine.interventions.of(name), machine.interventions.of(name))
    forceOnce(2)
    assert.equal(machine.interventions.of(name).length, 2)
  })
})

it('refuses a steal for now if one of its names still waits for an earlier steal', () => {
  const machine = machineWith(3, 5)
  machine.apply({ at: machine.at, commands: readers(2 * LIMITS.workMax) })
  const steals = [acquire(3, { options: STEAL }), acquire(1, { names: ['door', 'free'], options: STEAL })]
  assert.deepEqual(machine.apply({ at: machine.at, commands: steals }).replies[1], LEFTOVERS_IN_THE_WAY)
})
