import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Acquire, Mode } from '../../../src/machine/commands/command.js'
import { Machine } from '../../../src/machine/machine.js'
import { acquire, granted, machineWith, open, options, outcome, queued, release, SHARED } from './commands.js'

const TWO: Mode = { kind: 'permits', permits: 1, capacity: 2 }
let slot = 0

/** In a slot of its own. */
function ask(session: number, owner: string, name: string | string[], rest: Partial<Acquire> = {}): Acquire {
  return acquire(session, { slot: slot++, names: [name].flat(), options: options({ owner }), ...rest })
}

describe('a deadlock', () => {
  it('is found between two tasks of one session, and not between independent claims', () => {
    const machine = machineWith(1)
    machine.apply({ at: 1_000, commands: [ask(1, 'p', 'a'), ask(1, 'q', 'b'), ask(1, 'p', 'b')] })
    assert.equal(outcome(machine.do(ask(1, 'r', 'a'))), 'queued')
    assert.equal(outcome(machine.do(ask(1, '', 'a'))), 'queued')
    const refused = machine.do(ask(1, 'q', 'a'))
    assert.equal(outcome(refused), 'DEADLOCK')
    assert.match(
      refused.kind === 'refused' ? refused.message : '',
      /'a', held by 'p' of session 1.*'b', held by the owner of this claim\. Release 'b' first$/,
    )
  })

  it('leaves nothing behind: the same acquire is granted after a release', () => {
    const machine = machineWith(2)
    machine.apply({ at: 1_000, commands: [ask(1, 'p', 'a'), ask(2, 'q', 'b'), ask(1, 'p', 'b')] })
    assert.equal(outcome(machine.do(ask(2, 'q', 'a'))), 'DEADLOCK')
    assert.equal(machine.name('a')?.waiterCount, 0)
    assert.equal(machine.session(2)?.claimCount, 1)
    machine.do(release(2, 2))
    assert.equal(outcome(machine.do(ask(2, 'q', 'a', { waitMs: 0 }))), 'TIMEOUT')
    assert.equal(outcome(machine.do(ask(2, 'q', 'a'))), 'queued')
  })

  it('is found if a task wants what it holds or waits for itself', () => {
    const machine = machineWith(2)
    machine.apply({ at: 1_000, commands: [ask(1, 'p', 'a'), ask(2, '', 'b'), ask(1, 'q', 'b')] })
    assert.equal(outcome(machine.do(ask(1, 'p', 'a'))), 'DEADLOCK')
    assert.equal(outcome(machine.do(ask(1, 'q', 'b'))), 'DEADLOCK')
  })

  it('is found by way of a reader that waits for another name', () => {
    const machine = machineWith(2)
    const both = ask(2, '', ['a', 'b'], { mode: SHARED })
    machine.apply({ at: 1_000, commands: [ask(1, 'p', 'b'), both] })
    assert.equal(outcome(machine.do(ask(1, 'p', 'a', { mode: SHARED }))), 'DEADLOCK')
  })

  it('is not found among readers', () => {
    const machine = machineWith(2)
    const [first, second] = [ask(1, 'p', 'a', { mode: SHARED }), ask(2, 'q', 'b', { mode: SHARED })]
    machine.apply({ at: 1_000, commands: [first, second, ask(1, 'p', 'b', { mode: SHARED })] })
    assert.deepEqual(machine.do(ask(2, 'q', 'a', { mode: SHARED })), granted(4, 4))
  })

  it('is not found at a semaphore while one of its holders can continue', () => {
    const machine = machineWith(3)
    const [first, second] = [ask(1, 'p', 's', { mode: TWO }), ask(2, 'q', 's', { mode: TWO })]
    machine.apply({ at: 1_000, commands: [first, second, ask(3, 'r', 'a'), ask(1, 'p', 'a')] })
    const third = ask(3, 'r', 's', { mode: TWO })
    assert.deepEqual(machine.do(third), queued(5))
    machine.do({ op: 'cancel', session: 3, key: 103, slot: third.slot, seq: 1 })
    machine.do(ask(2, 'q', 'a'))
    assert.equal(outcome(machine.do(ask(3, 'r', 's', { mode: TWO }))), 'DEADLOCK')
  })

  it('is found if a claim with a priority closes it, although that has no owner and could be granted at once', () => {
    const machine = machineWith(3)
    machine.apply({ at: 1_000, commands: [ask(1, 'p', 'b'), ask(2, '', 'a'), ask(1, 'p', 'a')] })
    const urgent = { options: options({ priority: 9 }) }
    assert.equal(outcome(machine.do(ask(3, '', ['a', 'b'], urgent))), 'DEADLOCK')
    assert.equal(outcome(machine.do(ask(3, '', 'a', urgent))), 'queued')
  })

  it('is not found between tasks of two sessions that have the same owner', () => {
    const machine = machineWith(2)
    machine.apply({ at: 1_000, commands: [ask(1, 'p', 'a'), ask(2, 'p', 'b')] })
    assert.equal(outcome(machine.do(ask(2, 'p', 'a'))), 'queued')
    assert.equal(outcome(machine.do(ask(1, 'p', 'b'))), 'DEADLOCK')
  })

  it('is not found if a reader waits only for the end of a suspension', () => {
    const machine = machineWith(3)
    const suspend = { op: 'suspend', session: 3, key: 103, slot: 0, seq: 1, name: 'a', note: '' } as const
    machine.apply({ at: 1_000, commands: [ask(1, 'p', 'a', { mode: SHARED }), ask(2, 'q', 'b')] })
    machine.apply({ at: 1_000, commands: [{ ...suspend, forMs: undefined }, ask(1, 'p', 'b')] })
    assert.equal(outcome(machine.do(ask(2, 'q', 'a', { mode: SHARED }))), 'queued')
  })

  it('is not found if a holder without an owner may continue', () => {
    const machine = machineWith(2)
    machine.apply({ at: 1_000, commands: [ask(1, '', 'a'), ask(2, 'q', 'b'), ask(1, 'p', 'b')] })
    assert.equal(outcome(machine.do(ask(2, 'q', 'a'))), 'queued')
  })

  it('is searched for with a limit: a thousand holders wait behind 100,000 claims', () => {
    const machine = new Machine()
    const keys = [101, 102, 103]
    machine.apply({
      at: 1,
      commands: [...keys.map((key) => open(key, 1_000_000))],
    })
    const crowd = Array.from({ length: 100_000 }, (_, i) =>
      acquire(1 + (i >> 16), { slot: i & 65_535, mode: SHARED, options: options({ owner: `o${i}` }) }),
    )
    machine.apply({ at: 2, commands: crowd })
    const owned = Array.from({ length: 1_000 }, (_, i) => options({ owner: `o${i}` }))
    const holding = owned.map((each, i) => acquire(3, { slot: i, names: [`n${i}`], options: each }))
    machine.apply({ at: 3, commands: holding })
    const asking = owned.map((each, i) => acquire(3, { slot: 1_000 + i, options: each }))
    const before = process.cpuUsage()
    const { replies } = machine.apply({ at: 4, commands: asking })
    const { user } = process.cpuUsage(before)
    assert.ok(replies.every(({ kind }) => kind === 'queued'))
    // Some 0.3 s; with a search to the end it was more than 20 s.
    assert.ok(user < 5_000_000, `${user} µs`)
  })
})
