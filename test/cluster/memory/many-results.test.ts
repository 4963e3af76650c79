import assert from 'node:assert/strict'
import { once } from 'node:events'
import { it } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect, type Keeper } from '../../../src/client/index.js'

const SMALLEST_HEAP = { NODE_OPTIONS: '--max-old-space-size=160' }
const RESULT = 'x'.repeat(16_000)
const STRICT = { ttl: '1h', strict: true } as const

/** Resolves with the errors at which the callers have stopped. */
function storeUntilRefused(keeper: Keeper): Promise<{ message: string; outcome: string }[]> {
  let next = 0
  const call = async () => {
    for (;;) await keeper.once(`charge/${next++}`, () => RESULT, { ...STRICT, waitMs: 1_500 })
  }
  return Promise.all(Array.from({ length: 32 }, () => call().catch((error) => error)))
}

it('results that fill the smallest heap stop only new keys of once', { timeout: 180_000 }, async () => {
  await using cluster = await LocalCluster.create({ nodes: 1 })
  await cluster.node(1).start(SMALLEST_HEAP)
  await cluster.settled()
  await using keeper = await connect(cluster.addresses, { ttlMs: 60_000 })
  const gate = new EventTarget()
  const work = () => new Promise<string>((resolve) => gate.addEventListener('open', () => resolve(RESULT)))
  const begun = keeper.once('begun', work, STRICT)
  const evicted = keeper
    .once('evicted', ({ signal }) => once(signal, 'abort').then(() => RESULT), { ...STRICT, lockDelayMs: 1 })
    .catch((error) => error.outcome)

  for (const { message, outcome } of await storeUntilRefused(keeper)) {
    assert.match(message, /low memory for stored results/)
    assert.equal(outcome, 'notDone')
  }

  // A schedule stores no result.
  await using host = await connect(cluster.addresses, { ttlMs: 60_000 })
  await new Promise((work, onError) => host.schedule('due', { cron: '* * * * * *', onError }, work))
  await host.close()

  const stop = new AbortController()
  const waiting = Promise.allSettled(
    Array.from({ length: 2_000 }, (_, k) =>
      keeper.once(`waits/${k}`, () => RESULT, { ...STRICT, signal: AbortSignal.any([stop.signal]) }),
    ),
  )
  await keeper.lock('of-the-same-session', { waitMs: 10_000 })
  await using other = await connect(cluster.addresses)
  for (let k = 0; k < 300; k++) await other.lock(`held/${k}`, { waitMs: 10_000 })
  await other.forceRelease('evicted')
  gate.dispatchEvent(new Event('open'))
  assert.deepEqual([await begun, await evicted], [RESULT, 'done'])
  assert.equal(await other.once('charge/0', assert.fail, STRICT), RESULT)
  // The result is dropped, unless a collection has just ended the shortage.
  for (const key of ['begun', 'evicted'])
    assert.ok(
      [RESULT, 'done'].includes(await other.once(key, assert.fail, STRICT).catch((error) => error.outcome)),
    )
  stop.abort()
  assert.ok((await waiting).some(({ status }) => status === 'rejected'))
})
