import assert from 'node:assert/strict'
import { before, describe, it } from 'node:test'
import type { Keeper } from '../../../src/client/index.js'
import { RefusalError, toRefusal } from '../../../src/protocol/refusal.js'
import { World } from './peer.js'
import { countsOf, Served, until, waiting } from './served.js'

const MINUTE = { ttl: '1m' } as const
const DONE = { token: 0, permitNumbers: [], storedResult: { token: 1, data: '1' } }
const REPEATABLE = { ...MINUTE, strict: false }

describe('once()', () => {
  const served = new Served()
  let ann: Keeper
  let bob: Keeper
  before(async () => {
    ann = await served.connect()
    bob = await served.connect()
  })

  it('runs the work for the first caller, and gives its result to the others', async () => {
    let runs = 0
    let finish = (): void => undefined
    const work = async (): Promise<object> => {
      runs++
      await new Promise<void>((resolve) => {
        finish = resolve
      })
      return { paid: 12, text: 'a \ufffd b\n' }
    }
    const first = ann.once('pay/1', work, MINUTE)
    await until(() => runs === 1)
    const second = bob.once('pay/1', work, MINUTE)
    await waiting(ann, 'pay/1', 1)
    finish()
    const paid = { paid: 12, text: 'a \ufffd b\n' }
    assert.deepEqual(await first, paid)
    assert.deepEqual(await second, paid)
    assert.deepEqual(await ann.once('pay/1', work, MINUTE), paid)
    assert.equal(runs, 1)
    assert.deepEqual(await countsOf(ann, 'pay/1'), [0, 0, 0])
  })

  it('gives the first caller the same JSON value as later ones, and says so in the type', async () => {
    const work = () => ({ at: new Date(0), list: [1, undefined], method: () => 1 })
    for (const keeper of [ann, bob]) {
      const result: { at: string; list: (number | null)[] } = await keeper.once('json', work, MINUTE)
      assert.deepEqual(result, { at: '1970-01-01T00:00:00.000Z', list: [1, null] })
    }
  })

  it('stores the result of work that has closed its keeper', async () => {
    const keeper = await served.connect()
    assert.equal(await keeper.once('closed', () => keeper.close().then(() => 'paid'), MINUTE), 'paid')
    assert.equal(await ann.once('closed', assert.fail, MINUTE), 'paid')
  })

  it('takes a result of a recursive type', async () => {
    type Tree = string | Tree[] | { [key: string]: Tree }
    const tree: Tree = await ann.once('tree', (): Tree => [{ a: 'b' }], MINUTE)
    assert.deepEqual(tree, [{ a: 'b' }])
  })

  it('stores undefined and null as results', async () => {
    assert.equal(await ann.once('void', () => undefined, MINUTE), undefined)
    assert.equal(await bob.once('void', () => assert.fail('done before'), MINUTE), undefined)
    assert.equal(await ann.once('nil', () => null, MINUTE), null)
    assert.equal(await bob.once('nil', () => assert.fail('done before'), MINUTE), null)
  })

  it('runs the work again when the result’s TTL has passed', async () => {
    let runs = 0
    const work = (): number => ++runs
    assert.equal(await ann.once('short', work, { ttl: '50ms' }), 1)
    await until(async () => (await ann.get('short')).storedResult === undefined)
    assert.equal(await ann.once('short', work, { ttl: '50ms' }), 2)
  })

  it('lets the next in the queue run work that may repeat if it fails', async () => {
    let fail = (): void => undefined
    const first = ann.once(
      'fails',
      () =>
        new Promise((_, reject) => {
          fail = () => reject(new Error('card declined'))
        }),
      REPEATABLE,
    )
    await until(async () => (await bob.get('fails')).holderCount === 1)
    const second = bob.once('fails', (claim) => claim.token, MINUTE)
    await waiting(ann, 'fails', 1)
    fail()
    await assert.rejects(first, /card declined/)
    assert.ok((await second) > 0)
  })

  it('lets the next in the queue run work that may repeat if its session is lost, with a greater token', async () => {
    const lost = await served.connect({ ttlMs: 1_000 })
    let finish = (_made: string): void => undefined
    let lostToken = 0
    const first = lost.once(
      'crash',
      ({ token }) => {
        lostToken = token
        return new Promise<string>((resolve) => {
          finish = resolve
        })
      },
      REPEATABLE,
    )
    await until(() => lostToken > 0)
    const second = bob.once('crash', ({ token }) => `by ${token}`, MINUTE)
    await waiting(ann, 'crash', 1)
    await ann.forceRelease('crash')
    const made = await second
    assert.ok(Number(made.slice(3)) > lostToken)
    finish('too late')
    await assert.rejects(first, { name: 'LockLostError', token: lostToken })
    assert.equal(await ann.once('crash', () => 'again', MINUTE), made)
  })

  it('refuses another fingerprint for the same key, before and after the work is done', async () => {
    let finish = (): void => undefined
    const conflict = { name: 'RefusedError', code: 'CONFLICT' }
    const other = () => bob.once('print', () => 'other', { ...MINUTE, fingerprint: 'b' })
    const doing = ann.once(
      'print',
      () =>
        new Promise<void>((resolve) => {
          finish = resolve
        }),
      { ...MINUTE, fingerprint: 'a' },
    )
    await until(async () => (await bob.get('print')).holderCount === 1)
    await assert.rejects(other(), conflict)
    finish()
    await doing
    await assert.rejects(other(), conflict)
    await assert.rejects(bob.lock('print'), conflict)
  })

  it('says that the work is done if its result is too large or not JSON, and does not run it again', async () => {
    const limit = { name: 'RefusedError', code: 'LIMIT' }
    const cases = { large: ['x'.repeat(20_000), limit], big: [1n, { name: 'TypeError' }] } as const
    for (const [key, [result, error]] of Object.entries(cases)) {
      await assert.rejects(
        ann.once(key, () => result, MINUTE),
        { ...error, outcome: 'done', result },
      )
      assert.deepEqual(await countsOf(bob, key), [0, 0, 0])
      const again = bob.once(key, () => assert.fail('done before'), MINUTE)
      await assert.rejects(again, { name: 'NoResultError', code: 'NO_RESULT', outcome: 'done' })
    }
  })

  it('stops waiting at the limit, or with the signal', async () => {
    await using _held = await ann.lock('elsewhere')
    let finish = (): void => undefined
    const doing = ann.once(
      'slow',
      () =>
        new Promise<void>((resolve) => {
          finish = resolve
        }),
      MINUTE,
    )
    await until(async () => (await bob.get('slow')).holderCount === 1)
    const never = (): never => assert.fail('must not run')
    await assert.rejects(bob.once('slow', never, { ...MINUTE, waitMs: 20 }), { code: 'TIMEOUT' })
    const leave = new AbortController()
    const left = bob.once('slow', never, { ...MINUTE, signal: leave.signal })
    await waiting(ann, 'slow', 1)
    leave.abort()
    await assert.rejects(left, { name: 'AbortError' })
    await waiting(ann, 'slow', 0)
    finish()
    await doing
  })

  it('refuses invalid options', async () => {
    const never = (): never => assert.fail('must not run')
    const invalid = { name: 'RefusedError', code: 'INVALID' }
    await assert.rejects(ann.once('x', never, { ttl: 0 }), invalid)
    await assert.rejects(ann.once('x', never, { ttl: Number.NaN }), invalid)
    await assert.rejects(ann.once('x', never, { ttl: '32d' }), invalid)
    await assert.rejects(ann.once('', never, MINUTE), invalid)
    await assert.rejects(ann.once('x', never, { ...MINUTE, fingerprint: 7 as unknown as string }), invalid)
  })
})

describe('once() when replies get lost', () => {
  it('acquires again if the result’s TTL has passed before the reply arrived', async () => {
    const world = new World()
    const keeper = await world.connect()
    const doing = keeper.once('key', () => 'done', MINUTE)
    await world.clock.turn()
    const first = world.link.last('acquire')
    world.link.refuse(first, 'STALE_REQUEST')
    await world.clock.turn()
    const second = world.link.last('acquire')
    assert.notDeepEqual([second.slot, second.seq], [first.slot, first.seq])
    world.link.grant(second, 7)
    await world.clock.turn()
    world.link.answer(world.link.last('finish'), { $case: 'finish', value: { recorded: true } })
    assert.equal(await doing, 'done')
  })

  it('withdraws a request whose session is lost before the reply, and names that session', async () => {
    const world = new World()
    const keeper = await world.connect()
    const { id } = keeper.session
    const doing = assert.rejects(keeper.once('key', assert.fail, MINUTE), { outcome: 'notDone' })
    await world.clock.turn()
    const asked = world.link.last('acquire')
    world.link.refuse(asked, 'SESSION_EXPIRED')
    await doing
    await world.clock.turn()
    world.link.say({
      welcome: {
        clusterId: 'c',
        nodeId: 1,
        session: { ...world.link.hello.session, id: id + 1 },
        ttlMs: 10_000,
      },
    })
    await world.clock.turn()
    const { run, notDone, afterSession } = world.link.last('finish').operation.value
    assert.deepEqual([run, notDone, afterSession], [asked.operation.value.run, true, id])
  })
})

it('once() does nothing if the nodes do not support its request', async () => {
  const world = new World()
  const doing = (await world.connect()).once('key', assert.fail, MINUTE)
  await world.clock.turn()
  world.link.refuse(world.link.last('acquire'), 'UNSUPPORTED')
  await assert.rejects(doing, { code: 'UNSUPPORTED', outcome: 'notDone' })
  assert.equal(world.link.count('finish'), 0)
})

it('calls of once() that wait for room do not move the keeper, and few of them are repeated', async () => {
  const world = new World()
  const keeper = await world.connect()
  const { link } = world
  for (let k = 0; k < 500; k++) keeper.once(`key/${k}`, assert.fail, MINUTE).catch(String)
  const noRoom = { $case: 'refusal', value: toRefusal(RefusalError.noRoom('low memory')) } as const
  let refused = 0
  const pass = async (ms: number) => {
    await world.clock.pass(ms)
    const asked = link.requests.filter(({ operation }) => operation.$case === 'acquire').slice(refused)
    refused += asked.length
    return asked
  }
  for (const request of await pass(0)) link.answer(request, noRoom)
  for (let round = 0; round < 4; round++) for (const request of await pass(100)) link.answer(request, noRoom)
  assert.equal(world.link, link)
  assert.ok(refused > 500 && refused < 1_000, `${refused}`)
  const probes = await pass(500)
  for (const request of probes) link.answer(request, { $case: 'acquire', value: DONE })
  assert.equal(probes.length + (await pass(500)).length, 500)
})
