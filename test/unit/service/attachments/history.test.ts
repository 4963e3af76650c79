import assert from 'node:assert/strict'
import { beforeEach, describe, it } from 'node:test'
import type { Command } from '../../../../src/machine/commands/command.js'
import { DEFAULT_PRINCIPAL } from '../../../../src/machine/commands/generated.js'
import { LIMITS } from '../../../../src/machine/commands/limits.js'
import { Machine } from '../../../../src/machine/machine.js'
import type { NameChange } from '../../../../src/machine/names/name-change.js'
import { CHANGES_MAX, ChangeHistory, DATA_LENGTH_MAX } from '../../../../src/service/attachments/history.js'
import { acquire } from '../../machine/commands.js'

const SESSION = { session: 1, key: 7, slot: 0 } as const
describe('the history of changes', () => {
  let machine: Machine
  let history: ChangeHistory
  let seq = 0
  beforeEach(() => {
    machine = new Machine()
    history = new ChangeHistory(0)
    const open = {
      op: 'openSession',
      key: 7,
      ttlMs: LIMITS.ttlMsMax,
      label: '',
      principal: DEFAULT_PRINCIPAL,
    } as const
    machine.apply({ at: 0, commands: [open] })
  })

  function apply(...commands: Command[]): readonly NameChange[] {
    return machine.apply({ at: 1, commands }).changes
  }

  /** Acquires the names and cancels that: two changes of each name. */
  function acquireAndCancel(names: string[], data = ''): readonly NameChange[] {
    const numbers = { ...SESSION, seq: ++seq }
    return apply(acquire(1, { ...numbers, names, waitMs: 0, data }), { op: 'cancel', ...numbers })
  }

  const revisions = (name: string, from: number) =>
    [...history.of(name, from)].map(({ revision }) => revision)

  it('does not look at the names of other changes in a search, not even in the first one', () => {
    let looks = 0
    const counted = (change: NameChange): NameChange => ({
      ...change,
      get name() {
        looks++
        return change.name
      },
    })
    history.onChanges(acquireAndCancel(['a', 'b']).map(counted))
    looks = 0
    assert.deepEqual(revisions('c', 1), [])
    assert.equal(looks, 0)
    assert.equal(revisions('a', 1).length, 2)
    assert.equal(looks, 2)
  })

  it('is shorter if its changes have many permit numbers', () => {
    const mode = { kind: 'permits', permits: 1_024, capacity: 1_024 } as const
    for (let k = 1; k <= 2_000; k++)
      history.onChanges(
        apply(acquire(1, { ...SESSION, seq: k, mode, names: ['a'] }), { op: 'cancel', ...SESSION, seq: k }),
      )
    assert.equal(revisions('a', 1).length, DATA_LENGTH_MAX / 4_096)
  })

  it('has the changes of a name from a revision on', () => {
    history.onChanges(acquireAndCancel(['a', 'b']))
    history.onChanges(acquireAndCancel(['b']))
    assert.deepEqual(
      [revisions('a', 1), revisions('b', 1), revisions('b', 3)],
      [
        [1, 3],
        [2, 4, 5, 6],
        [4, 5, 6],
      ],
    )
    assert.deepEqual([revisions('b', 7), revisions('c', 1)], [[], []])
    assert.ok(history.covers(0, 6) && history.covers(6, 6))
  })

  it('has no earlier changes, and drops all when the state machine has skipped some', () => {
    acquireAndCancel(['a'])
    assert.equal(history.covers(0, machine.revision), false)
    assert.ok(history.covers(2, machine.revision), 'it will have all later changes')
    history.onChanges(acquireAndCancel(['a']))
    assert.deepEqual([history.covers(2, 4), history.covers(1, 4), revisions('a', 1)], [true, false, [3, 4]])
    acquireAndCancel(['a'])
    assert.equal(history.covers(2, machine.revision), false, 'the state machine is ahead')
    history.onChanges(acquireAndCancel(['a']))
    assert.deepEqual([history.covers(6, 8), history.covers(4, 8), revisions('a', 1)], [true, false, [7, 8]])
  })

  it('keeps a limited number of changes, the latest ones', () => {
    const names = Array.from({ length: LIMITS.namesPerClaimMax }, (_, k) => `${k}`)
    while (machine.revision <= CHANGES_MAX) history.onChanges(acquireAndCancel(names))
    const { revision } = machine
    const oldest = revision - CHANGES_MAX
    assert.deepEqual([history.covers(oldest, revision), history.covers(oldest - 1, revision)], [true, false])
    const all = names.flatMap((name) => revisions(name, 1)).sort((x, y) => x - y)
    assert.deepEqual([all.length, all[0], all.at(-1)], [CHANGES_MAX, oldest + 1, revision])
  })

  it('keeps a limited amount of data', () => {
    const data = 'x'.repeat(LIMITS.dataBytesMax)
    const count = DATA_LENGTH_MAX / data.length
    while (machine.revision < count) history.onChanges(acquireAndCancel(['a'], data))
    assert.ok(history.covers(0, count))
    history.onChanges(acquireAndCancel(['a'], data))
    assert.deepEqual([history.covers(2, count + 2), history.covers(1, count + 2)], [true, false])
  })

  it('wakes the watchers of a name once for all its changes in an entry, and reports each time that half of it is replaced', () => {
    const woken: unknown[] = []
    const stop = history.watch('a', (changed) => woken.push(changed))
    history.onHalfReplaced = () => woken.push('half')
    history.onChanges(acquireAndCancel(['b', 'a']))
    assert.deepEqual(woken, [{ first: 2, last: 4 }])
    while (machine.revision < CHANGES_MAX) history.onChanges(acquireAndCancel(['b']))
    assert.deepEqual(woken.slice(1), ['half', 'half'])
    stop()
    history.onChanges(acquireAndCancel(['a']))
    assert.equal(woken.length, 3)
  })
})
