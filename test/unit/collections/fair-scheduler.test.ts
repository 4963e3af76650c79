import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { CHARGE_MS_MAX, FairScheduler, QUANTUM_MS } from '../../../src/collections/fair-scheduler.js'
import fc from '../../support/fast-check.js'

interface Item {
  readonly user: number
  readonly ms: number
}

const LOADS = fc.array(
  fc.record({
    items: fc.integer({ min: 1, max: 200 }),
    ms: fc.integer({ min: 1, max: 200 }).map((n) => n / 100),
  }),
  { minLength: 2, maxLength: 8 },
)
const RUN_MS = 1_000
/** Each half can be ahead by one item, and a user by another one and its quantum. */
const SLACK_MS = 2 * CHARGE_MS_MAX + QUANTUM_MS

function add(scheduler: FairScheduler<Item>, item: Item, count = 1): void {
  for (let k = 0; k < count; k++) scheduler.add(String(item.user), item)
}

function run(scheduler: FairScheduler<Item>): Item {
  const item = scheduler.take()!
  scheduler.charge(item.ms)
  return item
}

/** The time that each user gets if each of its items is added again when it has run. */
function timesOf(loads: readonly { readonly items: number; readonly ms: number }[]): number[] {
  const scheduler = new FairScheduler<Item>()
  for (const [user, { items, ms }] of loads.entries()) add(scheduler, { user, ms }, items)
  const usedMs = loads.map(() => 0)
  for (let allMs = 0; allMs < RUN_MS;) {
    const item = run(scheduler)
    usedMs[item.user]! += item.ms
    allMs += item.ms
    add(scheduler, item)
  }
  return usedMs
}

describe('a fair scheduler', () => {
  it('gives each user an equal part of half the time, whatever the number of the items of others, and their length up to the limit', async () => {
    await fc.assert(
      fc.property(LOADS, (loads) => {
        assert.ok(Math.min(...timesOf(loads)) >= RUN_MS / 2 / loads.length - SLACK_MS)
      }),
    )
  })

  it('gives a user with many items nearly half the time, next to a hundred busy users with one each', () => {
    const [manyMs] = timesOf([{ items: 1_500, ms: 0.05 }, ...Array(100).fill({ items: 1, ms: 0.05 })])
    assert.ok(manyMs! > 0.45 * RUN_MS, `${manyMs} ms`)
  })

  it('keeps the order of each user, and skips what was removed', () => {
    const scheduler = new FairScheduler<Item>()
    const scheduled = [1, 2, 3].map((ms) => scheduler.add('a', { user: 0, ms }))
    scheduler.remove(scheduled[1]!)
    assert.deepEqual([run(scheduler).ms, run(scheduler).ms, scheduler.take()], [1, 3, undefined])
  })

  it('remembers the debt of a user that has no item for a moment', () => {
    const scheduler = new FairScheduler<Item>()
    const slow = { user: 0, ms: CHARGE_MS_MAX }
    add(scheduler, slow)
    add(scheduler, { user: 1, ms: QUANTUM_MS }, 100)
    const users = Array.from({ length: 20 }, () => run(scheduler).user)
    add(scheduler, slow)
    while (!scheduler.isEmpty) users.push(run(scheduler).user)
    assert.ok(users.lastIndexOf(0) > (2 * CHARGE_MS_MAX) / QUANTUM_MS, users.join())
  })

  it('does not make a user wait for long after one item during which the process was stopped', () => {
    const scheduler = new FairScheduler<Item>()
    add(scheduler, { user: 0, ms: 1_000 })
    add(scheduler, { user: 1, ms: QUANTUM_MS }, 1_000)
    add(scheduler, { user: 0, ms: 0 })
    const users = Array.from({ length: 1_002 }, () => run(scheduler).user)
    assert.ok(users.lastIndexOf(0) <= (4 * CHARGE_MS_MAX) / QUANTUM_MS, String(users.lastIndexOf(0)))
  })
})
