import assert from 'node:assert/strict'
import { before, describe, it } from 'node:test'
import type { Keeper } from '../../../src/client/index.js'
import { countsOf, Served, until, waiting } from './served.js'

describe('a semaphore', () => {
  const served = new Served()
  let ann: Keeper
  let bob: Keeper
  before(async () => {
    ann = await served.connect()
    bob = await served.connect()
  })

  it('grants as many permits as it has, each with its own number, and the next when one is released', async () => {
    const licences = {
      ann: ann.semaphore('licences', { capacity: 3 }),
      bob: bob.semaphore('licences', { capacity: 3 }),
    }
    const two = await licences.ann.acquire({ permits: 2 })
    const one = await licences.bob.acquire()
    assert.deepEqual([two.permitNumbers, one.permitNumbers], [[0, 1], [2]])
    assert.equal(await licences.bob.acquire({ ifAvailable: true }), null)
    const next = licences.bob.acquire({ permits: 2 })
    await waiting(ann, 'licences', 1)
    assert.equal(await two.release(), 'released')
    const granted = await next
    assert.deepEqual(granted.permitNumbers, [0, 1])
    assert.ok(granted.token > one.token)
    await Promise.all([granted.release(), one.release()])
  })

  it('does not let a claim on few permits pass an earlier one on many', async () => {
    const gate = ann.semaphore('gate', { capacity: 2 })
    await using held = await gate.acquire()
    const many = gate.acquire({ permits: 2 })
    await waiting(bob, 'gate', 1)
    assert.equal(await bob.semaphore('gate', { capacity: 2 }).acquire({ ifAvailable: true }), null)
    await held.release()
    await (await many).release()
  })

  it('refuses another capacity, and another use of the name', async () => {
    await using _held = await ann.semaphore('pool', { capacity: 2 }).acquire()
    const conflict = { name: 'RefusedError', code: 'CONFLICT', message: /a semaphore of 2/ }
    await assert.rejects(bob.semaphore('pool', { capacity: 3 }).acquire(), conflict)
    await assert.rejects(bob.lock('pool'), conflict)
  })

  it('loses permits like locks, and gives their numbers to the next', async () => {
    const permits = await ann.semaphore('taken', { capacity: 1 }).acquire()
    const next = bob.semaphore('taken', { capacity: 1 }).acquire()
    await waiting(ann, 'taken', 1)
    await bob.forceRelease('taken', { token: permits.token })
    await until(() => permits.state === 'lost')
    const granted = await next
    assert.deepEqual(granted.permitNumbers, [0])
    await granted.release()
  })

  it('leaves no claim behind when waiting is cancelled', async () => {
    const full = ann.semaphore('full', { capacity: 1 })
    await using _held = await full.acquire()
    await assert.rejects(full.acquire({ waitMs: 20 }), { name: 'LockTimeoutError', code: 'TIMEOUT' })
    const leave = new AbortController()
    const asked = full.acquire({ signal: leave.signal })
    await waiting(bob, 'full', 1)
    leave.abort()
    await assert.rejects(asked, { name: 'AbortError' })
    await until(async () => String(await countsOf(bob, 'full')) === '1,0,0')
  })

  it('refuses invalid options', async () => {
    const invalid = { name: 'RefusedError', code: 'INVALID' }
    for (const capacity of [0, -1, 1.5, Number.NaN, 1e9])
      await assert.rejects(ann.semaphore('x', { capacity }).acquire(), invalid)
    for (const permits of [0, 3, -1, 0.5])
      await assert.rejects(ann.semaphore('x', { capacity: 2 }).acquire({ permits }), invalid)
    await assert.rejects(ann.semaphore('', { capacity: 2 }).acquire(), invalid)
    assert.deepEqual(await countsOf(bob, 'x'), [0, 0, 0])
  })
})
