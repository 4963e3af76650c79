// runner: full-only

import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Acquire, Command, Refused } from '../../../src/machine/commands/command.js'
import { checkMachine } from '../../../src/machine/inspection/invariants.js'
import { Machine } from '../../../src/machine/machine.js'
import { heapForResults } from '../../../src/protocol/heap-stages.js'
import { heapBytes } from '../../support/heap-bytes.js'
import { acquire, machineWith, open, options, outcome, release, SHARED } from '../../unit/machine/commands.js'
import { heapPerKey, RESULT } from '../memory/heap-per-key.js'

/** A text of its own, as one that was read from the log. */
function text(prefix: string, n: number, length = 15): string {
  return Buffer.from(`${prefix}${n}`.padEnd(length, '.')).toString()
}

const COUNT = 40_000
/** V8 may free an earlier machine late, during the next measurement, which would then come out too small. So none is freed. */
const kept: Machine[] = []

/** What the heap grows by with `COUNT` of them, and by what the machine says that it holds. */
function grown(make: (n: number) => Command): { real: number; estimated: number; machine: Machine } {
  const machine = new Machine()
  kept.push(machine)
  machine.apply({ at: 1, commands: [open(101, 1_000_000)] })
  const [real, estimated] = [heapBytes(), machine.heldBytes]
  for (let n = 0; n < COUNT; n++) machine.apply({ at: 1, commands: [make(n)] })
  machine.beginCheckpoint()
  while (machine.dirtyRecords.take(1_000).length > 0);
  return { real: heapBytes() - real, estimated: machine.heldBytes - estimated, machine }
}

function lock(n: number, rest: Partial<Acquire> = {}): Acquire {
  return acquire(1, { slot: n, names: [text('lock/', n)], ...rest })
}

function suspension(n: number, name: string): Command {
  return { op: 'suspend', session: 1, key: 101, slot: 0, seq: n + 1, name, note: '', forMs: 1e6 }
}

describe('the estimated memory of the machine', () => {
  const things: readonly (readonly [string, (n: number) => Command])[] = [
    ['plain locks', (n) => lock(n)],
    ['claims on four names', (n) => lock(n, { names: [1, 2, 3, 4].map((k) => text(`${k}/`, n)) })],
    ['waiters of one name', (n) => lock(n, { names: ['door'] })],
    ['waiters with a limit', (n) => lock(n, { names: ['door'], waitMs: 1_000 })],
    ['readers', (n) => lock(n, { mode: SHARED, options: options({ priority: 1 }) })],
    ['claims of owners', (n) => lock(n, { options: options({ owner: text('owner', n) }) })],
    ['permits', (n) => lock(n, { mode: { kind: 'permits', permits: 3, capacity: 5 } })],
    [
      'permits of large semaphores',
      (n) => lock(n, { mode: { kind: 'permits', permits: 1, capacity: 65_536 } }),
    ],
    ['claims with data', (n) => lock(n, { data: text('д', n, 700) })],
    ['sessions', (n) => open(1_000 + n, 1_000_000)],
    ['refused requests', (n) => release(1, 1e9, { slot: n })],
    [
      'refusals that name a claim',
      (n) => lock(n, { names: ['door'.repeat(100)], mode: { kind: 'permits', permits: 1, capacity: n + 1 } }),
    ],
    [
      'grants of many permits that were released',
      (n) =>
        n % 2 === 0
          ? lock(n, { mode: { kind: 'permits', permits: 100, capacity: 100 } })
          : release(1, (n + 1) / 2, { slot: 65_000, seq: n }),
    ],
    ['suspensions', (n) => suspension(n, text('n', n))],
    ['suspensions of long names', (n) => suspension(n, text('д', n, 500))],
  ]
  for (const [what, make] of things) {
    it(`is about what ${what} take of the heap, and nothing when all is gone`, (t) => {
      const { real, estimated, machine } = grown(make)
      t.diagnostic(`${Math.round(real / COUNT)} bytes each, estimated ${Math.round(estimated / COUNT)}`)
      assert.ok(estimated > 0.7 * real && estimated < 1.6 * real, `${real} bytes, estimated ${estimated}`)
      for (let at = 2; machine.nextDeadline() !== undefined; at++)
        machine.apply({ at: at * 1_000_000, commands: [] })
      assert.equal(machine.heldBytes, 0)
    })
  }

  it('is about what stored results take, which is 400 bytes besides their size, also after a restart', () => {
    const { appliedBytes, restoredBytes, estimatedBytes } = heapPerKey(200_000)
    for (const bytes of [appliedBytes, restoredBytes, estimatedBytes])
      assert.ok(Math.abs(bytes - heapForResults(1, RESULT.length)) < 25, `${bytes} bytes`)
  })

  it('includes a copy of the note for each lost claim, as a checkpoint has them', () => {
    const note = text('д', 0, 255)
    const machine = machineWith(1)
    for (let seq = 1; seq <= 64; seq++)
      machine.do(acquire(1, { slot: 0, seq, names: ['door'], mode: SHARED }))
    machine.do({ op: 'forceRelease', session: 1, key: 101, slot: 1, seq: 1, name: 'door', token: 0, note })
    assert.equal(machine.claims.size, 0)
    assert.ok(machine.heldBytes > 64 * 2 * note.length, `${machine.heldBytes} bytes`)
  })
})

describe('the estimated memory does not grow after claims are admitted', () => {
  const principal = { name: 'u'.repeat(256), roles: [] }
  const CLAIMS = 50
  const names = (n: number, count: number) => Array.from({ length: count }, (_, k) => `${n}/${k}`)

  function assertNoGrowth(
    claim: (n: number) => Partial<Acquire>,
    ends: number,
    check: (machine: Machine) => void,
  ): void {
    const machine = machineWith(1)
    machine.do({ op: 'openSession', key: 102, ttlMs: 20_000, label: '', principal })
    for (let n = 0; n < CLAIMS; n++) {
      machine.do({
        op: 'suspend',
        session: 1,
        key: 101,
        slot: 0,
        seq: n + 1,
        name: `${n}/0`,
        note: '',
        forMs: 100,
      })
      assert.equal(outcome(machine.do(acquire(2, { slot: n, ...claim(n) }))), 'queued')
    }
    const admitted = machine.heldBytes
    for (const at of [2_000, ends]) {
      do machine.apply({ at, commands: [] })
      while (machine.hasWorkLeft)
      checkMachine(machine)
      assert.ok(machine.heldBytes <= admitted, `${machine.heldBytes} bytes after ${admitted}`)
    }
    check(machine)
  }

  for (const permits of [1, 1_024])
    it(`if waiters are granted ${permits} of many permits`, () =>
      assertNoGrowth(
        (n) => ({ names: names(n, 1), mode: { kind: 'permits', permits, capacity: 65_536 } }),
        3_000,
        ({ claims }) => assert.equal(claims.nextToken, CLAIMS + 1),
      ))

  it('if claims expire and leave cooldowns', () =>
    assertNoGrowth(
      (n) => ({ names: names(n, 64), options: options({ lockDelayMs: 60_000 }) }),
      30_000,
      ({ nameAttributes }) => assert.equal(nameAttributes.size, CLAIMS * 64),
    ))
})

it('a grant of many permits is stored only as long as its claim lasts, and is never performed again', () => {
  for (const [permits, afterwards] of [
    [16, 'granted'],
    [17, 'NOT_HELD'],
  ] as const) {
    const machine = machineWith(1)
    const request = acquire(1, { mode: { kind: 'permits', permits, capacity: 20 } })
    assert.deepEqual(machine.do(request), machine.do(request))
    machine.do(release(1, 1))
    assert.deepEqual([outcome(machine.do(request)), machine.claims.size], [afterwards, 0])
  }
})

it('a refusal is stored with its message only in the first 1,024 slots', () => {
  const machine = machineWith(1)
  const names = ['door'.repeat(100)]
  machine.do(acquire(1, { names }))
  for (const [slot, stored] of [
    [1_023, /is in use as/],
    [1_024, /no longer stored/],
  ] as const) {
    const request = acquire(1, { slot, names, mode: { kind: 'permits', permits: 1, capacity: 2 } })
    const [first, again] = [machine.do(request), machine.do(request)] as [Refused, Refused]
    assert.deepEqual([first.code, again.code], ['CONFLICT', 'CONFLICT'])
    assert.match(first.message, /is in use as/)
    assert.match(again.message, stored)
  }
})
