import assert from 'node:assert/strict'
import { before, describe, it } from 'node:test'
import { DeadlockError, type Keeper, LockTimeoutError, RefusedError } from '../../../src/client/index.js'
import { countsOf, Served, until, waiting } from './served.js'

describe('locks', () => {
  const served = new Served()
  let ann: Keeper
  let bob: Keeper
  before(async () => {
    ann = await served.connect()
    bob = await served.connect()
  })

  it('are shared by readers, and later readers wait behind a waiting writer', async () => {
    const first = await ann.lock('book', { mode: 'shared' })
    const second = await bob.lock('book', { mode: 'shared' })
    const writer = ann.lock('book')
    await waiting(bob, 'book', 1)
    assert.equal(await bob.lock('book', { mode: 'shared', ifAvailable: true }), null)
    await Promise.all([first.release(), second.release()])
    await using held = await writer
    assert.ok(held.token > second.token)
  })

  it('let waiting readers in when a writer downgrades, which keeps its token', async () => {
    await using writer = await ann.lock('page')
    const reading = bob.lock('page', { mode: 'shared' })
    await waiting(ann, 'page', 1)
    const { token } = writer
    await writer.downgrade()
    await using reader = await reading
    assert.ok(reader.token > token)
    assert.deepEqual([writer.token, writer.state], [token, 'held'])
    await assert.rejects(writer.downgrade(), { name: 'RefusedError', code: 'INVALID' })
  })

  it('are upgraded when the other readers have left, and the old handle is released', async () => {
    const mine = await ann.lock('leaf', { mode: 'shared' })
    const theirs = await bob.lock('leaf', { mode: 'shared' })
    const upgrading = mine.upgrade()
    await waiting(bob, 'leaf', 1)
    assert.equal(mine.state, 'held')
    await theirs.release()
    await using writer = await upgrading
    assert.deepEqual([mine.state, writer.state], ['released', 'held'])
    assert.ok(writer.token > theirs.token)
    assert.equal(await mine.release(), 'released')
    assert.deepEqual(await countsOf(bob, 'leaf'), [1, 0, 0])
  })

  it('end with the keeper if a listener of the old handle closes it during an upgrade', async () => {
    const keeper = await served.connect()
    const mine = await keeper.lock('twig', { mode: 'shared' })
    mine.onStateChange(() => void keeper.close())
    const writer = await mine.upgrade()
    assert.deepEqual([writer.state, writer.signal.aborted], ['released', true])
    assert.deepEqual(await countsOf(bob, 'twig'), [1, 0, 0])
    await writer.release()
    await keeper.close()
    assert.deepEqual(await countsOf(bob, 'twig'), [0, 0, 0])
  })

  it('refuse the second of two readers that upgrade, which keeps its shared lock', async () => {
    await using mine = await ann.lock('knot', { mode: 'shared' })
    const theirs = await bob.lock('knot', { mode: 'shared' })
    const upgrading = mine.upgrade()
    await waiting(bob, 'knot', 1)
    await assert.rejects(theirs.upgrade(), DeadlockError)
    assert.equal(theirs.state, 'held')
    await theirs.release()
    await (await upgrading).release()
  })

  it('stay shared if an upgrade times out', async () => {
    await using mine = await ann.lock('late', { mode: 'shared' })
    await using _theirs = await bob.lock('late', { mode: 'shared' })
    await assert.rejects(mine.upgrade({ waitMs: 20 }), LockTimeoutError)
    assert.equal(mine.state, 'held')
    assert.deepEqual(await countsOf(bob, 'late'), [2, 0, 0])
  })

  it('are released if an upgrade is cancelled: it may have been granted meanwhile', async () => {
    const mine = await ann.lock('dropped', { mode: 'shared' })
    const theirs = await bob.lock('dropped', { mode: 'shared' })
    const giveUp = new AbortController()
    const upgrading = mine.upgrade({ signal: giveUp.signal })
    await waiting(bob, 'dropped', 1)
    giveUp.abort(new Error('enough'))
    assert.equal(mine.state, 'released')
    await assert.rejects(upgrading, /enough/)
    await until(async () => String(await countsOf(bob, 'dropped')) === '1,0,0')
    await theirs.release()
  })

  it('are reentrant for their owner, with one token, and released as many times', async () => {
    const first = await ann.lock('again', { owner: 'task', reentrant: true })
    const second = await ann.lock('again', { owner: 'task', reentrant: true })
    assert.equal(second.token, first.token)
    await first.release()
    assert.deepEqual([first.state, second.state], ['released', 'held'])
    assert.deepEqual(await countsOf(bob, 'again'), [1, 0, 0])
    await second.release()
    assert.deepEqual(await countsOf(bob, 'again'), [0, 0, 0])
  })

  it('are lost with all handles of a reentrant owner', async () => {
    const first = await ann.lock('twice', { owner: 'task', reentrant: true })
    const second = await ann.lock('twice', { owner: 'task', reentrant: true })
    await bob.forceRelease('twice', { note: 'by hand' })
    await until(() => first.state === 'lost')
    assert.equal(second.state, 'lost')
  })

  it('refuse an owner that would wait for itself, with the circle in the error', async () => {
    await using one = await ann.lock('one', { owner: 'a' })
    await using two = await bob.lock('two', { owner: 'b' })
    const crossing = ann.lock('two', { owner: 'a' })
    await waiting(bob, 'two', 1)
    await assert.rejects(bob.lock('one', { owner: 'b' }), (error: unknown) => {
      assert.ok(error instanceof DeadlockError && error instanceof RefusedError)
      assert.match(
        error.message,
        /'one', held by 'a' of session \d+, which waits for 'two', held by the owner of this claim/,
      )
      return true
    })
    assert.equal((await bob.get('one')).waiterCount, 0)
    await two.release()
    await (await crossing).release()
    assert.equal(one.state, 'held')
  })

  it('are granted to a greater priority first', async () => {
    const held = await ann.lock('queue')
    const order: string[] = []
    const low = bob.withLock('queue', () => order.push('low'))
    await waiting(ann, 'queue', 1)
    const high = bob.withLock('queue', { priority: 9 }, () => order.push('high'))
    await waiting(ann, 'queue', 2)
    await held.release()
    await Promise.all([low, high])
    assert.deepEqual(order, ['high', 'low'])
  })

  it('can be stolen past the queue, and the holder is notified who did it', async () => {
    const held = await ann.lock('gem')
    const { signal } = held
    const waits = ann.lock('gem')
    await waiting(ann, 'gem', 1)
    await using stolen = await bob.lock('gem', { steal: true, label: 'the thief' })
    await until(() => signal.aborted)
    assert.equal(held.state, 'lost')
    assert.throws(() => held.assertHeld(), { name: 'LockLostError', note: /the thief/, token: held.token })
    assert.equal(await held.release(), 'lost')
    assert.equal(stolen.state, 'held')
    await stolen.release()
    await (await waits).release()
  })

  it('are granted to nobody during a cooldown', async () => {
    const lock = await ann.lock('rests')
    assert.equal(await lock.release({ cooldownMs: 60_000 }), 'released')
    assert.equal(await bob.lock('rests', { ifAvailable: true }), null)
    assert.ok((await bob.get('rests')).cooldownLeftMs > 50_000)
  })

  it('have a cooldown after a loss, and after a hold that was too short', async () => {
    const brief = await ann.lock('brief', { minHoldMs: 60_000 })
    await brief.release()
    assert.ok((await bob.get('brief')).cooldownLeftMs > 50_000)
    await ann.lock('delayed', { lockDelayMs: 60_000 })
    await bob.forceRelease('delayed')
    assert.ok((await bob.get('delayed')).cooldownLeftMs > 50_000)
  })

  it('stay held if the cluster refuses the cooldown', async () => {
    await using lock = await ann.lock('restless')
    await assert.rejects(lock.release({ cooldownMs: 400 * 86_400_000 }), {
      code: 'INVALID',
      message: /cooldown_ms/,
    })
    assert.equal(lock.state, 'held')
    lock.assertHeld()
    assert.deepEqual(await countsOf(bob, 'restless'), [1, 0, 0])
  })

  it('refuses invalid options', async () => {
    const invalid = { name: 'RefusedError', code: 'INVALID' }
    await assert.rejects(ann.lock('x', { mode: 'sharde' as 'shared' }), invalid)
    await assert.rejects(ann.lock('x', { priority: 256 }), invalid)
    for (const priority of [0.5, -1, Number.NaN]) await assert.rejects(ann.lock('x', { priority }), invalid)
    await assert.rejects(ann.lock('x', { minHoldMs: Number.NaN }), invalid)
    await assert.rejects(ann.lock('x', { reentrant: true }), invalid)
    await assert.rejects(ann.lock('x', { mode: 'shared', steal: true }), invalid)
    await assert.rejects(ann.lock('x', { lockDelayMs: -1 }), invalid)
    await assert.rejects(ann.lock('x', { data: 7 as unknown as string }), invalid)
    await assert.rejects(ann.lock('x', { data: 'x'.repeat(20_000) }), { code: 'LIMIT' })
    assert.deepEqual(await countsOf(bob, 'x'), [0, 0, 0])
  })

  it('leave no claim behind if a signal ends the wait, in any mode', async () => {
    await using _held = await ann.lock('left')
    for (const mode of ['shared', 'exclusive'] as const) {
      const leave = new AbortController()
      const asked = bob.lock('left', { mode, owner: 'task', signal: leave.signal })
      await waiting(ann, 'left', 1)
      leave.abort()
      await assert.rejects(asked, { name: 'AbortError' })
      await waiting(ann, 'left', 0)
    }
  })
})
