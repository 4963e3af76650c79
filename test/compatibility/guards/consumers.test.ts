import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { type Job, type Processor, Queue, Worker } from 'bullmq'
import { bullmqProcessor, consumeOnce } from '../../../src/client/guards/index.js'
import { NotDoneError, RefusedError } from '../../../src/client/index.js'
import { testCluster } from '../../../src/testing/index.js'
import { Served, until } from '../../unit/client/served.js'
import { DatabaseServer, NO_REDIS } from './database-server.js'

/** A queue with one worker, which handles one job at a time. */
async function startQueue(processor: Processor) {
  const redis = await DatabaseServer.redis()
  const connection = { url: redis.url }
  const queue = new Queue('payments', { connection })
  const worker = new Worker('payments', processor, { connection })
  return {
    add: (account: string) => queue.add('pay', { account }),
    async resultOf(job: Job): Promise<unknown> {
      await until(() => job.isCompleted(), 60_000)
      return (await queue.getJob(job.id!))!.returnvalue
    },
    async [Symbol.asyncDispose]() {
      await worker.close()
      await queue.close()
      await redis[Symbol.asyncDispose]()
    },
  }
}

describe('consumers', { timeout: 120_000 }, () => {
  const served = new Served()

  it('handles a message again after a failure without an effect, and gives duplicates the first result', async () => {
    let runs = 0
    const options = { key: (id: number) => `messages/${id}`, ttl: '1h' } as const
    const consume = consumeOnce(await served.connect(), options, () =>
      ++runs === 1 ? Promise.reject(new NotDoneError('declined')) : runs,
    )
    await assert.rejects(consume(1), /declined/)
    assert.deepEqual(await Promise.all([consume(1), consume(1)]), [2, 2])
    assert.equal(await consume(2), 3)
  })

  it('completes a duplicate BullMQ job with the result of the first', { skip: NO_REDIS }, async () => {
    const key = (job: Job) => `payouts/${job.data.account}`
    await using queue = await startQueue(
      consumeOnce(await served.connect(), { key, ttl: '1h' }, (job) => job.id),
    )
    const first = await queue.add('a')
    assert.equal(await queue.resultOf(await queue.add('a')), first.id)
  })

  for (const [name, wrap] of Object.entries({
    bullmqProcessor: (keeper, work) => bullmqProcessor(keeper, { name: ({ id }) => id }, work),
    consumeOnce: (keeper, work) =>
      consumeOnce(keeper, { key: ({ id }) => id, ttl: '1h', strict: false }, work),
  }))
    it(`${name} delays a job that cannot start without the cluster, and no other`, async (t) => {
      await using cluster = await testCluster({ nodes: 1 })
      const keeper = await cluster.connect()
      const moveToDelayed = t.mock.fn(async () => undefined)
      const processor = wrap(keeper, () => Promise.reject(new RefusedError('NO_LEADER', 'in the work')))
      const run = (id: string) => processor({ id, moveToDelayed }, 'worker')
      await assert.rejects(run('a'), /^RefusedError: in the work/)
      await assert.rejects(run(''), { code: 'INVALID' })
      cluster.cutOff(keeper)
      await Promise.all([assert.rejects(run('b'), { name: 'DelayedError' }), cluster.advance('1m')])
      await keeper.close()
      await assert.rejects(run('c'), { name: 'DelayedError' })
      assert.deepEqual(
        moveToDelayed.mock.calls.map((call) => call.arguments[1]),
        ['worker', 'worker'],
      )
    })

  it('delays a BullMQ job whose lock is taken, without using up the worker or its only attempt', {
    skip: NO_REDIS,
  }, async () => {
    const keeper = await served.connect({ ttlMs: 60_000 })
    const taken = await keeper.lock('a')
    const options = { name: (job: Job) => job.data.account, delayMs: 50 }
    await using queue = await startQueue(bullmqProcessor(keeper, options, (_job, lock) => lock.token))
    const blocked = await queue.add('a')
    const passed = await queue.resultOf(await queue.add('b'))
    assert.equal(await blocked.isCompleted(), false)
    await taken.release()
    assert.ok(Number(await queue.resultOf(blocked)) > Number(passed))
    assert.equal((await keeper.get('a')).holderCount, 0)
  })
})
