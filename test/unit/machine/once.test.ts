import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Acquire, Release } from '../../../src/machine/commands/command.js'
import { DEFAULT_PRINCIPAL } from '../../../src/machine/commands/generated.js'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import { fullTest } from '../../support/full-run.js'
import { acquire, cancel, granted, machineWith, options, outcome, release, SHARED } from './commands.js'

const WORK = options({ fingerprint: 'work' })

function once(session: number, rest: Partial<Acquire> = {}): Acquire {
  return acquire(session, { options: WORK, ...rest })
}

function done(session: number, token: number, result = 'result', resultTtlMs = 500): Release {
  return release(session, token, { result: { result, resultTtlMs } })
}

describe('work that is done once', () => {
  it('gives its result to all waiters, and to later callers while it is stored', () => {
    const machine = machineWith(3)
    machine.apply({ at: 1_000, commands: [once(1), once(2)] })
    const { events } = machine.apply({ at: 1_100, commands: [done(1, 1)] })
    const found = { kind: 'storedResult', token: 1, data: 'result' }
    assert.deepEqual(events, [{ kind: 'decided', claim: 2, outcome: found }])
    assert.deepEqual(machine.do(once(3), 1_599), found)
    assert.deepEqual(machine.do(once(2), 1_599), found, 'asked again')
    assert.deepEqual(machine.do(once(3, { seq: 2 }), 1_600), granted(4, 2))
  })

  it('is never started again by a late copy of a request', () => {
    const machine = machineWith(3)
    machine.apply({ at: 1_000, commands: [once(1), once(2), done(1, 1), once(3)] })
    machine.pass(5_000)
    for (const session of [2, 3]) assert.equal(outcome(machine.do(once(session))), 'STALE_REQUEST')
    assert.equal(machine.claims.size, 0)
    assert.equal(outcome(machine.do(cancel(3))), 'cancelled')
    assert.equal(outcome(machine.do(once(3))), 'CANCELLED')
    assert.deepEqual(machine.do(once(2, { seq: 2 })), granted(4, 2))
  })

  it('is started by the next waiter if its runner releases without a result', () => {
    const machine = machineWith(2)
    machine.apply({ at: 1_000, commands: [once(1), once(2), release(1, 1)] })
    assert.equal(machine.name('door')?.holders[0]?.session, 2)
  })

  it('is refused if the name is in use for other work or as a lock', () => {
    const machine = machineWith(2)
    const others = [
      acquire(2),
      once(2, { options: options({ fingerprint: 'other' }), seq: 2 }),
      acquire(2, { mode: SHARED, seq: 3 }),
      acquire(2, { mode: { kind: 'permits', permits: 1, capacity: 2 }, seq: 4 }),
      acquire(2, { names: ['free', 'door'], seq: 5 }),
      acquire(2, { options: options({ steal: true }), seq: 6 }),
    ]
    machine.do(once(1))
    for (const other of others) assert.equal(outcome(machine.do(other)), 'CONFLICT')
    const member = acquire(2, { mode: { kind: 'member' }, slot: 3 })
    assert.equal(outcome(machine.do(member)), 'granted', 'members are in nobody’s way')
    machine.do(done(1, 1))
    for (const other of others)
      assert.equal(outcome(machine.do({ ...other, seq: other.seq + 10 })), 'CONFLICT')
    assert.equal(machine.name('free'), undefined)
  })

  it('has a result only if the claim has a fingerprint', () => {
    const machine = machineWith(1)
    machine.do(acquire(1))
    assert.equal(outcome(machine.do(done(1, 1))), 'INVALID')
    assert.equal(machine.name('door')?.holderCount, 1)
  })

  it('counts data and results double if a character makes them take twice the memory', () => {
    const machine = machineWith(1)
    const counted = () => [machine.claims.dataHeapBytes, machine.nameAttributes.dataHeapBytes]
    machine.do(once(1, { data: 'café' }))
    assert.deepEqual(counted(), [4, 0])
    machine.do({ op: 'update', session: 1, key: 101, slot: 7, seq: 1, token: 1, data: 'caf€' })
    assert.deepEqual(counted(), [8, 0])
    machine.do(done(1, 1, '5 €', 500))
    assert.deepEqual(counted(), [0, 6])
    machine.pass(1_500)
    assert.deepEqual(counted(), [0, 0])
  })

  it('does not read data or a result again when they end', (t) => {
    const machine = machineWith(1)
    machine.do(once(1, { data: 'long' }))
    const scans = t.mock.method(RegExp.prototype, 'test')
    machine.apply({ at: 1_000, commands: [done(1, 1, 'result', 500)] })
    assert.ok(scans.mock.calls.every(({ arguments: [text] }) => text !== 'long'))
    scans.mock.resetCalls()
    machine.apply({ at: 1_500, commands: [] })
    assert.deepEqual([machine.nameAttributes.size, scans.mock.callCount()], [0, 0])
  })

  fullTest('counts its result in the limit of data while it is stored, at level 1', () => {
    const machine = machineWith(1, 1)
    const data = 'x'.repeat(LIMITS.dataBytesMax)
    const count = LIMITS.dataHeapBytesMax / data.length
    const keys = Array.from({ length: count }, (_, i) => [`k${i}`])
    machine.apply({ at: 1_000, commands: keys.map((names, slot) => once(1, { names, slot })) })
    const kept = keys.map((_, i) => ({ ...done(1, i + 1, data, 500), slot: 10_000, seq: i + 1 }))
    const { replies } = machine.apply({ at: 1_000, commands: kept })
    assert.ok(replies.every(({ kind }) => kind === 'released'))
    const full = acquire(1, { slot: 20_000, names: ['more'], data: 'y' })
    assert.equal(outcome(machine.do(full)), 'LIMIT')
    assert.equal(outcome(machine.do(acquire(1, { slot: 20_001, names: ['bare'] }))), 'granted')
    const update = { op: 'update', session: 1, key: 101, slot: 20_002, token: count + 1, data: 'y' } as const
    assert.equal(outcome(machine.do({ ...update, seq: 1 })), 'LIMIT')
    machine.do(once(1, { slot: 20_003, names: ['late'] }))
    assert.equal(outcome(machine.do({ ...done(1, count + 2, 'y'), slot: 20_004 })), 'LIMIT')
    machine.pass(1_500)
    assert.equal(outcome(machine.do({ ...update, seq: 2 })), 'done')
  })
})

describe('the quota of stored results', () => {
  const quota = (quotaBytes: number) => ({ op: 'setResultQuota', quotaBytes, by: DEFAULT_PRINCIPAL }) as const
  const key = (slot: number) => ({ names: [`k${slot}`], slot })
  const stored = (token: number, data: string) => ({ kind: 'storedResult', token, data })

  function machineWithQuota(quotaBytes: number) {
    const machine = machineWith(2)
    assert.equal(outcome(machine.do(quota(quotaBytes))), 'accepted')
    return machine
  }

  it('cannot be set at level 1', () => {
    assert.equal(outcome(machineWith(1, 1).do(quota(1_000))), 'UNSUPPORTED')
  })

  it('refuses work before it starts, but neither a replay nor a claim with data', () => {
    const machine = machineWithQuota(128)
    machine.do(once(1, key(1)))
    machine.do(once(1, key(2)))
    assert.equal(outcome(machine.do(once(1, key(3)))), 'LIMIT')
    machine.do({ ...done(1, 1), slot: 4 })
    assert.deepEqual(machine.do(once(2, key(1))), stored(1, 'result'))
    assert.equal(outcome(machine.do(acquire(2, { slot: 2, names: ['leader'], data: 'y' }))), 'granted')
    assert.equal(outcome(machine.do(once(1, key(5)))), 'LIMIT')
    machine.do({ ...release(1, 2), slot: 6 })
    assert.equal(outcome(machine.do(once(1, key(7)))), 'granted')
  })

  it('stores a marker for a result that does not fit, and keeps reservations when it is lowered', () => {
    const machine = machineWithQuota(300)
    for (const slot of [1, 2, 3]) machine.do(once(1, key(slot)))
    assert.equal(outcome(machine.do({ ...done(1, 1, 'x'.repeat(173)), slot: 4 })), 'released')
    machine.do({ ...done(1, 2, 'x'.repeat(172)), slot: 5 })
    machine.do(quota(1))
    machine.do({ ...done(1, 3, 'x'.repeat(64)), slot: 6 })
    assert.deepEqual(
      [1, 2, 3].map((slot) => machine.do(once(2, key(slot)))),
      [stored(1, '(done)'), stored(2, 'x'.repeat(172)), stored(3, 'x'.repeat(64))],
    )
    assert.deepEqual([machine.resultQuota.count, machine.resultQuota.usedBytes], [3, 300])
  })

  it('does not take the room for the data of claims', () => {
    const machine = machineWithQuota(2 * LIMITS.dataHeapBytesMax)
    const data = 'x'.repeat(LIMITS.dataBytesMax)
    const slots = Array.from({ length: LIMITS.dataHeapBytesMax / data.length + 1 }, (_, slot) => slot)
    machine.apply({ at: 1_000, commands: slots.map((slot) => once(1, key(slot))) })
    machine.apply({
      at: 1_000,
      commands: slots.map((slot) => ({ ...done(1, slot + 1, data), slot, seq: 2 })),
    })
    assert.equal(machine.resultQuota.usedBytes, slots.length * data.length)
    assert.equal(outcome(machine.do(acquire(2, { data }))), 'granted')
  })

  it('is kept when a backup is restored', () => {
    assert.equal(machineWithQuota(1_000).restoredCluster(1).resultQuota.quotaBytes, 1_000)
  })
})
