import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { UserConnection, WorkQueue } from '../../../src/platform/work-queue.js'
import { FakeClock } from '../../support/fake-clock.js'

const BUDGET_MS = 4

/** A queue with a clock that each step advances by `stepMs`, and the owners of the steps that ran. */
function queueOn(stepMs: number) {
  const clock = new FakeClock()
  const queue = new WorkQueue(clock, BUDGET_MS)
  const done: string[] = []
  const add = (owner: string, count: number): void => {
    let left = count
    queue.add(owner, () => {
      clock.stall(stepMs)
      done.push(owner)
      return --left > 0
    })
  }
  return { clock, queue, done, add }
}

describe('a work queue', () => {
  it('stops when the budget of a turn is spent, and continues in the next turn', async () => {
    const { clock, done, add } = queueOn(1)
    add('a', 10)
    await clock.turn()
    assert.equal(done.length, BUDGET_MS)
    await clock.pass(0)
    assert.equal(done.length, 2 * BUDGET_MS)
    await clock.pass(BUDGET_MS)
    assert.equal(done.length, 10)
  })

  it('limits the number of steps per turn, because work in promises is not measured', async () => {
    const { clock, done, add } = queueOn(0)
    add('a', 1_000)
    await clock.turn()
    assert.equal(done.length, 256)
  })

  it('takes one step of each owner in turn, however much each has added', async () => {
    const { clock, done, add } = queueOn(1)
    add('greedy', 5)
    add('greedy', 5)
    add('modest', 2)
    await clock.turn()
    assert.deepEqual(done, ['greedy', 'modest', 'greedy', 'modest'])
  })

  it('gives a user with one connection a quarter of the time, next to one with many slow ones', async () => {
    const { clock, queue } = queueOn(0)
    const used = { many: 0, one: 0 }
    const add = (user: keyof typeof used, steps: number): void =>
      void queue.add(new UserConnection(user), () => {
        clock.stall(steps / 32)
        const goesOn = used.many + used.one < 10_000
        if (goesOn) used[user] += steps
        return goesOn
      })
    for (let k = 0; k < 1_000; k++) add('many', 32)
    add('one', 1)
    for (let turn = 0; turn < 100; turn++) await clock.nextTurn()
    assert.ok(used.many + used.one >= 10_000)
    assert.ok(Math.abs(used.one - 2_500) < 100, JSON.stringify(used))
  })

  it('counts a connection for its new user after its next step', async () => {
    const { clock, queue, done } = queueOn(0)
    const add = (connection: UserConnection): void =>
      void queue.add(connection, () => {
        clock.stall(1)
        return done.push(connection.user) < BUDGET_MS
      })
    const connections = Array.from({ length: 100 }, () => new UserConnection('anonymous'))
    connections.forEach(add)
    connections[0]!.user = 'known'
    await clock.turn()
    assert.deepEqual(done, ['known', 'anonymous', 'known', 'anonymous'])
  })

  it('does the work of one owner in order', async () => {
    const { clock, queue } = queueOn(0)
    const done: number[] = []
    queue.addEach('a', [1, 2, 3], (item) => done.push(item))
    queue.addEach('a', [4, 5], (item) => done.push(item))
    await clock.turn()
    assert.deepEqual(done, [1, 2, 3, 4, 5])
  })

  it('skips work that was cancelled, also by its own step', async () => {
    const { clock, queue, done, add } = queueOn(0)
    const endless = (owner: string) => queue.add(owner, () => done.push('cancelled') > 0)
    endless('a').cancel()
    await clock.turn()
    const first = endless('a')
    add('a', 2)
    const own = queue.add('b', () => {
      own.cancel()
      add('b', 1)
      return true
    })
    first.cancel()
    first.cancel()
    await clock.turn()
    assert.deepEqual(done, ['a', 'a', 'b'])
  })

  it('does at least one step per turn, even without a budget', async () => {
    const clock = new FakeClock()
    const queue = new WorkQueue(clock, 0)
    const done: number[] = []
    queue.addEach('a', [1, 2], (item) => done.push(item))
    await clock.turn()
    assert.deepEqual(done, [1])
    await clock.pass(1)
    assert.deepEqual(done, [1, 2])
  })

  it('drops a step that throws, and continues with the others', async () => {
    const { clock, queue, done, add } = queueOn(0)
    queue.add('broken', () => {
      throw new Error('a bug')
    })
    add('a', 2)
    await assert.rejects(clock.turn(), /a bug/)
    await clock.pass(0)
    assert.deepEqual(done, ['a', 'a'])
  })
})
