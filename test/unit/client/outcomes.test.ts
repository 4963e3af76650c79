/** The contract of all wrappers: an error says what became of the work, and work that is done is not repeated. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { describe, it } from 'node:test'
import { bullmqProcessor, consumeOnce, fencedFetch } from '../../../src/client/guards/index.js'
import { cronTask, LockLostError, outcomeOf } from '../../../src/client/index.js'
import { runAsJob } from '../../../src/client/nestjs/lent-lock.js'
import { borrowOrLock } from '../../../src/client/nestjs/locked-call.js'
import { withOutcome } from '../../../src/client/outcome.js'
import { testCluster } from '../../../src/testing/index.js'

const HOUR = { ttl: '1h' } as const
const errorOf = (promise) =>
  promise.then(
    (value) => assert.fail(`resolved with ${value}`),
    (error) => error,
  )
const never = () => assert.fail('must not run')

async function start() {
  const t = await testCluster({ nodes: 1 })
  return { t, ann: await t.connect(), bob: await t.connect(), [Symbol.asyncDispose]: () => t.close() }
}

const consume = (keeper, work, options = {}) =>
  consumeOnce(keeper, { key: () => 'pay', onError() {}, ...HOUR, ...options }, (_, claim) => work(claim))({})

/** The wrappers of queues resolve when the work is done, so that the message is acknowledged. */
const WRAPPERS = {
  withLock: { run: (keeper, work) => keeper.withLock('pay', work) },
  'mutex.run': { run: (keeper, work) => keeper.mutex('').run('pay', work) },
  'mutex.tryRun': { run: (keeper, work) => keeper.mutex('').tryRun('pay', work) },
  cronTask: { run: (keeper, work) => cronTask(keeper, 'pay', { atLeast: '1ms' }, work)() },
  once: { run: (keeper, work) => keeper.once('pay', work, HOUR) },
  consumeOnce: { run: consume, resolvesIfDone: true },
  bullmqProcessor: {
    run: (keeper, work) =>
      bullmqProcessor(keeper, { name: () => 'pay' }, (_, lock) => work(lock))({ moveToDelayed() {} }),
    resolvesIfDone: true,
  },
}

for (const [name, { run, resolvesIfDone }] of Object.entries(WRAPPERS))
  describe(`the outcome of ${name}`, () => {
    it('is done, with the result, if the lock is lost and the work returns', async () => {
      await using world = await start()
      const { t, ann } = world
      const { promise, resolve } = withResolvers()
      const finished = withResolvers()
      const running = run(ann, (lock) => {
        resolve(lock)
        return finished.promise
      }).catch((error) => error)
      await t.expire(await promise)
      finished.resolve('paid')
      const ending = await t.advanceUntil(running)
      if (resolvesIfDone) return assert.equal(ending, 'paid')
      assert.ok(ending instanceof LockLostError)
      assert.deepEqual([ending.code, ending.outcome, ending.result], ['LOCK_LOST', 'done', 'paid'])
      assert.match(ending.message, /do not repeat/)
    })

    it('is notDone if the work could not start', async () => {
      await using world = await start()
      await world.ann.close()
      assert.equal((await errorOf(run(world.ann, never))).outcome, 'notDone')
    })

    it('is unknown if the work throws', async () => {
      await using world = await start()
      const thrown = new Error('declined')
      assert.equal(await errorOf(run(world.ann, () => Promise.reject(thrown))), thrown)
      assert.equal(outcomeOf(thrown), 'unknown')
    })

    it('is unknown if the work throws, even if its last step did nothing', async () => {
      await using world = await start()
      const { ann, bob } = world
      await bob.lock('taken')
      const error = await errorOf(run(ann, () => ann.withLock('taken', { waitMs: 0 }, never)))
      assert.deepEqual(
        [error.name, error.outcome, error.innerOutcome],
        ['LockTimeoutError', 'unknown', 'notDone'],
      )
    })
  })

function withResolvers() {
  const parts = {}
  parts.promise = new Promise((resolve) => Object.assign(parts, { resolve }))
  return parts
}

const circular = {}
circular.self = circular
const UNSTORABLE = {
  'a bigint': 7n,
  circular,
  'too large': 'x'.repeat(20_000),
  'a failing toJSON': { toJSON: never },
}

for (const name of ['once', 'consumeOnce']) {
  const { resolvesIfDone } = WRAPPERS[name]
  const run = (keeper, work, options) =>
    resolvesIfDone ? consume(keeper, work, options) : keeper.once('pay', work, { ...HOUR, ...options })
  const assertDone = async (promise) =>
    resolvesIfDone
      ? assert.equal(await promise, undefined)
      : assert.equal(outcomeOf(await errorOf(promise)), 'done')

  /** Ann's work is in progress, and Bob waits for it. */
  async function startBoth({ t, ann, bob }, options) {
    const finished = withResolvers()
    const first = run(ann, () => finished.promise, options).catch((error) => error)
    await t.advance(100)
    const second = run(bob, () => 'paid again', options).catch((error) => error)
    await t.advance(100)
    return { first, second, finish: () => finished.resolve('paid') }
  }

  describe(`${name} does not repeat work`, () => {
    for (const [what, result] of Object.entries(UNSTORABLE))
      it(`whose result is ${what}`, async () => {
        await using world = await start()
        await assertDone(run(world.ann, () => result))
        await assertDone(run(world.bob, never))
      })

    it('whose result exceeds the quota, and starts none without room', async () => {
      await using world = await start()
      const { ann, bob } = world
      await ann.setResultQuota(63)
      await assert.rejects(run(ann, never), { code: 'LIMIT', outcome: 'notDone' })
      await ann.setResultQuota(64)
      assert.equal(await run(ann, () => 'x'.repeat(100)), 'x'.repeat(100))
      await assertDone(run(bob, never))
    })

    it('that ends during an outage, however long', async () => {
      await using world = await start()
      const { t, bob } = world
      const { first, finish } = await startBoth(world)
      await t.killLeader()
      finish()
      await t.advance('5m')
      const ending = await first
      assert.equal(resolvesIfDone ? ending : ending.result, 'paid')
      await t.restartNodes()
      assert.equal(await t.advanceUntil(run(bob, never)), 'paid')
    })

    it('whose host is cut off beyond its TTL', async () => {
      await using world = await start()
      const { t, ann } = world
      const { first, second, finish } = await startBoth(world)
      t.cutOff(ann)
      finish()
      await t.advance('12s')
      await t.reconnect(ann)
      assert.deepEqual(await t.advanceUntil(Promise.all([first, second])), ['paid', 'paid'])
    })

    it('whose host is frozen, if it is strict, and takes its result later', async () => {
      await using world = await start()
      const { t, ann, bob } = world
      const options = { strict: true }
      const { first, second, finish } = await startBoth(world, options)
      t.freeze(ann)
      const { name, outcome } = await t.advanceUntil(second)
      assert.deepEqual([name, outcome], ['NoResultError', 'unknown'])
      await t.thaw(ann)
      finish()
      await t.advanceUntil(first)
      assert.equal(await run(bob, never, options), 'paid')
    })

    it('whose host ends after it has closed its keeper, if it is strict', async () => {
      await using world = await start()
      const { second } = await startBoth(world, { strict: true })
      await world.ann.close()
      world.t.freeze(world.ann)
      assert.equal((await world.t.advanceUntil(second)).outcome, 'unknown')
    })

    it('that times out within a transaction that a guard rolls back, if it is strict', async () => {
      await using world = await start()
      const timeout = withOutcome(new DOMException('the provider has not replied', 'TimeoutError'), 'notDone')
      await assert.rejects(
        run(world.ann, () => Promise.reject(timeout), { strict: true }),
        { outcome: 'unknown' },
      )
      await assert.rejects(run(world.bob, never), { name: 'NoResultError', outcome: 'unknown' })
    })

    it('that fails after a step that may have taken effect, but repeats work that just fails', async () => {
      await using world = await start()
      const { ann, bob } = world
      const options = { strict: false }
      await assert.rejects(
        run(ann, () => Promise.reject(new Error('declined')), options),
        /declined/,
      )
      const unconfirmed = withOutcome(new Error('connection lost'), 'unknown')
      await assert.rejects(
        run(bob, () => Promise.reject(unconfirmed), options),
        /connection lost/,
      )
      await assert.rejects(run(ann, never), { name: 'NoResultError', outcome: 'unknown' })
    })
  })
}

describe('bullmqProcessor', () => {
  it('gives BullMQ no reason to repeat a job that may have taken effect', async () => {
    await using world = await start()
    const { run } = WRAPPERS.bullmqProcessor
    assert.equal(await run(world.ann, () => ({ id: 7n })), undefined)
    const cause = withOutcome(new Error('connection lost'), 'unknown')
    await assert.rejects(
      run(world.ann, () => Promise.reject(cause)),
      { name: 'UnrecoverableError', cause },
    )
  })
})

describe('a step that may have taken effect', () => {
  const unconfirmed = () => withOutcome(new Error('connection lost'), 'unknown')
  const WRAPPED = {
    'the cause of the error': () => new Error('payment failed', { cause: unconfirmed() }),
    'one of several errors': () => new AggregateError([new Error('declined'), unconfirmed()]),
    'the cause of an error that says notDone': () =>
      withOutcome(new Error('payment failed', { cause: unconfirmed() }), 'notDone'),
  }
  for (const [how, wrapped] of Object.entries(WRAPPED))
    it(`is not repeated if it is ${how}`, async () => {
      await using world = await start()
      const fail = () => Promise.reject(wrapped())
      assert.notEqual((await errorOf(world.ann.once('pay', fail, HOUR))).innerOutcome, 'notDone')
      await assert.rejects(world.bob.once('pay', never, HOUR), { code: 'NO_RESULT', outcome: 'unknown' })
      const job = bullmqProcessor(world.ann, { name: () => 'job' }, fail)
      await assert.rejects(job({}), { name: 'UnrecoverableError' })
    })

  it('is not assumed of an error that is its own cause', async () => {
    await using world = await start()
    const error = new Error('declined')
    error.cause = new AggregateError([error, error])
    await errorOf(world.ann.once('pay', () => Promise.reject(error), { ...HOUR, strict: false }))
    assert.equal(await world.bob.once('pay', () => 'paid', HOUR), 'paid')
  })

  it('is not hidden by a @Lock method that shares the lock of its job', async () => {
    await using world = await start()
    const { ann, bob } = world
    await bob.lock('taken')
    const method = () => ann.withLock('taken', { waitMs: 0 }, never)
    const error = await errorOf(
      runAsJob(ann, await ann.lock('job'), () =>
        borrowOrLock({ keeper: ann, names: ['job'], options: {}, work: method }),
      ),
    )
    assert.deepEqual([error.outcome, error.innerOutcome], ['unknown', 'notDone'])
  })
})

describe('the outcome of fencedFetch', () => {
  async function serve(onRequest) {
    const server = createServer(onRequest).listen(0, '127.0.0.1')
    await once(server, 'listening')
    const close = () => new Promise((resolve) => server.close(resolve).closeAllConnections())
    return { url: `http://127.0.0.1:${server.address().port}`, [Symbol.asyncDispose]: close }
  }
  const pay = (keeper, url, method = 'POST') =>
    errorOf(keeper.once('pay', (claim) => fencedFetch(claim, url, { method }), { ...HOUR, strict: false }))

  it('is unknown if the signal of a lost lock aborts a request that has arrived', async () => {
    await using world = await start()
    const lock = await world.ann.lock('pay')
    await using service = await serve(() => world.bob.forceRelease('pay'))
    const error = await errorOf(fencedFetch(lock, service.url, { method: 'POST', signal: lock.signal }))
    assert.ok(error instanceof LockLostError)
    assert.equal(error.outcome, 'unknown')
  })

  it('keeps once() from repeating a write whose reply was lost', async () => {
    await using world = await start()
    await using service = await serve((request) => request.socket.destroy())
    await pay(world.ann, service.url)
    await assert.rejects(world.bob.once('pay', never, HOUR), { code: 'NO_RESULT', outcome: 'unknown' })
  })

  it('lets once() repeat a read, and a write that could not connect', async () => {
    await using world = await start()
    const service = await serve((request) => request.socket.destroy())
    await pay(world.ann, service.url, 'GET')
    await service[Symbol.asyncDispose]()
    assert.equal((await pay(world.ann, service.url)).cause.code, 'ECONNREFUSED')
    assert.equal(await world.bob.once('pay', () => 'paid', HOUR), 'paid')
  })
})
