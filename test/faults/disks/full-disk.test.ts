import assert from 'node:assert/strict'
import { test } from 'node:test'
import { connectOnlyTo } from '../../../scripts/cluster/client-proxies.js'
import { connect } from '../../../src/client/index.js'
import { fullTest } from '../../support/full-run.js'
import { agree, assertSameLogs } from '../../support/harness/agreement.js'
import { eventually, within } from '../../support/harness/eventually.js'
import { NO_SMALL_DISKS } from '../../support/harness/mounts.js'
import { LOW_MIB, SmallCluster } from '../../support/harness/small-cluster.js'
import { UnaryError, UnarySession } from '../../support/harness/unary-session.js'

const SOON_MS = 10_000
const EXIT_FATAL = 70
const TTL_MS = 60_000
const SHORT_TTL_MS = 3_000
const ROUNDS = 300

test('when all disks are nearly full, new locks are refused, and renewals and releases are accepted; with free space all requests are (fault 29)', {
  skip: NO_SMALL_DISKS,
  timeout: 90_000,
}, async (t) => {
  await using small = await SmallCluster.start()
  const { cluster } = small
  const sessions = await Promise.all(cluster.clientAddresses.map((address) => opened(address, TTL_MS)))
  const tokens = await Promise.all(sessions.map((session, k) => session.acquire(`held/${k}`, 0)))
  const forgotten = await opened(cluster.clientAddress(1), SHORT_TTL_MS)
  await forgotten.acquire('forgotten', 0)
  await using keeper = await connect(cluster.addresses, { ttlMs: TTL_MS })
  const lock = await keeper.lock('of a keeper')

  for (const disk of small.disks.values()) await disk.fill(LOW_MIB)
  for (const [k, session] of sessions.entries()) {
    const said = await eventually(`node ${k + 1} refuses`, SOON_MS, () => refusal(session, `new/${k}`))
    assert.match(said, /node \d \(\d+ MiB free, its reserve is 144 MiB\).*enlarge it/)
    await assert.rejects(opened(cluster.clientAddress(k + 1), TTL_MS), { code: 'BUSY' })
  }
  const renewals = sessions.flatMap((session) =>
    Array.from({ length: ROUNDS }, () => session.keepAlive(SOON_MS)),
  )
  await Promise.all(renewals)
  await sessions[0]!.release(tokens[0]!)
  await sessions[1]!.close()
  await eventually('a session expires', SOON_MS, async () => {
    const names: string[] = []
    for await (const { name } of keeper.list()) names.push(name)
    return names.sort().join() === 'held/2,of a keeper' || undefined
  })
  assert.equal(await lock.release(), 'released')
  const waiting = keeper.lock('there will be room')

  for (const disk of small.disks.values()) await disk.makeRoom()
  const roomMs = performance.now()
  const granted = await within('a lock is granted', SOON_MS, waiting)
  t.diagnostic(`granted ${Math.round(performance.now() - roomMs)} ms after there was free space`)
  assert.equal(await granted.release(), 'released')
  await sessions[2]!.release(tokens[2]!)
  for (const session of [sessions[0]!, sessions[2]!]) await served(session, 'held/1')
  await agree(cluster)
})

fullTest(
  'a leader whose disk is nearly full transfers its leadership, and all clients are served (fault 29)',
  {
    skip: NO_SMALL_DISKS,
    timeout: 60_000,
  },
  async () => {
    await using small = await SmallCluster.start()
    const { cluster } = small
    const leader = await cluster.leader()
    const session = await opened(cluster.clientAddress(leader.id), TTL_MS)
    const disk = small.disks.get(leader.id)!
    await disk.fill(LOW_MIB)
    const transferee = await eventually('another leads', SOON_MS, async () => {
      const { id } = await cluster.leader()
      return id === leader.id ? undefined : id
    })
    await session.release(await session.acquire('at the low node', 0))
    const { term } = (await cluster.status(transferee))!

    await small.disks.get(cluster.others(leader.id).find(({ id }) => id !== transferee)!.id)!.fill(LOW_MIB)
    await eventually('two of three are low', SOON_MS, () => refusal(session, 'no room'))
    assert.equal((await cluster.status(transferee))!.term, term, 'it continues to lead')
    await disk.makeRoom()
    await served(session, 'two of three have free space')
  },
)

test('a node whose disk is completely full stops with an error, and follows again when there is free space (fault 29)', {
  skip: NO_SMALL_DISKS,
  timeout: 60_000,
}, async () => {
  await using small = await SmallCluster.start()
  const { cluster } = small
  await using keeper = await connect(cluster.addresses, { ttlMs: TTL_MS })
  const held = await keeper.lock('held')
  const leader = await cluster.leader()
  const node = cluster.others(leader.id)[0]!
  const disk = small.disks.get(node.id)!
  await disk.fill(0)
  let isOver = false
  const ended = node.ended.finally(() => {
    isOver = true
  })
  for (let k = 0; !isOver; k++)
    await (await within('a lock is granted', SOON_MS, keeper.lock(`more/${k}`))).release()
  assert.deepEqual(await ended, { code: EXIT_FATAL, signal: null })
  assert.match(
    node.output(),
    /stopped itself: the disk failed .*[Nn]o space left.*check the disk and its free space/,
  )
  // It can't start either.
  await assert.rejects(node.start(), /can't be used .*[Nn]o space left on device.*: make room on its disk/)

  await disk.makeRoom()
  await node.start()
  await agree(cluster)
  await using pinned = await connectOnlyTo(cluster, node.id, { ttlMs: TTL_MS })
  await (await pinned.lock('at the full node')).release()
  assert.equal(await held.release(), 'released')
  await keeper.close()
  await pinned.close()
  await assertSameLogs(cluster)
})

async function opened(address: string, ttlMs: number): Promise<UnarySession> {
  const session = new UnarySession(address)
  await session.open(ttlMs)
  return session
}

/** Resolves when this is granted: one node may learn of the free space a few seconds later than another. */
async function served(session: UnarySession, name: string): Promise<void> {
  await eventually(`${name} is granted`, SOON_MS, async () =>
    (await refusal(session, name)) === undefined ? true : undefined,
  )
}

/** Why this was refused temporarily; undefined if it was granted. */
async function refusal(session: UnarySession, name: string): Promise<string | undefined> {
  try {
    await session.release(await session.acquire(name, 0))
    return undefined
  } catch (error) {
    if (error instanceof UnaryError && error.code === 'BUSY') return error.message
    throw error
  }
}
