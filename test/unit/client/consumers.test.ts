import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { consumeOnce } from '../../../src/client/guards/index.js'
import { NotDoneError } from '../../../src/client/index.js'
import { testCluster } from '../../../src/testing/index.js'

const OPTIONS = { key: ({ id }) => `invoices/${id}`, ttl: '1h' } as const
const job = (id, data = {}, name = 'send') => ({ id, name, data, moveToDelayed() {} })
const errorOf = (promise) =>
  promise.then(
    (value) => assert.fail(`resolved with ${value}`),
    (error) => error,
  )

describe('consumeOnce', () => {
  it('refuses a message whose id is missing', async () => {
    await using t = await testCluster({ nodes: 1 })
    const handle = consumeOnce(await t.connect(), OPTIONS, assert.fail)
    for (const id of [undefined, null, '', Number.NaN, {}])
      await assert.rejects(handle({ id }), {
        code: 'INVALID',
        outcome: 'notDone',
        message: /id were missing/,
      })
  })

  it('gives a duplicate job the stored result, and fails another job under its key for good', async () => {
    await using t = await testCluster({ nodes: 1 })
    let runs = 0
    const handle = consumeOnce(await t.connect(), OPTIONS, () => ++runs)
    assert.deepEqual([await handle(job(1, { a: 1, b: 2 })), await handle(job(1, { b: 2, a: 1 }))], [1, 1])
    for (const other of [job(1, { a: 2, b: 2 }), job(1, { a: 1, b: 2 }, 'cancel')])
      await assert.rejects(handle(other), {
        name: 'UnrecoverableError',
        outcome: 'notDone',
        message: /another job, or to an earlier attempt that has called updateData/,
      })
    assert.equal(runs, 1)
  })

  it('compares any message by its fingerprint, and serves it from a record that has none', async () => {
    await using t = await testCluster({ nodes: 1 })
    const keeper = await t.connect()
    await keeper.once('invoices/1', () => 'earlier', { ttl: '1h' })
    const handle = consumeOnce(keeper, { ...OPTIONS, fingerprint: ({ text }) => text }, ({ text }) => text)
    assert.deepEqual(
      [await handle({ id: 1, text: 'a' }), await handle({ id: 2, text: 'a' })],
      ['earlier', 'a'],
    )
    await assert.rejects(handle({ id: 2, text: 'b' }), { code: 'CONFLICT' })
  })

  it('fails a job for good if its key is unknown, and lets BullMQ repeat one that has done nothing', async () => {
    await using t = await testCluster({ nodes: 1 })
    const failures = [new NotDoneError('declined'), new Error('timed out')]
    const handle = consumeOnce(await t.connect(), OPTIONS, () => Promise.reject(failures.shift()))
    assert.equal((await errorOf(handle(job(1)))).name, 'NotDoneError')
    await assert.rejects(handle(job(1)), {
      name: 'UnrecoverableError',
      outcome: 'unknown',
      message: /timed out/,
    })
    await assert.rejects(handle(job(1)), {
      name: 'UnrecoverableError',
      message: /settle.*NotDoneError.*strict: false/,
    })
  })

  it('takes the errors with which BullMQ postpones a job as not done', async () => {
    await using t = await testCluster({ nodes: 1 })
    const errors = ['DelayedError', 'WaitingChildrenError'].map((name) =>
      Object.assign(new Error('later'), { name }),
    )
    errors.push(new Error('bullmq:rateLimitExceeded'))
    let next: unknown
    const handle = consumeOnce(await t.connect(), OPTIONS, () => (next ? Promise.reject(next) : 'paid'))
    for (next of errors) assert.equal(await errorOf(handle(job(1), 'worker')), next)
    next = undefined
    assert.equal(await handle(job(1), 'worker'), 'paid')
  })
})

describe('an error of a strict job that only resembles one of BullMQ', () => {
  for (const [name, message, runs] of [
    ['RateLimitError', 'the mail service has answered 429', 1],
    ['RateLimitError', 'bullmq:rateLimitExceeded', 2],
    ['Error', 'bullmq:rateLimitExceeded', 2],
    ['DelayedError', '', 2],
  ] as const)
    it(`${runs === 1 ? 'leaves the key unknown' : 'frees the key'} if it is ${name}: ${message}`, async (context) => {
      await using t = await testCluster({ nodes: 1 })
      const handler = context.mock.fn(() => Promise.reject(Object.assign(new Error(message), { name })))
      const process = consumeOnce(await t.connect(), { key: () => 'job', ttl: '1h' }, handler)
      for (let k = 0; k < 2; k++) await assert.rejects(process({ moveToDelayed: assert.fail }, 'worker'))
      assert.equal(handler.mock.callCount(), runs)
    })
})
