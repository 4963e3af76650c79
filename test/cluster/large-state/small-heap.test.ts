// runner: alone, full-only

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { connect, type Keeper, type Lock } from '../../../src/client/index.js'
import { agedCluster } from '../../support/harness/aged-cluster.js'
import { agree } from '../../support/harness/agreement.js'
import { eventually } from '../../support/harness/eventually.js'
import { UnaryError, UnarySession } from '../../support/harness/unary-session.js'

/** The smallest that docs/operate/requirements.md recommends. */
const HEAP_MIB = 160
const SMALL_HEAP = { NODE_OPTIONS: `--max-old-space-size=${HEAP_MIB}` }
const TTL_MS = 60_000
/** Longer than a refused client pauses. */
const WAIT_MS = 3_000
const SOON_MS = 30_000
const FULL_MS = 150_000
const TAKERS = 256
/** With 100 locks each, and this data, they alone could use up the memory. */
const SMALL_SESSIONS = 64
const DATA = 'x'.repeat(8_000)

test('aged nodes with a small heap refuse further locks in time, accept renewals and releases, and restart with all their locks', {
  timeout: 240_000,
}, async (t) => {
  await using cluster = await agedCluster({}, SMALL_HEAP)
  await using keeper = await connect(cluster.addresses, { ttlMs: TTL_MS })
  const small: Keeper[] = []
  await using _ = {
    [Symbol.asyncDispose]: async () => void (await Promise.all(small.map((each) => each.close()))),
  }
  while (small.length < SMALL_SESSIONS) small.push(await connect(cluster.addresses, { ttlMs: TTL_MS }))
  const locks = await takeUntilAllRefuse(keeper, small, cluster.clientAddresses)
  t.diagnostic(`${locks.length} locks in a heap of ${HEAP_MIB} MiB`)
  assert(locks.length > 5_000)
  for (const node of cluster.nodes) assert(node.isRunning, `node ${node.id} runs`)
  for (const lock of locks.splice(0, 100)) assert.equal(await lock.release(), 'released')

  await Promise.all(cluster.nodes.map((node) => node.kill()))
  for (const node of cluster.nodes) await node.start(SMALL_HEAP)
  await cluster.leader()
  assert.equal(await locks[0]!.release(), 'released')
  await Promise.all(locks.slice(1).map((lock) => lock.release()))
  await eventually('new locks are accepted again', SOON_MS, async () => {
    return (await refusal(cluster.clientAddress(1))) === undefined || undefined
  })
  await agree(cluster)
})

/**
 * Until each node has refused, with the reason. A node at its limit has some free memory again whenever V8 has collected all garbage,
 * so locks are acquired until the last node has refused. A large session is refused first, so the small ones take the rest.
 */
async function takeUntilAllRefuse(
  keeper: Keeper,
  small: readonly Keeper[],
  addresses: readonly string[],
): Promise<Lock[]> {
  const locks: Lock[] = []
  let allRefused = false
  const take = async (taker: number): Promise<void> => {
    let own: Keeper | undefined
    for (let k = 0; !allRefused; k++) {
      try {
        locks.push(
          await (own ?? keeper).lock(`taken/${taker}/${k}`, { waitMs: WAIT_MS, data: own ? DATA : '' }),
        )
      } catch (error) {
        assert.match((error as { code?: string }).code ?? '', /^(BUSY|TIMEOUT)$/)
        own = small[taker]
      }
    }
  }
  const takers = Array.from({ length: TAKERS }, (_, taker) => take(taker))
  const refusals = addresses.map(async (address, k) => {
    const said = await eventually(`node ${k + 1} says why`, FULL_MS, () => refusal(address))
    assert.match(said, /low memory on node \d \(\d+ MiB free/)
  })
  try {
    await Promise.all(refusals)
  } finally {
    allRefused = true
  }
  await Promise.all(takers)
  return locks
}

/** Why a session can't be opened there; undefined if it can. */
async function refusal(address: string): Promise<string | undefined> {
  using session = new UnarySession(address)
  try {
    await session.open(TTL_MS)
    await session.close()
    return undefined
  } catch (error) {
    if (error instanceof UnaryError && error.code === 'BUSY') return error.message
    throw error
  }
}
