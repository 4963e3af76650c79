import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { AccessRules, ROLE_SETS_MAX } from '../../../src/machine/access/access-rules.js'
import type { Command } from '../../../src/machine/commands/command.js'
import { Machine } from '../../../src/machine/machine.js'
import { largestMapIn } from '../../unit/collections/largest-map.js'
import { splicesIn } from '../../unit/collections/splices.js'
import { acquire, open, options, outcome, release } from '../../unit/machine/commands.js'

const COUNT = 5_000

function waiter(slot: number, owner: string): Command {
  return acquire(1, { slot, names: [`name ${slot}`], options: options({ owner }) })
}

describe('the machine has no large Map, which would be rehashed in one turn,', () => {
  const cases: readonly (readonly [string, (n: number) => Command, string])[] = [
    ['if a session has many owners', (n) => waiter(n, `owner ${n}`), 'queued'],
    ['if one owner has many waiting claims', (n) => waiter(n, 'owner'), 'queued'],
    ['if there are many sessions', (n) => open(1_000 + n, 1_000_000), 'opened'],
  ]
  for (const [title, commandOf, kind] of cases) {
    it(title, () => {
      const machine = new Machine()
      const apply = (command: Command) => machine.apply({ at: 1, commands: [command] }).replies[0]!
      for (const key of [101, 102]) apply(open(key, 1_000_000))
      for (let slot = 0; slot < COUNT; slot++) apply(acquire(2, { slot, names: [`name ${slot}`] }))
      const largest = largestMapIn(() => {
        for (let n = 0; n < COUNT; n++) assert.equal(apply(commandOf(n)).kind, kind)
      })
      assert.ok(largest <= 1_024, `${largest} entries`)
    })
  }
})

it('a slice of a checkpoint does not move the records that wait for later slices', () => {
  const machine = new Machine()
  machine.apply({ at: 1, commands: [open(101, 1_000_000)] })
  for (let slot = 0; slot < COUNT; slot++) machine.apply({ at: 1, commands: [waiter(slot, '')] })
  machine.beginCheckpoint()
  for (let token = 1; token <= COUNT; token++)
    machine.apply({ at: 1, commands: [release(1, token, { slot: COUNT + token })] })
  assert.ok(machine.dirtyRecords.overtaken >= COUNT)
  assert.equal(splicesIn(() => machine.dirtyRecords.take(10)).movedMax, 0)
})

it('waiters that enter the grant queue faster than they are granted are in no Set, and few are in the summary', (t) => {
  const machine = new Machine(1)
  const apply = (...commands: Command[]) => machine.apply({ at: 1, commands })
  apply(open(101, 1_000_000), open(102, 1_000_000))
  const slots = Array.from({ length: 40 }, (_, slot) => slot)
  for (const slot of slots) {
    const names = Array.from({ length: 64 }, (_, k) => `name ${64 * slot + k}`)
    apply(acquire(2, { slot, names }), ...names.map((_, k) => waiter(64 * slot + k, '')))
  }
  const { mock } = t.mock.method(Set.prototype, 'add')
  apply(...slots.map((slot) => release(2, slot + 1, { slot, seq: 2 })))
  const added = mock.callCount()
  mock.restore()
  assert.ok(machine.claims.grantQueue.ids.length > 2_000)
  assert.ok(machine.beginCheckpoint().fields!.flat().length < 100)
  assert.ok(added < 100, `${added} were added to a Set`)
})

it('refused changes of the access policy do not read the one in force again', (t) => {
  const machine = new Machine()
  const by = { name: 'ann', roles: ['admin'] }
  const set = (isEnabled: boolean): Command => {
    const policy = { isEnabled, roles: [], users: [], tokens: [] }
    return { op: 'setAccessPolicy', by, ifRevision: 0, policy }
  }
  machine.apply({ at: 1, commands: [set(true), set(false)] })
  const { mock } = t.mock.method(JSON, 'stringify')
  const { replies } = machine.apply({ at: 1, commands: [set(false), set(false)] })
  const texts = mock.calls.map(({ result }) => result)
  mock.restore()
  assert.deepEqual(replies.map(outcome), ['CONFLICT', 'CONFLICT'])
  assert.deepEqual(
    texts.filter((text) => text?.includes('true')),
    [],
  )
})

it('the roles of many sessions are not cached in one WeakMap', (t) => {
  const rules = new AccessRules({ isEnabled: true, roles: [], users: [], tokens: [] })
  const { mock } = t.mock.method(WeakMap.prototype, 'set')
  for (let k = 0; k < 2 * ROLE_SETS_MAX; k++)
    assert.equal(rules.checkRole({ name: 'ann', roles: ['admin'] }), undefined)
  mock.restore()
  const maps = mock.calls.map((call) => call.this)
  assert.ok(new Set(maps).size >= 2)
  assert.ok(maps.filter((map) => map === maps[0]).length <= ROLE_SETS_MAX)
})
