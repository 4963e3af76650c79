import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { CHARGE_MS_MAX, QUANTUM_MS, type UserItem, UserTurns } from '../../src/platform/user-turns.js'
import fc from '../fast-check.js'

interface Item extends UserItem<Item> {
  readonly ms: number
}

const itemOf = (user: string, ms: number): Item => ({ user, ms, previous: undefined, next: undefined })

function run(turns: UserTurns<Item>): Item {
  const item = turns.take()!
  turns.charge(item.ms)
  return item
}

describe('the turns of users', () => {
  it('give equal time to all that have work, whatever the number and the length of their items', () => {
    const load = fc.record({
      items: fc.integer({ min: 1, max: 200 }),
      ms: fc.double({ min: 0.01, max: CHARGE_MS_MAX, noNaN: true }),
    })
    fc.assert(
      fc.property(fc.array(load, { minLength: 2, maxLength: 6 }), (loads) => {
        const turns = new UserTurns<Item>()
        for (const [user, { items, ms }] of loads.entries())
          for (let k = 0; k < items; k++) turns.append(itemOf(String(user), ms))
        const usedMs = loads.map(() => 0)
        for (let k = 0; k < 2_000; k++) {
          const item = run(turns)
          usedMs[Number(item.user)]! += item.ms
          turns.append(item)
          assert.ok(
            Math.max(...usedMs) - Math.min(...usedMs) <= CHARGE_MS_MAX + 2 * QUANTUM_MS,
            String(usedMs),
          )
        }
      }),
    )
  })

  it('keep the order of each user, and skip what was removed', () => {
    const turns = new UserTurns<Item>()
    const items = [1, 2, 3].map((ms) => itemOf('a', ms))
    for (const item of items) turns.append(item)
    turns.remove(items[1]!)
    assert.deepEqual(
      items.map((item) => turns.has(item)),
      [true, false, true],
    )
    assert.deepEqual([run(turns).ms, run(turns).ms, turns.take(), turns.isEmpty], [1, 3, undefined, true])
  })

  it('remember the debt of a user that has no item for a moment', () => {
    const turns = new UserTurns<Item>()
    turns.append(itemOf('slow', CHARGE_MS_MAX))
    for (let k = 0; k < 100; k++) turns.append(itemOf('fast', QUANTUM_MS))
    const users = [run(turns).user, run(turns).user, run(turns).user]
    turns.append(itemOf('slow', CHARGE_MS_MAX))
    while (!turns.isEmpty) users.push(run(turns).user)
    assert.equal(users.lastIndexOf('slow'), 1 + CHARGE_MS_MAX / QUANTUM_MS)
  })

  it('do not make a user wait for long after one step in which the process was stopped', () => {
    const turns = new UserTurns<Item>()
    for (const ms of [1_000, 0]) turns.append(itemOf('unlucky', ms))
    for (let k = 0; k < 100; k++) turns.append(itemOf('other', QUANTUM_MS))
    const users = Array.from({ length: 102 }, () => run(turns).user)
    assert.equal(users.lastIndexOf('unlucky'), 1 + CHARGE_MS_MAX / QUANTUM_MS)
  })
})
