import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Command, Request } from '../../../src/machine/commands/command.js'
import { hashRequest } from '../../../src/machine/commands/request-hash.js'
import { validateCommand } from '../../../src/machine/commands/validate.js'
import { Machine } from '../../../src/machine/machine.js'
import {
  acquire,
  type CheckedMachine,
  cancel,
  granted,
  machineWith,
  options,
  outcome,
  queued,
  release,
  SHARED,
} from './commands.js'

describe('a request with the newest seq of its slot', () => {
  it('gets the same token, and has one effect (fault 46)', () => {
    const machine = machineWith(1)
    assert.deepEqual(machine.do(acquire(1)), granted(1, 1))
    assert.deepEqual(machine.do(acquire(1), 5_000), granted(1, 1))
    assert.equal(machine.claims.size, 1)
    assert.equal(machine.claims.nextToken, 2)
  })

  it('is queued once, and gets its grant when it is repeated', () => {
    const machine = machineWith(2)
    machine.do(acquire(1))
    assert.deepEqual(machine.do(acquire(2)), queued(2))
    assert.deepEqual(machine.do(acquire(2)), queued(2))
    machine.do(release(1, 1))
    assert.deepEqual(machine.do(acquire(2)), granted(2, 2))
  })

  it('keeps the wait limit of the first time', () => {
    const machine = machineWith(2)
    machine.do(acquire(1))
    machine.do(acquire(2, { waitMs: 500 }), 1_000)
    machine.do(acquire(2, { waitMs: 500 }), 1_400)
    assert.equal(outcome(machine.do(acquire(2, { waitMs: 500 }), 1_500)), 'TIMEOUT')
    machine.do(release(1, 1))
    assert.equal(outcome(machine.do(acquire(2, { waitMs: 500 }))), 'TIMEOUT')
  })

  it('does not acquire again what was released through another slot', () => {
    const machine = machineWith(1)
    machine.do(acquire(1))
    machine.do(release(1, 1))
    assert.deepEqual(machine.do(acquire(1)), granted(1, 1))
    assert.equal(machine.name('door'), undefined)
  })
})

describe('a request with another seq', () => {
  it('is refused as stale if the seq is lower', () => {
    const machine = machineWith(1)
    machine.do(acquire(1, { seq: 7 }))
    machine.do(release(1, 1, { slot: 0, seq: 8 }))
    assert.equal(outcome(machine.do(acquire(1, { seq: 7 }))), 'STALE_REQUEST')
    assert.equal(machine.name('door'), undefined)
  })

  it('is refused if the seq is higher, while the acquire of the slot waits', () => {
    const machine = machineWith(2)
    machine.do(acquire(1))
    machine.do(acquire(2))
    for (const early of [acquire(2, { seq: 2 }), release(2, 1, { slot: 0, seq: 2 }), cancel(2, { seq: 2 })]) {
      assert.equal(outcome(machine.do(early)), 'INVALID')
    }
    machine.do(release(1, 1))
    assert.deepEqual(machine.do(acquire(2)), granted(2, 2))
    assert.deepEqual(machine.do(acquire(2, { seq: 3 })), queued(3))
  })
})

describe('cancel', () => {
  it('removes a claim that waits', () => {
    const machine = machineWith(2)
    machine.do(acquire(1))
    machine.do(acquire(2, { waitMs: 500 }))
    const { replies, events } = machine.apply({ at: 1_100, commands: [cancel(2), cancel(2)] })
    assert.deepEqual(replies, [{ kind: 'cancelled' }, { kind: 'cancelled' }])
    assert.deepEqual(
      events.map((event) => event.kind === 'decided' && [event.claim, outcome(event.outcome)]),
      [[2, 'CANCELLED']],
    )
    assert.equal(outcome(machine.do(acquire(2, { waitMs: 500 }))), 'CANCELLED')
    assert.equal(machine.name('door')?.waiterCount, 0)
  })

  it('releases a claim that has been granted meanwhile', () => {
    const machine = machineWith(2)
    machine.do(acquire(1))
    machine.do(acquire(2))
    machine.do(cancel(1))
    assert.equal(machine.name('door')?.holders[0]?.session, 2)
    assert.equal(outcome(machine.do(acquire(1))), 'CANCELLED')
    assert.equal(machine.session(1)?.claimCount, 0)
  })

  it('refuses its acquire if that arrives later', () => {
    const machine = machineWith(1)
    assert.equal(outcome(machine.do(cancel(1))), 'cancelled')
    assert.equal(outcome(machine.do(acquire(1))), 'CANCELLED')
    assert.equal(machine.name('door'), undefined)
    assert.deepEqual(machine.do(acquire(1, { seq: 2 })), granted(1, 1))
  })

  it('has no effect on an older request of the slot', () => {
    const machine = machineWith(1)
    machine.do(acquire(1))
    machine.do(acquire(1, { seq: 2, names: ['gate'] }))
    assert.equal(outcome(machine.do(cancel(1))), 'cancelled')
    assert.equal(machine.session(1)?.claimCount, 2)
  })

  it('has no effect on the next holder after a release through another slot', () => {
    const machine = machineWith(2)
    machine.do(acquire(1))
    machine.do(acquire(2))
    machine.do(release(1, 1))
    assert.equal(outcome(machine.do(cancel(1))), 'cancelled')
    assert.equal(machine.name('door')?.holders[0]?.session, 2)
  })

  it('has no effect on a release or a refused acquire', () => {
    const machine = machineWith(2)
    machine.do(acquire(1))
    machine.do(acquire(2, { waitMs: 0 }))
    assert.equal(outcome(machine.do(cancel(2))), 'cancelled')
    assert.equal(outcome(machine.do(acquire(2, { waitMs: 0 }))), 'TIMEOUT')
    machine.do(release(1, 1))
    machine.do(cancel(1, { slot: 1 }))
    assert.equal(outcome(machine.do(release(1, 1))), 'released')
  })
})

/** The machine as a node has it that was restarted. */
function restarted(machine: CheckedMachine): Machine {
  const records = [machine.beginCheckpoint(), ...machine.dirtyRecords.take(Infinity)]
  return Machine.restore(records.map(({ key, fields }) => [key, fields!] as const))
}

describe('every reply is stored', () => {
  it('also UNSUPPORTED: the request is not performed after an upgrade', () => {
    const machine = machineWith(1)
    const early: Command = { op: 'unknownRequest', session: 1, key: 101, slot: 0, seq: 1 }
    assert.equal(outcome(machine.do(early)), 'UNSUPPORTED')
    assert.equal(outcome(machine.do(acquire(1))), 'UNSUPPORTED')
    assert.equal(machine.name('door'), undefined)
    assert.deepEqual(machine.do(acquire(1, { seq: 2 })), granted(1, 1))
  })

  it('also that the slot was busy: the request is not performed when the slot is free', () => {
    for (const early of [acquire(2, { seq: 2 }), release(2, 1, { slot: 0, seq: 2 }), cancel(2, { seq: 2 })]) {
      const machine = machineWith(2)
      machine.do(acquire(1))
      machine.do(acquire(2))
      assert.equal(outcome(machine.do(early)), 'INVALID')
      machine.do(release(1, 1))
      const after = [machine, restarted(machine)]
      for (const each of after)
        assert.equal(outcome(each.apply({ at: each.at, commands: [early] }).replies[0]), 'INVALID')
      assert.deepEqual(machine.do(acquire(2, { seq: 3, names: ['gate'] })), granted(3, 3))
      assert.equal(outcome(machine.do(early)), early.op === 'cancel' ? 'cancelled' : 'STALE_REQUEST')
    }
  })

  it('also that the request is invalid in itself', () => {
    const machine = machineWith(1)
    const invalid = acquire(1, { names: [] })
    assert.equal(outcome(validateCommand(invalid)), 'INVALID')
    assert.equal(outcome(machine.do(invalid)), 'INVALID')
    assert.equal(outcome(machine.do(acquire(1))), 'INVALID')
    assert.equal(machine.name('door'), undefined)
  })

  it('except for invalid slots and seqs, which are refused each time', () => {
    const machine = machineWith(1)
    for (const numbers of [{ slot: -1 }, { slot: 0.5 }, { seq: 0 }, { seq: Number.NaN }])
      for (const _ of 'twice') assert.equal(outcome(machine.do(acquire(1, numbers))), 'INVALID')
    assert.equal(machine.sessions.get(1)!.slots.size, 0)
  })
})

describe('another request with the slot and seq of the newest', () => {
  const other: readonly (readonly [string, Command])[] = [
    ['name', acquire(1, { names: ['gate'] })],
    ['count of names', acquire(1, { names: ['door', 'gate'] })],
    ['mode', acquire(1, { mode: SHARED })],
    ['wait limit', acquire(1, { waitMs: 5 })],
    ['label', acquire(1, { label: 'x' })],
    ['owner', acquire(1, { options: options({ owner: 'p' }) })],
    ['operation', release(1, 1, { slot: 0, seq: 1 })],
  ]
  for (const [what, request] of other) {
    it(`is refused: another ${what}`, () => {
      const machine = machineWith(1)
      assert.deepEqual(machine.do(acquire(1)), granted(1, 1))
      for (const each of [machine, restarted(machine)]) {
        const { replies } = each.apply({ at: each.at, commands: [request, acquire(1)] })
        assert.deepEqual(replies.map(outcome), ['INVALID', 'granted'])
        assert.match(JSON.stringify(replies[0]), /another request was sent with this slot and seq/)
      }
      assert.equal(machine.name('door')?.holderCount, 1)
      assert.equal(machine.name('gate'), undefined)
    })
  }

  it('does not wait for the claim of other names, even if it has the same hash', () => {
    const [waiting, forged] = ['slfcsxz', 'h9imztj'].map((name) => acquire(1, { names: [name] })) as [
      Request,
      Request,
    ]
    assert.equal(hashRequest(waiting), hashRequest(forged))
    const machine = machineWith(2)
    const commands = [acquire(2, { names: ['slfcsxz'] }), waiting, forged, waiting]
    const { replies } = machine.apply({ at: machine.at, commands })
    assert.deepEqual(replies.map(outcome), ['granted', 'queued', 'INVALID', 'queued'])
  })

  it('does not wait for a claim with less data, even if it has the same hash', () => {
    const [waiting, forged] = ['lmvn9xc', 'wd93gglp'].map((data) => acquire(1, { data })) as [
      Request,
      Request,
    ]
    assert.equal(hashRequest(waiting), hashRequest(forged))
    const machine = machineWith(2)
    const { replies } = machine.apply({ at: machine.at, commands: [acquire(2), waiting, forged] })
    assert.deepEqual(replies.map(outcome), ['granted', 'queued', 'INVALID'])
  })

  it('does not get more permits than it asks for, even if it has the same hash', () => {
    const large = acquire(1, { mode: { kind: 'permits', permits: 64, capacity: 64 }, label: 'ilnrlck' })
    const forged = acquire(1, { mode: { kind: 'permits', permits: 1, capacity: 64 }, label: 'xjzqx3u' })
    assert.equal(hashRequest(large), hashRequest(forged))
    const machine = machineWith(1)
    const { replies } = machine.apply({ at: machine.at, commands: [large, forged, large] })
    assert.deepEqual(replies.map(outcome), ['granted', 'INVALID', 'granted'])
  })

  it('is recognized by any field that differs, of every operation', () => {
    const by = { session: 1, key: 101, slot: 0, seq: 1 } as const
    const all: Command[] = [
      ...[1, 2 ** 32 + 1].map((token) => release(1, token, by)),
      release(1, 1, { ...by, cooldownMs: 5 }),
      release(1, 1, { ...by, successor: 5 }),
      release(1, 1, { ...by, result: { result: '', resultTtlMs: 1 } }),
      release(1, 1, { ...by, result: { result: 'd', resultTtlMs: 1 } }),
      ...['', 'd'].map((data): Command => ({ op: 'update', ...by, token: 1, data })),
      { op: 'downgrade', ...by, token: 1 },
      ...(['forceRelease', 'requestRelease'] as const).flatMap((op): Command[] => [
        { op, ...by, name: 'a', note: 'b', token: 0 },
        { op, ...by, name: 'a', note: 'b', token: 1 },
        { op, ...by, name: 'b', note: 'a', token: 0 },
      ]),
      ...[undefined, 1].map((forMs): Command => ({ op: 'suspend', ...by, name: 'a', note: 'b', forMs })),
      ...['b', 'c'].map((note): Command => ({ op: 'resume', ...by, name: 'a', note })),
      ...[1, 2].map((permits): Command => acquire(1, { mode: { kind: 'permits', permits, capacity: 2 } })),
      acquire(1, { data: 'd' }),
      acquire(1, { names: ['ab', 'c'] }),
      acquire(1, { names: ['a', 'bc'] }),
      ...(
        [
          { owner: 'd' },
          { reentrant: true, owner: 'd' },
          { priority: 1 },
          { steal: true },
          { upgradeToken: 1 },
          { lockDelayMs: 1 },
          { minHoldMs: 1 },
          { fingerprint: '' },
          { fingerprint: 'd' },
        ] as const
      ).map((each) => acquire(1, { options: options(each) })),
    ]
    const hashes = all.map((command) => hashRequest(command as Request))
    assert.equal(new Set(hashes).size, all.length)
    assert.ok(hashes.every((hash) => hash !== 0 && hash === (hash | 0)))
  })

  it('is cancelled by a cancel with its slot and seq, whatever it is', () => {
    const machine = machineWith(1)
    machine.do(cancel(1))
    for (const late of [acquire(1), acquire(1, { names: ['gate'] })])
      assert.equal(outcome(machine.do(late)), 'CANCELLED')
    machine.do(acquire(1, { seq: 2 }))
    machine.do(cancel(1, { seq: 2 }))
    assert.equal(outcome(machine.do(acquire(1, { seq: 2 }))), 'CANCELLED')
    assert.equal(outcome(machine.do(acquire(1, { seq: 2, names: ['gate'] }))), 'INVALID')
  })
})
