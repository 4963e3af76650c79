import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { LockLostError, LockTimeoutError } from '../../../src/client/index.js'
import { type TestClusterOptions, testCluster } from '../../../src/testing/index.js'
import { effort } from '../../support/full-run.js'

const SEEDS = effort(3, 20)

async function withHolder(options: TestClusterOptions = {}) {
  const t = await testCluster(options)
  const [holder, other] = await Promise.all([t.connect(), t.connect()])
  return { t, holder, other, lock: await holder.lock('a') }
}

function itAlways(
  title: string,
  check: (given: Awaited<ReturnType<typeof withHolder>>) => Promise<void>,
): void {
  it(title, async () => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      const given = await withHolder({ seed })
      await check(given)
      await given.t.close()
    }
  })
}

describe('a test cluster', () => {
  itAlways('completes requests, reads and watches without advance()', async ({ holder, other, lock }) => {
    const events = other.watch('a')
    await events.next()
    await lock.release()
    assert.equal((await events.next()).value?.kind, 'left')
    await Promise.all(Array.from({ length: 40 }, (_, k) => (k % 2 ? holder : other).withLock('a', () => k)))
    assert.deepEqual((await other.get('a')).holders, [])
  })

  itAlways('expires a lock, and grants it to the next waiter', async ({ t, holder, other, lock }) => {
    const waiting = other.lock('a')
    await t.expire(lock)
    assert.ok(lock.signal.reason instanceof LockLostError)
    assert.equal((await waiting).token, lock.token + 3)
    assert.equal((await holder.lock('b')).state, 'held')
    await assert.rejects(t.expire(lock), /token 1 is not held/)
  })

  itAlways('keeps a frozen holder unaware of its loss until it is thawed', async ({ t, other, lock }) => {
    t.freeze(lock)
    const next = await t.advanceUntil(other.lock('a'))
    assert.deepEqual([lock.state, lock.signal.aborted, next.state], ['held', false, 'held'])
    await t.thaw(lock)
    assert.deepEqual([lock.signal.aborted, lock.state], [true, 'lost'])
  })

  itAlways('makes a client that is cut off unsure, and then lose its lock', async ({ t, holder, lock }) => {
    t.cutOff(holder)
    await t.advance('7s')
    assert.equal(lock.state, 'unsure')
    await t.reconnect(holder)
    assert.equal(lock.state, 'held')
    t.cutOff(holder)
    await t.advance('10s')
    assert.equal(lock.state, 'lost')
  })

  itAlways('keeps locks while leaders are killed and restarted', async ({ t, other, lock }) => {
    const first = await t.killLeader()
    assert.equal(await other.lock('a', { ifAvailable: true }), null)
    assert.equal((await other.get('a')).holders.length, 1)
    assert.notEqual(await t.killLeader(), first)
    await assert.rejects(t.killLeader(), /call restartNodes/)
    await t.restartNodes()
    assert.equal(await lock.release(), 'released')
  })

  itAlways('opens a new session without advance() while a node is down', async ({ t, holder, lock }) => {
    await t.killLeader()
    await t.expire(lock)
    assert.equal((await holder.lock('a')).token, 3)
  })

  itAlways('hands a lock to another client without advance()', async ({ t, other, lock }) => {
    const adopted = await other.adopt((await lock.export()).reveal())
    await t.expire(adopted)
    assert.equal(adopted.state, 'lost')
  })

  it('lets no time pass while the test waits for something real', async () => {
    await using t = await testCluster()
    const keeper = await t.connect({ ttlMs: 100 })
    const lock = await keeper.lock('a')
    t.cutOff(keeper)
    await sleep(200)
    assert.equal(lock.state, 'held')
  })

  it('advances its wall clock from the given time', async () => {
    await using t = await testCluster({ now: new Date('2030-05-01T12:00:00Z'), nodes: 5 })
    await t.advance('10s')
    assert.ok(Math.abs(t.now.getTime() - Date.parse('2030-05-01T12:00:10Z')) <= 1)
  })

  it('advances until a promise settles, but not for ever', async () => {
    const { t, other } = await withHolder()
    await assert.rejects(t.advanceUntil(other.lock('a', { waitMs: 3_000 })), LockTimeoutError)
    await assert.rejects(t.advanceUntil(other.lock('a'), '20s'), /waited 20s of virtual time/)
  })

  it('lets the session of a frozen client expire, whatever its maxStallMs', async () => {
    const { t, other } = await withHolder()
    const keeper = await t.connect({ maxStallMs: 60_000 })
    t.freeze(await keeper.lock('b'))
    await t.advanceUntil(other.lock('b'), '11s')
  })

  it('repeats a run for the same seed, and varies it with the seed', async () => {
    const run = async (seed: number): Promise<string> => {
      await using t = await testCluster({ seed })
      const keepers = await Promise.all(Array.from({ length: 6 }, () => t.connect()))
      const tokens = await Promise.all(keepers.map((keeper) => keeper.withLock('a', ({ token }) => token)))
      return JSON.stringify([tokens, await t.killLeader(), t.now])
    }
    assert.equal(await run(7), await run(7))
    assert.notEqual(await run(7), await run(8))
  })

  it('closes in the middle of any fault', async () => {
    const { t, holder, other } = await withHolder({ nodes: 1 })
    t.freeze(holder)
    t.cutOff(other)
    await t.killLeader()
    await t.close()
    await t.close()
    await assert.rejects(t.advance(1), /is closed/)
  })

  it('says what is wrong with an argument', async () => {
    for (const options of [{ seed: 0.5 }, { nodes: 2 }, { now: 'today' }, { sead: 1 }])
      await assert.rejects(testCluster(options as never), { name: 'TestClusterError', message: /; give / })
    await using t = await testCluster()
    const { holder } = await withHolder()
    for (const client of [holder, null]) assert.throws(() => t.freeze(client!), /unknown client/)
    await assert.rejects(t.advance('soon' as never), /the duration is soon/)
    await assert.rejects(t.advanceUntil((() => 1) as never), /takes a promise/)
  })

  it('loads no native add-on', () => {
    const { sharedObjects } = process.report.getReport() as { sharedObjects: string[] }
    assert.deepEqual(
      sharedObjects.filter((file) => file.endsWith('.node')),
      [],
    )
  })
})
