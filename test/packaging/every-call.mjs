/** Makes every public call of the client, for the tests of bundlers. They replace the name of the package. */
import assert from 'node:assert/strict'
import { once as event } from 'node:events'
import { createServer } from 'node:http'
import * as client from 'lockkeeper'
import * as guards from 'lockkeeper/guards'
import { instrument, traceParent } from 'lockkeeper/opentelemetry'
import { testCluster } from 'lockkeeper/testing'

const OPTIONS = { ttlMs: 60_000, connectTimeoutMs: 60_000 }
const onError = (error) => assert.ifError(error)
const soon = (start) => new Promise((onNext, onError) => start({ onNext, onError }))

async function first(iterator) {
  for await (const each of iterator) return each
}

async function locks(keeper, other, name) {
  const lock = await keeper.lock(name('a'), { retries: 1, maxHoldMs: 600_000 })
  for (const stop of [lock.onStateChange(() => {}), lock.onExpiring(() => {})]) stop()
  lock.assertHeld()
  client.liveness(() => lock).check()
  await lock.update('data')
  await lock.downgrade()
  const upgraded = await lock.upgrade()
  const asked = new Promise((resolve) => upgraded.onReleaseRequested(resolve))
  await Promise.all([other.requestRelease(name('a')), asked])
  await assert.rejects(other.lock(name('a'), { waitMs: 1, retries: 1 }), client.RetriesExhaustedError)
  await upgraded[Symbol.asyncDispose]()

  const exported = await (await keeper.tryLock(name('b'))).export()
  const adopted = await other.adopt(exported.reveal())
  await client.runInLockContext(adopted, () => {
    assert.equal(client.currentLock(), client.assertHeld())
    client.reportProgress()
  })
  await adopted.release()

  const lost = keeper.withLock(name('c'), ({ signal }) =>
    Promise.all([event(signal, 'abort'), other.forceRelease(name('c'))]),
  )
  assert.equal(await lost.catch(client.outcomeOf), 'done')
  assert.equal((await keeper.tryLockAny([name('d'), name('e')])).length, 1)
  const mutex = keeper.mutex(name('mutex/'))
  assert.deepEqual(
    [await mutex.run(1, () => 1), await mutex.tryRun(1, () => 2), await mutex.wrap((n) => n, String)(3)],
    [1, 2, 3],
  )
  const permits = await keeper.semaphore(name('seats'), { capacity: 2 }).acquire()
  await keeper.resize(name('seats'), 3)
  await permits.release()
  await keeper.unsetCapacity(name('seats'))
  await keeper.suspend(name('f'))
  await keeper.resume(name('f'))
}

async function work(keeper, name) {
  const strict = { ttl: '1m', strict: true }
  await assert.rejects(keeper.once(name('key'), () => Promise.reject(new client.NotDoneError('no')), strict))
  assert.equal(await keeper.once(name('key'), () => 'paid', strict), 'paid')
  assert.equal(await client.cronTask(keeper, name('task'), { atLeast: '1s' }, () => 'run')(), 'run')
  for (const [kind, when] of Object.entries({ every: '1h', cron: '* * * * * *' })) {
    let schedule
    await soon(({ onNext, onError }) => {
      schedule = keeper.schedule(name(kind), { [kind]: when, onError }, onNext)
    })
    await schedule.stop()
  }
}

async function elections(keeper, other, name) {
  const election = keeper.election(name('leader'))
  const leadership = await election.campaign('one')
  await leadership.proclaim('two')
  assert.equal((await election.leader()).value, 'two')
  assert.equal((await first(election.observe())).leader.value, 'two')
  let stop
  await soon((subscriber) => {
    stop = election.onLeader(subscriber)
  })
  stop()
  const next = other.election(name('leader')).campaign('three')
  let candidates = []
  while (candidates.length === 0) candidates = await election.candidates()
  await leadership.handOver(candidates[0])
  await (await next).resign()
  const leading = new AbortController()
  await election.lead(() => leading.abort(), { signal: leading.signal, onError })
}

async function groups(keeper, other, name) {
  const group = keeper.group(name('group'))
  const member = await group.join('one')
  assert.deepEqual([(await group.members()).length, await group.ahead(member)], [1, []])
  assert.ok(await first(group.watch()))
  let stop
  await soon((subscriber) => {
    stop = group.onChange(subscriber)
  })
  stop()
  await member.leave()
  await Promise.all([keeper, other].map((each) => each.barrier(name('barrier'), 2).enter()))
  await other.countDown(name('count'), 1).arrive()
  await keeper.countDown(name('count'), 1).wait()
}

async function reads(keeper, name) {
  await keeper.lock(name('read'))
  assert.equal((await keeper.get(name('read'))).holderCount, 1)
  for (const all of [
    keeper.watch(name('read')),
    keeper.list(name('')),
    keeper.claims(name('read'), 'holders'),
    keeper.sessions(),
  ])
    assert.ok(await first(all))
  await keeper.setResultQuota((await keeper.status()).results.quotaBytes)
}

async function services(keeper, name) {
  const lock = await keeper.lock(name('printer'))
  const store = { raise: async () => {} }
  const fencing = guards.fencingMiddleware({ store, name: () => lock.name })
  const idempotent = guards.idempotencyMiddleware(keeper, { scope: () => name('requests'), onError })
  const handler = guards.trackHandler(async (request, response) => {
    guards.allowRetry(response)
    response.end(String(guards.claimOf(request).token))
  })
  const server = createServer((request, response) =>
    fencing(request, response, () =>
      idempotent(request, response, () => handler(request, response, onError)),
    ),
  )
  await event(server.listen(0, '127.0.0.1'), 'listening')
  const headers = { ...guards.fencingHeaders(lock), 'idempotency-key': 'key', connection: 'close' }
  const reply = await guards.fencedFetch(lock, `http://127.0.0.1:${server.address().port}`, {
    method: 'POST',
    headers,
  })
  assert.equal(await reply.text(), String(lock.token))
  server.close()
  assert.equal(typeof guards.fastifyHook(idempotent), 'function')
  assert.equal(typeof guards.fencingInterceptor({}, { store, name: () => lock.name }), 'function')
  assert.equal(await guards.consumeOnce(keeper, { key: name, ttl: '1m' }, () => 1)('message'), 1)
  assert.equal(await guards.bullmqProcessor(keeper, { name: () => name('job') }, () => 2)({}), 2)
}

/** No database runs here, so each guard is followed as far as its first use of the driver. */
async function stores(keeper, name) {
  const lock = await keeper.lock(name('store'))
  const fail = () => {
    throw new Error('there is no database')
  }
  const orm = { dialect: 'postgres' }
  for (const guard of [
    guards.postgresGuard({ totalCount: 0, connect: fail }),
    guards.mysqlGuard({ getConnection: fail }),
    guards.sqliteGuard({ exec: fail, prepare: fail }),
    guards.knexGuard({ client: { acquireConnection: fail } }, orm),
    guards.drizzleGuard({ $client: { getConnection: fail }, transaction: fail }, orm),
    guards.prismaGuard({ $extends: fail, $transaction: fail }, orm),
    guards.typeormGuard({ transaction: fail }, orm),
    new guards.SqlGuard({ ...orm, transaction: fail, query: fail }),
  ])
    for (const call of [
      () => guard.install(),
      () => guard.raise(lock),
      () => guard.transaction(lock, onError),
    ])
      await assert.rejects(call, /there is no database/)
  const redis = new guards.RedisGuard(fail)
  for (const call of [
    () => redis.raise(lock),
    () => redis.call(lock, 'SET', 'a', 1),
    () => redis.script(lock, ''),
  ])
    await assert.rejects(call, /there is no database/)
}

async function testKit() {
  const t = await testCluster({ nodes: 1 })
  const keeper = await t.connect()
  await assert.rejects(
    keeper.withLock('a', (lock) => t.expire(lock)),
    client.LockLostError,
  )
  await t.close()
}

export async function everyCall(address) {
  for (const protocol of ['auto', 'grpc']) {
    const prefix = `${Math.random()}/`
    const name = (last) => prefix + last
    const keeper = await client.connect(address, { ...OPTIONS, protocol, traceParent })
    const other = await client.connect(address, { ...OPTIONS, protocol, lazy: true })
    await other.opened()
    client.releaseOnShutdown(keeper)
    for (const listen of ['onAcquire', 'onSessionLost', 'onEvent', 'onReport']) keeper[listen](() => {})
    const stopMeasuring = instrument(keeper)
    for (const part of [locks, elections, groups]) await part(keeper, other, name)
    for (const part of [work, reads, services, stores]) await part(keeper, name)
    assert.ok(await client.runLocked(address, name('short'), { connect: OPTIONS }, ({ token }) => token))
    stopMeasuring()
    await Promise.all([
      keeper.close({ finishMs: 1, waitMs: 1_000, waitFor: 'work' }),
      other[Symbol.asyncDispose](),
    ])
  }
  await assert.rejects(client.connectWith({}, []), { code: 'INVALID' })
  await testKit()
  return 'every call has worked'
}
