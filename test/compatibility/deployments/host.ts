/** One host of a service that does one kind of work. The old host gets SIGTERM during that work, and the next one tries the same work. */
import { once } from 'node:events'
import { appendFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { assertHeld, connect, NotDoneError, outcomeOf, releaseOnShutdown } from 'lockkeeper'
import { allowRetry, bullmqProcessor, idempotencyMiddleware, postgresGuard } from 'lockkeeper/guards'

const { host, kind, ending, times, name, ledger, address, postgres, redis } = JSON.parse(process.argv[2]!)
const record = (event: string) => appendFileSync(ledger, `${host} ${event}\n`)
const report = (call: Promise<unknown>) => call.catch(outcomeOf).then((outcome) => record(`gets ${outcome}`))
const keeper = await connect(address, { ttlMs: 5_000, connectTimeoutMs: 30_000 })
releaseOnShutdown(keeper, times)
const signalled = once(process, 'SIGTERM')
const hang = () => new Promise(() => {})

async function untilLost(lock): Promise<unknown> {
  for (;;)
    try {
      lock.assertHeld()
      await sleep(20)
    } catch (error) {
      return error
    }
}

const ENDINGS = {
  'returns in time': (lock) => sleep(300).then(() => lock.assertHeld()),
  async 'gives up'({ signal }, toError) {
    if (!signal.aborted) await once(signal, 'abort')
    await sleep(300)
    throw toError(signal.reason)
  },
  'ignores its signal': () => keeper.onEvent((event) => event.kind === 'closed' && process.exit()) && hang(),
  'process.exit()': () => sleep(100).then(() => process.exit()),
  'a second signal': hang,
  'a lost session': async (lock) => Promise.reject(await untilLost(lock)),
  'a forced release': untilLost,
}

/** @param toError makes the error with which this kind of work gives up */
async function work(lock, toError = (reason: unknown) => reason): Promise<string> {
  record('begins')
  try {
    if (host === 'old') {
      await signalled
      record('is signalled')
      await ENDINGS[ending](lock, toError)
    }
    return host
  } finally {
    record('ends')
  }
}

/** Each starts its work, and may return a function that waits until the host has no more of it. */
const KINDS = {
  lock: () => void report(keeper.withLock(name, work)),
  async 'guarded transaction'() {
    const { Pool } = await import('pg')
    const guard = postgresGuard(new Pool({ connectionString: postgres, allowExitOnIdle: true }))
    const pay = (lock) =>
      guard.transaction(lock, async (client) => {
        await client.query('insert into payments values ($1, $2)', [name, host])
        return await work(lock)
      })
    void report(keeper.withLock(name, pay))
  },
  'strict once'() {
    const pay = (claim) => work(claim, (cause) => new NotDoneError('nothing was sent', { cause }))
    void report(keeper.once(name, pay, { ttl: '1h' }))
  },
  async 'idempotent request'() {
    const idempotent = idempotencyMiddleware(keeper, { scope: () => name, waitMs: 60_000 })
    const pay = (response) =>
      work(assertHeld(), () => allowRetry(response)).then(
        (body) => response.end(body),
        () => response.writeHead(500).end('unknown'),
      )
    const server = createServer((request, response) => idempotent(request, response, () => pay(response)))
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const headers = { 'idempotency-key': 'key', connection: 'close' }
    const replied = fetch(`http://127.0.0.1:${server.address().port}`, { method: 'POST', headers })
    void report(replied.then((response) => (response.status === 410 ? 'unknown' : response.text())))
    return () => once(server.close(), 'close')
  },
  schedule: () =>
    void keeper.schedule(name, { every: '1h', strict: false, onError: console.log }, (run) => work(run)),
  'strict schedule': () =>
    void keeper.schedule(name, { every: '1h', onError: console.log }, (run) => work(run)),
  async 'queue job'() {
    const { Worker } = await import('bullmq')
    const processor = bullmqProcessor(keeper, { name: () => name, delayMs: 100 }, (job, lock) => {
      record(`has used ${job.attemptsMade} attempts`)
      return work(lock)
    })
    const options = { connection: { url: redis }, lockDuration: 4_000, stalledInterval: 500 }
    const worker = new Worker(name, processor, options)
    worker.on('completed', () => record('has completed the job')).on('error', console.log)
    await worker.waitUntilReady()
    return () => worker.close()
  },
  leader: () => void keeper.election(name).lead((term) => work(term), { onError: console.log }),
}

const drain = await KINDS[kind]()
record('is ready')
await signalled
await drain?.()
await keeper.close()
