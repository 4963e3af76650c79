import assert from 'node:assert/strict'
import { before, describe, it } from 'node:test'
import type { Keeper } from '../../../src/client/index.js'
import { countsOf, Served, until } from './served.js'

/** Resolves when the group has this number of members. */
async function joined(keeper: Keeper, name: string, count: number): Promise<void> {
  await until(async () => (await countsOf(keeper, name))[2] === count)
}

describe('a barrier and a count-down', () => {
  const served = new Served()
  let ann: Keeper
  let bob: Keeper
  before(async () => {
    ann = await served.connect()
    bob = await served.connect()
  })

  it('let everybody pass when all have arrived, and nobody before', async () => {
    let passed = 0
    const enter = (keeper: Keeper) =>
      keeper
        .barrier('start', 3)
        .enter()
        .then((place) => {
          passed++
          return place
        })
    const entering = [enter(ann), enter(bob)]
    await joined(ann, 'start', 2)
    assert.equal(passed, 0)
    entering.push(enter(bob))
    const places = await Promise.all(entering)
    await Promise.all(places.map((place) => place.leave()))
    assert.deepEqual(await countsOf(ann, 'start'), [0, 0, 0])
  })

  it('let everybody pass even if others leave at once', async () => {
    for (let round = 0; round < 20; round++) {
      const enterAndLeave = async (keeper: Keeper): Promise<void> => {
        await (await keeper.barrier(`rush/${round}`, 2).enter('', { waitMs: 8_000 })).leave()
      }
      await Promise.all([enterAndLeave(ann), enterAndLeave(bob)])
    }
  })

  it('do not count a participant that was lost meanwhile', async () => {
    const doomed = await served.connect()
    const entering = [ann.barrier('crash', 3).enter()]
    const lost = assert.rejects(doomed.barrier('crash', 3).enter(), { name: 'KeeperClosedError' })
    await joined(bob, 'crash', 2)
    await doomed.close()
    await lost
    await joined(bob, 'crash', 1)
    await assert.rejects(bob.barrier('crash', 3).enter('', { waitMs: 50 }), { code: 'TIMEOUT' })
    entering.push(bob.barrier('crash', 3).enter(), bob.barrier('crash', 3).enter())
    for (const place of await Promise.all(entering)) await place.leave()
  })

  it('report a participant that was removed by force', async () => {
    const entering = ann.barrier('forced', 2).enter()
    const lost = assert.rejects(entering, { name: 'LockLostError' })
    await joined(bob, 'forced', 1)
    const [member] = await bob.group('forced').members()
    await bob.forceRelease('forced', { token: member!.token })
    await lost
    assert.deepEqual(await countsOf(bob, 'forced'), [0, 0, 0])
  })

  it('do not count a participant that gave up', async () => {
    const leave = new AbortController()
    const entering = ann.barrier('left', 2).enter('', { signal: leave.signal })
    await joined(bob, 'left', 1)
    leave.abort()
    await assert.rejects(entering, { name: 'AbortError' })
    await joined(bob, 'left', 0)
    await assert.rejects(ann.barrier('left', 2).enter('', { waitMs: 20 }), { name: 'LockTimeoutError' })
    await joined(bob, 'left', 0)
  })

  it('let everybody continue when the count is complete, without arrivals that were released', async () => {
    const parts = { ann: ann.countDown('parts', 2), bob: bob.countDown('parts', 2) }
    let isComplete = false
    const waits = bob
      .countDown('parts', 2)
      .wait()
      .then(() => {
        isComplete = true
      })
    const first = await parts.ann.arrive('one')
    await first.release()
    await parts.ann.arrive('one, again')
    await assert.rejects(parts.bob.wait({ waitMs: 30 }), { name: 'LockTimeoutError' })
    assert.equal(isComplete, false)
    await parts.bob.arrive('two')
    await waits
    await parts.ann.wait()
  })

  it('count the arrivals of one participant once, until the last of them has left', async () => {
    const [participant, barrier] = ['b" \\]', ann.barrier('restart', 3)]
    const crashed = await bob.countDown('restart', 3).arrive('', { participant, label: 'old' })
    let passed = 0
    const enter = (name: string) => barrier.enter('', { participant: name }).finally(() => passed++)
    const entering = [enter('a'), enter(participant)]
    await joined(ann, 'restart', 3)
    await assert.rejects(bob.countDown('restart', 3).wait({ waitMs: 50 }), { code: 'TIMEOUT' })
    await crashed.leave()
    assert.equal(passed, 0)
    entering.push(enter('c'))
    for (const place of await Promise.all(entering)) await place.leave()
  })

  it('count participants beyond the first hundred members, and take no label for a participant', async () => {
    const parts = ann.countDown('many', 103)
    const arrivals = await Promise.all([
      ...Array.from({ length: 100 }, () => parts.arrive('', { label: '[participant "a"]' })),
      ...['a', 'a', 'b'].map((participant) => parts.arrive('', { participant })),
    ])
    await assert.rejects(parts.wait({ waitMs: 200 }), { code: 'TIMEOUT' })
    const waiting = parts.wait()
    arrivals.push(await parts.arrive('', { participant: 'c' }))
    await waiting
    await Promise.all(arrivals.map((arrival) => arrival.leave()))
  })

  it('refuse invalid options', async () => {
    for (const size of [0, -1, 1.5, Number.NaN]) {
      assert.throws(() => ann.barrier('x', size), { name: 'RefusedError', code: 'INVALID' })
      assert.throws(() => ann.countDown('x', size), { name: 'RefusedError', code: 'INVALID' })
    }
    for (const participant of ['', 7 as never, 'x'.repeat(256)]) {
      await assert.rejects(ann.barrier('x', 1).enter('', { participant }), { code: /INVALID|LIMIT/ })
      await assert.rejects(ann.countDown('x', 1).arrive('', { participant }), { code: /INVALID|LIMIT/ })
    }
    await assert.rejects(ann.countDown('x', 1).wait({ waitMs: -1 }), { code: 'INVALID' })
  })
})
