import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect, type Keeper } from '../../../src/client/index.js'
import { within } from '../../support/harness/eventually.js'
import { UnarySession } from '../../support/harness/unary-session.js'

const SESSIONS = 40
const TTLS_MS = [500, 1_000, 2_000, 4_000]
/** Renewed before the leader is killed, and expiring after that. */
const TTLS_ACROSS_MS = [2_000, 3_000, 4_000]
const KILL_AFTER_MS = 2_000
/** P7. */
const LATE_MS_MAX = 250
const LATE_SHARE_MAX = 0.01
/** What a busy machine may add to our measurements. */
const NOISE_MS = 250
const WARM_UP_TTL_MS = 60_000
/** Sessions open one after the other, so that none spends its TTL behind the calls of the others. */
const OPEN_EVERY_MS = 50

test('a session never expires early, and hardly late', { timeout: 60_000 }, async (t) => {
  await using cluster = await LocalCluster.start()
  await using waiter = await connect(cluster.addresses, { label: 'waiter' })
  const sessions = await warmConnections(t, [cluster.clientAddress(1)])
  const expiries = await Promise.all(
    sessions.map(async (session, k) => {
      await sleep(k * OPEN_EVERY_MS)
      return expire(session, waiter, `calm/${k}`, TTLS_MS[k % TTLS_MS.length]!)
    }),
  )
  assertHonest(t, expiries, 0)
})

test('a change of leader does not shorten a TTL, and adds at most half of it', {
  timeout: 60_000,
}, async (t) => {
  await using cluster = await LocalCluster.start()
  await using waiter = await connect(cluster.addresses, { label: 'waiter' })
  const leader = await cluster.leader()
  const followers = cluster.others(leader.id).map(({ id }) => cluster.clientAddress(id))
  const sessions = await warmConnections(t, followers)
  const expiring = sessions.map((session, k) =>
    expire(session, waiter, `change/${k}`, TTLS_ACROSS_MS[k % TTLS_ACROSS_MS.length]!),
  )
  await sleep(KILL_AFTER_MS)
  const killedMs = performance.now()
  await leader.kill()
  await (await within('there is a leader again', 10_000, waiter.lock('after'))).release()
  const leaderlessMs = performance.now() - killedMs
  t.diagnostic(`without a leader for ${Math.round(leaderlessMs)} ms`)
  assertHonest(t, await Promise.all(expiring), leaderlessMs)
})

interface MeasuredExpiry {
  readonly ttlMs: number
  /** The last renewal was committed between its request and its reply: how long after each the lock was granted to another. */
  readonly afterSentMs: number
  readonly afterAnsweredMs: number
}

/**
 * Makes each call once on each connection. The handshakes and the first calls of a new gateway can take longer than the shortest TTL, so
 * a session that opened among them would rightly expire before its renewal.
 */
function warmConnections(t: TestContext, addresses: readonly string[]): Promise<UnarySession[]> {
  return Promise.all(
    Array.from({ length: SESSIONS }, async (_, k) => {
      const session = new UnarySession(addresses[k % addresses.length]!)
      t.after(() => session[Symbol.dispose]())
      await session.open(WARM_UP_TTL_MS)
      await session.acquire(`warm/${k}`, 0)
      await session.keepAlive()
      await session.close()
      return session
    }),
  )
}

/** Opens a session, acquires the lock, renews the session once, and sends nothing more while the waiter waits for the lock. */
async function expire(
  session: UnarySession,
  waiter: Keeper,
  name: string,
  ttlMs: number,
): Promise<MeasuredExpiry> {
  await session.open(ttlMs)
  await session.acquire(name, 0)
  const next = waiter.lock(name).then((lock) => ({ lock, atMs: performance.now() }))
  const [{ lock, atMs }, { sentMs, answeredMs }] = await Promise.all([
    within(`${name} is granted to the waiter`, 20_000, next),
    renewAfter(session, ttlMs / 4),
  ])
  await lock.release()
  return { ttlMs, afterSentMs: atMs - sentMs, afterAnsweredMs: atMs - answeredMs }
}

async function renewAfter(session: UnarySession, delayMs: number) {
  await sleep(delayMs)
  const sentMs = performance.now()
  await session.keepAlive()
  return { sentMs, answeredMs: performance.now() }
}

function assertHonest(t: TestContext, expiries: readonly MeasuredExpiry[], leaderlessMs: number): void {
  const lateMs = expiries.map(({ ttlMs, afterAnsweredMs }) => afterAnsweredMs - ttlMs).sort((a, b) => a - b)
  const [median, most] = [lateMs[lateMs.length >> 1]!, lateMs.at(-1)!].map(Math.round)
  t.diagnostic(`late by ${median} ms (median), ${most} ms (most)`)
  const early = expiries.filter(({ ttlMs, afterSentMs }) => afterSentMs < ttlMs)
  assert.deepEqual(early, [], 'expired early')
  const boundMs = (ttlMs: number) =>
    ttlMs * (1 + LATE_SHARE_MAX) + LATE_MS_MAX + leaderlessMs + NOISE_MS + (leaderlessMs > 0 ? ttlMs / 2 : 0)
  const late = expiries.filter(({ ttlMs, afterAnsweredMs }) => afterAnsweredMs > boundMs(ttlMs))
  assert.deepEqual(late, [], 'expired late')
}
