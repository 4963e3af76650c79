/** The order of work at feature level 1, where a new machine begins. That of level 2 is in `leftovers.test.ts`. */
import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Command } from '../../../src/machine/commands/command.js'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import type { EntryResult } from '../../../src/machine/machine.js'
import { Machine } from '../../../src/machine/machine.js'
import { readMachineRecord } from '../../../src/machine/records/generated.js'
import {
  acquire,
  CheckedMachine,
  cancel,
  close,
  open,
  options,
  outcome,
  release,
  SHARED,
} from './commands.js'

/** What one entry does here of what is due: few names, so that stories are short. */
const WORK_MAX = 4

/** Sessions 1 to 3, each with a TTL of ten seconds, at 1,000 ms; the first holds the locks `n0` to `n11`. */
function loaded(): CheckedMachine {
  const machine = new CheckedMachine(WORK_MAX)
  const locks = Array.from({ length: 12 }, (_, slot) => acquire(1, { slot, names: [`n${slot}`] }))
  machine.apply({
    at: 1_000,
    commands: [open(101), open(102, 60_000), open(103, 60_000)],
  })
  machine.apply({ at: 1_000, commands: locks })
  return machine
}

function leftIn({ changes }: EntryResult): string[] {
  return changes.filter(({ kind }) => kind === 'left').map(({ name }) => name)
}

function endedIn({ events }: EntryResult): number[] {
  return events.flatMap((event) => (event.kind === 'sessionEnded' ? [event.session] : []))
}

/** As a checkpoint records them. */
function evictionsOf(machine: Machine): number {
  const summary = readMachineRecord(machine.beginCheckpoint().fields)
  return summary?.kind === 'summary' ? summary.evictions.length : 0
}

/** Entries without commands, until nothing is left to do. Returns how many. */
function drain(machine: Machine): number {
  for (let count = 0; ; count++) {
    if (!machine.hasWorkLeft) return count
    machine.apply({ at: machine.at, commands: [] })
  }
}

describe('a session that expires with many claims', () => {
  it('ends at that very millisecond, and releases what it held over several entries', () => {
    const machine = loaded()
    assert.deepEqual(endedIn(machine.pass(10_999)), [])
    const applied = machine.pass(11_000)
    assert.deepEqual(endedIn(applied), [1])
    // Three next to the session itself, and then the quarter of the budget that is always left for those that are over.
    assert.deepEqual(leftIn(applied), ['n0', 'n1', 'n2', 'n3'])
    assert.equal(machine.session(1), undefined)
    assert.equal(outcome(machine.do({ op: 'keepAlive', session: 1, key: 101 })), 'SESSION_EXPIRED')
    assert.equal(machine.nextDeadline(), machine.at)
    drain(machine)
    assert.equal(machine.claims.size, 0)
    assert.equal(machine.sessions.get(1), undefined)
    assert.equal(machine.nextDeadline(), 61_000)
  })

  it('expires in time, although many wait limits pass before it: each kind of work gets a part of the budget', () => {
    const machine = loaded()
    machine.apply({ at: 1_000, commands: [acquire(2, { names: ['n9'] })] })
    const wide = (slot: number) =>
      acquire(3, { slot, waitMs: 5_000, names: ['n0', `a${slot}`, `b${slot}`, `c${slot}`, `d${slot}`] })
    for (let slot = 0; slot < 40; slot++) machine.do(wide(slot), 1_000 + slot)
    const granted = ({ changes }: EntryResult) =>
      changes.some(({ kind, name }) => kind === 'granted' && name === 'n9')
    const applied = machine.pass(11_000)
    assert.deepEqual(endedIn(applied), [1])
    let entries = 1
    for (let last = applied; !granted(last); entries++)
      last = machine.apply({ at: 11_000 + entries, commands: [wide(100 + entries)] })
    assert.equal(entries, 7, 'four names in the first entry, and one in each of the others')
  })

  it('does not keep its locks from others, even before its claims are removed', () => {
    const machine = loaded()
    machine.pass(11_000)
    assert.equal(outcome(machine.do(acquire(2, { names: ['n9'], waitMs: 0 }))), 'granted')
    drain(machine)
    assert.equal(machine.name('n9')?.holders[0]?.session, 2)
  })

  it('is refused at once, even if more sessions expire than one entry can end', () => {
    const machine = new CheckedMachine(WORK_MAX)
    const keys = Array.from({ length: 20 }, (_, k) => 101 + k)
    machine.apply({
      at: 1,
      commands: [...keys.map((key) => open(key, 1_000))],
    })
    const applied = machine.pass(1_001)
    assert.deepEqual(endedIn(applied), [1, 2])
    assert.equal(machine.session(20), undefined)
    assert.deepEqual([...machine.listSessions(0, 100)!.views], [])
    assert.equal(outcome(machine.do(acquire(20))), 'SESSION_EXPIRED')
    assert.deepEqual(machine.do(open(120)), { kind: 'opened', session: 21, ttlMs: 10_000 })
    drain(machine)
    assert.equal(machine.sessions.size, 1)
    assert.equal(machine.sessions.withKey(120)?.id, 21)
  })

  it('is never granted a name, although its claim is still in the queue (fault 45)', () => {
    const machine = loaded()
    const waits = acquire(1, { slot: 50, names: ['theirs'] })
    machine.apply({
      at: 1_000,
      commands: [acquire(2, { names: ['theirs'] }), waits, acquire(3, { names: ['theirs'] })],
    })
    machine.pass(11_000)
    assert.ok(machine.hasWorkLeft)
    const token = machine.name('theirs')!.holders[0]!.token!
    machine.do(release(2, token))
    assert.equal(machine.name('theirs')?.holders[0]?.session, 3)
  })

  it('is removed by acquires up to twice the budget of an entry, however many names its claims have', () => {
    const machine = new CheckedMachine(100)
    machine.apply({
      at: 1,
      commands: [open(101, 1_000), open(102, 60_000)],
    })
    const wide = (slot: number) =>
      Array.from({ length: 64 }, (_, k) => (k === 0 ? `head ${slot}` : `${slot}.${k}`))
    for (let slot = 0; slot < 64; slot++) machine.do(acquire(1, { slot, names: wide(slot) }))
    const heads = Array.from({ length: 64 }, (_, k) => `head ${k}`)
    const applied = machine.apply({ at: 1_001, commands: [acquire(2, { names: heads })] })
    // 100 each for what is due, what is left behind and what the command brings about, and as much again before it waits.
    assert.ok(leftIn(applied).length <= 6 * 100, `${leftIn(applied).length} names`)
    drain(machine)
    assert.equal(machine.name('head 63')?.holders[0]?.session, 2)
  })

  it('costs more of the budget if it has many slots, so that an entry closes few such sessions', () => {
    const machine = new CheckedMachine(100)
    const keys = Array.from({ length: 20 }, (_, k) => 101 + k)
    machine.apply({
      at: 1,
      commands: [...keys.map((key) => open(key))],
    })
    for (const session of keys.map((key) => key - 100))
      machine.apply({
        at: 1,
        commands: Array.from({ length: 6_400 }, (_, slot) => cancel(session, { slot })),
      })
    machine.apply({ at: 2, commands: keys.map((key) => close(key - 100)) })
    const begun = [...machine.sessions.values()].filter(({ slots }) => slots.size < 6_400)
    assert.ok(begun.length <= 2, `${begun.length} sessions are being forgotten`)
  })

  it('never causes a deadlock: it does not wait any more, and releases all it has', () => {
    const machine = loaded()
    const readers = Array.from({ length: 2 * WORK_MAX }, (_, k) =>
      acquire(1, { slot: 50 + k, names: ['read'], mode: SHARED, options: options({ owner: 'a' }) }),
    )
    const asked = { options: options({ owner: 'b' }) }
    machine.apply({ at: 1_000, commands: [acquire(2, { names: ['theirs'], ...asked }), ...readers] })
    machine.do(acquire(1, { slot: 70, names: ['theirs'], options: options({ owner: 'a' }) }))
    machine.pass(11_000)
    assert.equal(outcome(machine.do(acquire(2, { slot: 1, names: ['read'], ...asked }))), 'queued')
    drain(machine)
    assert.equal(machine.name('read')?.holders[0]?.session, 2)
  })

  it('is removed in the same steps by a machine that is restored from a checkpoint in between', () => {
    const machine = loaded()
    machine.apply({ at: 1_000, commands: [acquire(2, { names: ['n8'] }), acquire(3, { names: ['n8'] })] })
    machine.pass(11_000)
    const records = [machine.beginCheckpoint(), ...machine.dirtyRecords.take(Infinity)]
    const twin = Machine.restore(
      records.map(({ key, fields }) => [key, fields!] as const),
      WORK_MAX,
    )
    while (machine.hasWorkLeft) {
      assert.ok(twin.hasWorkLeft)
      const entry = { at: machine.at, commands: [] }
      const [one, other] = [machine.apply(entry), twin.apply(entry)]
      assert.deepEqual([other.events, leftIn(other)], [one.events, leftIn(one)])
      assert.equal(twin.digest, machine.digest)
    }
    assert.ok(!twin.hasWorkLeft)
  })
})

describe('work on many claims takes several entries', () => {
  /** Ten readers of `door`, of session 1, in slots 0 to 9. */
  const readers = (): Command[] => Array.from({ length: 10 }, (_, slot) => acquire(1, { slot, mode: SHARED }))

  function opened(): CheckedMachine {
    const machine = new CheckedMachine(WORK_MAX)
    machine.apply({
      at: 1,
      commands: [open(101, 60_000), open(102, 60_000)],
    })
    return machine
  }

  it('close: an acquire later in the same entry does not wait for the closed session', () => {
    const machine = loaded()
    const { replies } = machine.apply({
      at: 2_000,
      commands: [close(1), acquire(2, { names: ['n9'], waitMs: 0 })],
    })
    assert.deepEqual(replies.map(outcome), ['closed', 'granted'])
    assert.ok(drain(machine) > 0)
    assert.equal(machine.claims.size, 1)
  })

  it('the release of a writer: all waiting readers are granted, in order', () => {
    const machine = opened()
    machine.apply({ at: 1, commands: [acquire(2), ...readers()] })
    const first = machine.apply({ at: 2, commands: [release(2, 1)] })
    assert.equal(first.events.length, WORK_MAX + 1)
    assert.ok(machine.hasWorkLeft)
    assert.equal(drain(machine), 2)
    assert.deepEqual(
      machine.name('door')!.holders.map(({ id }) => id),
      [2, 3, 4, 5, 6, 7, 8, 9, 10, 11],
    )
  })

  it('the end of a small session: it does not wait for that of a large one', () => {
    const machine = loaded()
    machine.apply({
      at: 1_000,
      commands: [acquire(2, { names: ['theirs'] }), acquire(3, { names: ['theirs'] })],
    })
    machine.pass(11_000)
    const applied = machine.apply({ at: 11_000, commands: [close(2)] })
    assert.ok(machine.hasWorkLeft)
    assert.equal(machine.name('theirs')?.holders[0]?.session, 3)
    assert.deepEqual(endedIn(applied), [2])
  })

  it('force-release: all present holders are evicted, and no later ones', () => {
    const machine = opened()
    machine.apply({ at: 1, commands: readers() })
    const by = { session: 2, key: 102, slot: 3, seq: 1 } as const
    const reply = machine.do({ op: 'forceRelease', ...by, name: 'door', token: 0, note: 'why' })
    assert.deepEqual(reply, { kind: 'done', count: 10 })
    machine.do(acquire(2, { mode: SHARED }))
    drain(machine)
    assert.deepEqual(
      machine.name('door')!.holders.map(({ session }) => session),
      [2],
    )
    assert.equal(machine.interventions.all.length, 10)
  })

  it('repeated force-release: there is one eviction, of all holders at the time of the last request', () => {
    const machine = opened()
    const many = Array.from({ length: 40 }, (_, slot) => acquire(1, { slot, mode: SHARED }))
    machine.apply({ at: 1, commands: many })
    const force = (slot: number): Command => ({
      op: 'forceRelease',
      session: 2,
      key: 102,
      slot,
      seq: 1,
      name: 'door',
      token: 0,
      note: '',
    })
    machine.apply({ at: 2, commands: Array.from({ length: 3 }, (_, k) => force(50 + k)) })
    machine.apply({ at: 2, commands: [acquire(2, { slot: 90, mode: SHARED }), force(91)] })
    assert.equal(evictionsOf(machine), 1)
    drain(machine)
    assert.equal(machine.name('door'), undefined)
  })

  it('the number of names with evictions in progress is limited', () => {
    const machine = opened()
    const names = Array.from({ length: 2 * LIMITS.evictionsMax }, (_, k) => `many${k}`)
    const holders = names.flatMap((name, k) =>
      [0, 1, 2].map((copy) => acquire(1, { slot: 1_000 + 3 * k + copy, names: [name], mode: SHARED })),
    )
    machine.apply({ at: 1, commands: holders })
    const force = (name: string, slot: number): Command => ({
      op: 'forceRelease',
      session: 2,
      key: 102,
      slot,
      seq: 1,
      name,
      token: 0,
      note: '',
    })
    const ofNobody = acquire(2, { slot: 60_000, names: ['free'], options: options({ steal: true }) })
    const { replies } = machine.apply({
      at: 2,
      commands: [...names.map((name, k) => force(name, k)), ofNobody],
    })
    assert.equal(outcome(replies.at(-1)!), 'granted')
    const refused = replies.filter((reply) => outcome(reply) === 'LIMIT').length
    assert.ok(evictionsOf(machine) <= LIMITS.evictionsMax)
    assert.ok(refused > 0)
  })

  it('steal: the new holder is granted when the last of many holders has left', () => {
    const machine = opened()
    machine.apply({ at: 1, commands: readers() })
    const reply = machine.do(acquire(2, { options: options({ steal: true }) }))
    assert.equal(outcome(reply), 'queued')
    drain(machine)
    assert.deepEqual(
      machine.name('door')!.holders.map(({ session }) => session),
      [2],
    )
  })

  it('wait limits: a waiter whose limit has passed is never granted', () => {
    const machine = opened()
    const waiting = Array.from({ length: 10 }, (_, slot) => acquire(1, { slot, waitMs: 100 }))
    machine.apply({ at: 1, commands: [acquire(2), ...waiting] })
    const { events } = machine.apply({ at: 101, commands: [release(2, 1)] })
    drain(machine)
    assert.ok(events.every((event) => event.kind === 'decided' && outcome(event.outcome) === 'TIMEOUT'))
    assert.equal(machine.name('door'), undefined)
  })

  it('wait limits and expiries of sessions: a waiter gets the one that passed first as its reply', () => {
    const machine = opened()
    const others = Array.from({ length: 2 * WORK_MAX }, (_, k) =>
      acquire(2, { slot: 10 + k, waitMs: 59_990, names: [`o${k}`] }),
    )
    const held = others.map((_, k) => acquire(3, { slot: 10 + k, names: [`o${k}`] }))
    machine.apply({ at: 1, commands: [open(103, 600_000), acquire(3), ...held, ...others] })
    machine.apply({ at: 1, commands: [59_999, 60_000].map((waitMs, slot) => acquire(1, { slot, waitMs })) })
    const { events } = machine.apply({ at: 60_005, commands: [release(3, 1)] })
    assert.ok(machine.hasWorkLeft)
    const outcomes = events.map((event) => event.kind === 'decided' && outcome(event.outcome))
    assert.deepEqual(outcomes.slice(1, 3), ['TIMEOUT', 'SESSION_EXPIRED'])
  })

  it('a steal from many readers: the upgrade of one of them is refused, and the new holder is granted', () => {
    const machine = opened()
    machine.apply({ at: 1, commands: readers() })
    const last = machine.name('door')!.holders[9]!.token!
    const upgrade = acquire(1, { slot: 20, options: options({ upgradeToken: last }) })
    assert.equal(outcome(machine.do(upgrade)), 'queued')
    machine.do(acquire(2, { options: options({ steal: true }) }))
    assert.ok(machine.hasWorkLeft)
    assert.equal(outcome(machine.do(upgrade)), 'NOT_HELD')
    drain(machine)
    assert.deepEqual(
      machine.name('door')!.holders.map(({ session }) => session),
      [2],
    )
  })

  it('a successor is granted after a steal that waits for the last holder', () => {
    const machine = opened()
    const wide = Array.from({ length: 2 * WORK_MAX }, (_, k) => `w${k}`)
    machine.apply({ at: 1, commands: [open(103), acquire(1), acquire(1, { slot: 1, names: wide })] })
    machine.apply({ at: 1, commands: [acquire(3)] })
    const successor = [...machine.claims.values()].find(({ session }) => session === 3)!.id
    const steal = acquire(2, { names: ['w0', 'door'], options: options({ steal: true }) })
    const handOver = release(1, 1, { slot: 2, successor })
    const { replies } = machine.apply({ at: 2, commands: [steal, handOver] })
    assert.deepEqual(replies.map(outcome), ['queued', 'released'])
    drain(machine)
    assert.equal(machine.name('door')?.holders[0]?.session, 2)
  })

  it('a stored result: all waiters get it, even if it is stored for a moment only', () => {
    const machine = opened()
    const work = options({ fingerprint: 'f' })
    const waiting = Array.from({ length: 10 }, (_, slot) => acquire(1, { slot, options: work }))
    machine.apply({ at: 1, commands: [acquire(2, { options: work }), ...waiting] })
    const result = { result: 'done', resultTtlMs: 50 }
    const all = [
      machine.apply({
        at: 2,
        commands: [release(2, 1, { result })],
      }),
    ]
    while (machine.hasWorkLeft) all.push(machine.apply({ at: machine.at + 1, commands: [] }))
    const outcomes = all.flatMap(({ events }) =>
      events.map((event) => event.kind === 'decided' && outcome(event.outcome)),
    )
    assert.deepEqual(outcomes, Array(10).fill('storedResult'))
  })
})
