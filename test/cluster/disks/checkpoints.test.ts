// runner: full-only

import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { connectOnlyTo } from '../../../scripts/cluster/client-proxies.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { eventually, within } from '../../support/harness/eventually.js'
import { assertHeld, hold } from '../../support/harness/held-locks.js'
import { churn, MIB_BEYOND, SMALL, snapshots } from '../../support/harness/log-growth.js'

/** More than what is in flight to a follower that does not reply. */
const MIB_BEYOND_FLIGHT = 24
const TTL_MS = 60_000
const CATCH_UP_MS = 30_000
const HELD = 300

/** The node has applied the same entries as another, and has the same state. */
async function assertSame(cluster: LocalCluster, id: number, other: number): Promise<void> {
  await eventually(`node ${id} has the state of node ${other}`, CATCH_UP_MS, async () => {
    const [one, two] = await Promise.all([cluster.status(id), cluster.status(other)])
    if (one === undefined || two === undefined) return undefined
    const same = one.nameCount === two.nameCount && one.sessionCount === two.sessionCount
    return (same && one.appliedIndex >= two.commitIndex) || undefined
  })
}

test('a follower that misses more than the log contains gets a snapshot, and serves clients', {
  timeout: 180_000,
}, async (t: TestContext) => {
  await using cluster = await LocalCluster.start(SMALL)
  await using keeper = await connect(cluster.addresses, { label: 'holder', ttlMs: TTL_MS })
  const leader = await cluster.leader()
  const follower = cluster.others(leader.id)[0]!
  const locks = await hold(keeper, HELD)
  await follower.kill()
  await churn(keeper, MIB_BEYOND)
  const startedMs = performance.now()
  await follower.start()
  await eventually('it has a snapshot', CATCH_UP_MS, () => snapshots(follower) || undefined)
  t.diagnostic(`caught up ${Math.round(performance.now() - startedMs)} ms after its start`)
  await assertSame(cluster, follower.id, leader.id)

  await using attached = await connectOnlyTo(cluster, follower.id, { label: 'attached', ttlMs: TTL_MS })
  await assertHeld(attached, locks)
  const last = await attached.lock('through the follower')
  assert.ok(last.token > Math.max(...locks.map(({ token }) => token)))

  // Its vote counts like any other, and its log continues after the snapshot.
  await leader.kill()
  await last.release()
  await follower.kill()
  await follower.start()
  await (await attached.lock('after another restart')).release()
  await assertHeld(attached, locks)
  assert.equal(snapshots(follower), 1)
})

test('clients of a follower that installs a snapshot repeat their requests, and each gets exactly one reply', {
  timeout: 180_000,
}, async () => {
  await using cluster = await LocalCluster.start(SMALL)
  await using keeper = await connect(cluster.addresses, { label: 'holder', ttlMs: TTL_MS })
  const leader = await cluster.leader()
  const follower = cluster.others(leader.id)[0]!
  await using attached = await connectOnlyTo(cluster, follower.id, { label: 'attached', ttlMs: TTL_MS })
  const busy = await keeper.lock('busy')
  const given = attached.lock('busy')
  await eventually('it is queued', 5_000, async () =>
    (await keeper.get('busy')).waiters.length === 1 ? true : undefined,
  )
  // When the follower stops, some of these were sent and have no reply, others were not even sent.
  const requested = Array.from({ length: 100 }, (_, k) => attached.lock(`asked/${k}`))
  follower.freeze()
  await busy.release()
  await churn(keeper, MIB_BEYOND_FLIGHT)
  const { holders } = await keeper.get('busy')
  follower.thaw()
  await eventually('it has a snapshot', CATCH_UP_MS, () => snapshots(follower) || undefined)
  const lock = await within('the lock that was released meanwhile', CATCH_UP_MS, given)
  assert.deepEqual(
    holders.map(({ token }) => token),
    [lock.token],
  )
  const locks = await within('all requests', CATCH_UP_MS, Promise.all(requested))
  for (const [k, { token }] of locks.entries()) {
    const state = await keeper.get(`asked/${k}`)
    assert.deepEqual(
      state.holders.map((holder) => holder.token),
      [token],
    )
    assert.equal(state.waiters.length, 0)
  }
  assert.equal(new Set(locks.map(({ token }) => token)).size, 100)
})

test('all nodes killed at once restart with the same locks, tokens and stored replies', {
  timeout: 180_000,
}, async (t: TestContext) => {
  await using cluster = await LocalCluster.start(SMALL)
  await using keeper = await connect(cluster.addresses, { label: 'holder', ttlMs: TTL_MS })
  await using waiter = await connect(cluster.addresses, { label: 'waiter', ttlMs: TTL_MS })
  const locks = await hold(keeper, HELD)
  const waiting = waiter.lock('held/0')
  await churn(keeper, MIB_BEYOND)
  let cycles = 0
  let isOver = false
  const working = Array.from({ length: 20 }, async (_, worker) => {
    while (!isOver) {
      await (await waiter.lock(`meanwhile/${worker}`)).release()
      cycles++
    }
  })
  for (let round = 0; round < 3; round++) {
    const before = cycles
    await Promise.all(cluster.nodes.map((node) => node.kill()))
    const killedMs = performance.now()
    await Promise.all(cluster.nodes.map((node) => node.start()))
    await eventually('the work continues', CATCH_UP_MS, () => cycles > before + 100 || undefined)
    t.diagnostic(
      `round ${round + 1}: the work continued ${Math.round(performance.now() - killedMs)} ms after the kill`,
    )
    await assertHeld(waiter, locks)
  }
  isOver = true
  await within('no request is lost', CATCH_UP_MS, Promise.all(working))
  assert.equal(await locks[0]!.release(), 'released')
  const next = await within('the next waiter', 10_000, waiting)
  assert.ok(next.token > Math.max(...locks.map(({ token }) => token)))
  for (const { id } of cluster.nodes.slice(1)) await assertSame(cluster, id, 1)
})
