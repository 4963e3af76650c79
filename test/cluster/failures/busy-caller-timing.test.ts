// runner: full-only

import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { type ConnectOptions, connect, type Lock } from '../../../src/client/index.js'
import { BusyHolder } from '../../support/harness/busy-holder.js'
import { eventually, within } from '../../support/harness/eventually.js'

const TTL_MS = 3_000
/** Long enough for an election on a busy machine. */
const ELECTION_TTL_MS = 6_000
const SOON_MS = 15_000
const NAMES = Array.from({ length: 20 }, (_, k) => `job/${k}`)

/** A process that holds many locks in one session, and another client that waits for the first of them. */
async function scene(t: TestContext, options: ConnectOptions) {
  const cluster = await LocalCluster.start()
  t.after(() => cluster.stop())
  const waiter = await connect(cluster.addresses)
  t.after(() => waiter.close())
  const holder = await BusyHolder.start(cluster.addresses, NAMES, { ttlMs: TTL_MS, ...options })
  t.after(() => holder[Symbol.asyncDispose]())
  let granted: Lock | undefined
  const waiting = waiter.lock(NAMES[0]!).then((lock) => {
    granted = lock
    return lock
  })
  await eventually('the waiter is queued', SOON_MS, async () =>
    (await waiter.get(NAMES[0]!)).waiterCount === 1 ? true : undefined,
  )
  const tokens = holder.said.seen.map(({ token }) => token)
  /** The cluster has granted them to nobody else. */
  const assertHeldInCluster = async (): Promise<void> => {
    assert.equal(granted, undefined)
    const states = await Promise.all(NAMES.map((name) => waiter.get(name)))
    assert.deepEqual(
      states.map(({ holders }) => holders.map(({ token }) => token)),
      tokens.map((token) => [token]),
    )
  }
  return { cluster, waiter, holder, waiting, tokens, assertHeldInCluster }
}

/** The state of its handles when its code continues. */
function assertHandles(holder: BusyHolder, tokens: readonly number[], refusal: string | undefined): void {
  const { seen } = holder.said
  assert.deepEqual(
    seen.map((handle) => [handle.token, handle.refusal]),
    tokens.map((token) => [token, refusal]),
  )
  assert.ok(seen.every(({ remainingMs }) => remainingMs > 0 === (refusal === undefined)))
}

test('with a maxStallMs of its TTL, a job that computes for longer loses its lock', {
  timeout: 120_000,
}, async (t) => {
  const { holder, waiting, tokens } = await scene(t, { maxStallMs: TTL_MS })
  holder.beBusy()
  const next = await within('the waiter is granted the lock', SOON_MS, waiting)
  assert.ok(next.token > Math.max(...tokens))
  await holder.letGo()
  assertHandles(holder, tokens, 'LOCK_LOST')
})

test('a background renewer keeps all its locks for several TTLs', { timeout: 120_000 }, async (t) => {
  const { holder, waiting, tokens, assertHeldInCluster } = await scene(t, {})
  holder.beBusy()
  await sleep(3 * TTL_MS)
  await assertHeldInCluster()
  await holder.letGo()
  assertHandles(holder, tokens, undefined)
  assert.equal(await holder.finish(), 0)
  assert.ok((await within('the waiter is granted the lock', SOON_MS, waiting)).token > Math.max(...tokens))
})

test('a background renewer keeps them even if the attached node is killed meanwhile', {
  timeout: 120_000,
}, async (t) => {
  const options = { ttlMs: ELECTION_TTL_MS }
  const { cluster, holder, tokens, assertHeldInCluster } = await scene(t, options)
  const node = cluster.nodes.find(({ id }) => cluster.clientAddress(id) === holder.said.address)!
  holder.beBusy()
  await sleep(ELECTION_TTL_MS)
  await node.kill()
  await sleep(2 * ELECTION_TTL_MS)
  await assertHeldInCluster()
  await holder.letGo()
  assertHandles(holder, tokens, undefined)
  assert.equal(await holder.finish(), 0)
})

test('a process that hangs loses its locks, and knows it as soon as it continues', {
  timeout: 120_000,
}, async (t) => {
  const maxStallMs = 2 * TTL_MS
  const { holder, waiting, tokens } = await scene(t, { maxStallMs })
  const sinceMs = performance.now()
  holder.beBusy()
  await within('the waiter is granted the lock', maxStallMs + SOON_MS, waiting)
  const tookMs = performance.now() - sinceMs
  t.diagnostic(`maxStallMs ${maxStallMs}, TTL ${TTL_MS}: lost after ${Math.round(tookMs)} ms`)
  assert.ok(tookMs > maxStallMs, `lost after ${tookMs} ms, though a stall of ${maxStallMs} ms was allowed`)
  await holder.letGo()
  assertHandles(holder, tokens, 'LOCK_LOST')
})
