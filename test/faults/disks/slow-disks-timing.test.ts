import assert from 'node:assert/strict'
import { once } from 'node:events'
import { it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { Etcd3 } from 'etcd3'
import { Disk } from '../../../scripts/cluster/traced-disk.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../../src/client/index.js'
import { effort, fullTest } from '../../support/full-run.js'
import { runCli } from '../../support/harness/cli.js'
import { eventually } from '../../support/harness/eventually.js'
import { NO_STRACE } from '../../support/harness/strace.js'

const OPTIONS = { skip: NO_STRACE, timeout: 180_000 }
const SILENT = { info() {}, warn() {} }

/** The first delay is for the leader. Resolves with the number of new terms. */
async function holdOnSlowDisks(
  delaysMs: number[],
  meanwhile: (cluster: LocalCluster) => Promise<unknown>,
  ttlMs = 10_000,
): Promise<number> {
  await using cluster = await LocalCluster.start()
  const leader = await cluster.settled()
  const term = async () => (await cluster.status((await cluster.leader()).id))!.term
  const termBefore = await term()
  await using holder = await connect(cluster.addresses, { ttlMs, logger: SILENT })
  await using worker = await connect(cluster.addresses, { ttlMs, logger: SILENT })
  const lock = await holder.lock('held')
  const nodes = [leader, ...cluster.others(leader.id)]
  const disks = await Promise.all(nodes.map(({ pid }, k) => Disk.slow(pid!, delaysMs[k]!)))
  try {
    const phase = sleep(ttlMs + effort(2_000, 20_000))
    const job = await worker.lock('job')
    await meanwhile(cluster)
    await job.release()
    await Promise.all([worker.lock('another job'), phase])
    assert.notEqual(lock.state, 'lost')
    return (await term()) - termBefore
  } finally {
    for (const disk of disks) await disk.recover()
  }
}

async function assertServes(cluster: LocalCluster): Promise<void> {
  for (const address of cluster.adminAddresses) {
    assert.equal((await fetch(`http://${address}/readyz`)).status, 200)
    const request = {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: '{"name":"held"}',
    }
    const response = await fetch(`http://${address}/lockkeeper.v1.Lockkeeper/GetName`, request)
    assert.equal((await response.json()).name.holders.length, 1)
  }
  const { stdout } = await runCli(['status', '--connect', cluster.addresses])
  assert.match(stdout, /The disk of node \d is slow/)
}

it('keeps its leader and its locks, and serves on each node, while all syncs take 2 s', OPTIONS, async () => {
  assert.equal(await holdOnSlowDisks([2_000, 2_000, 2_000], assertServes), 0)
})

fullTest('keeps the locks of punctual holders while all syncs take 6 s', OPTIONS, async () => {
  await using cluster = await LocalCluster.start()
  await cluster.settled()
  await using holder = await connect(cluster.addresses, { logger: SILENT })
  await using lock = await holder.lock('held')
  await eventually('its session is steady', 30_000, async () => {
    const { holders } = await holder.get('held')
    return (holders[0]!.elapsedMs > 1_000 && holders[0]!.ttlLeftMs === 10_000) || undefined
  })
  const disks = await Promise.all(cluster.nodes.map(({ pid }) => Disk.slow(pid!, 6_000)))
  try {
    await (await holder.lock('job')).release()
    assert.equal(lock.state, 'held')
  } finally {
    for (const disk of disks) await disk.recover()
  }
})

fullTest('renews the lease of an etcd client while all syncs take 2 s', OPTIONS, async (t) => {
  await using cluster = await LocalCluster.start()
  const leader = await cluster.settled()
  const client = new Etcd3({ hosts: [...cluster.clientAddresses] })
  t.after(() => client.close())
  const lease = client.lease(10, { autoKeepAlive: false })
  await lease.grant()
  const disks = await Promise.all(
    [leader, ...cluster.others(leader.id)].map(({ pid }) => Disk.slow(pid!, 2_000)),
  )
  try {
    assert.equal((await lease.keepaliveOnce()).TTL, '10')
  } finally {
    for (const disk of disks) await disk.recover()
  }
})

fullTest(
  'refuses that renewal after 2 s on a node whose disk is frozen, while the others commit',
  OPTIONS,
  async (t) => {
    await using cluster = await LocalCluster.start()
    const leader = await cluster.settled()
    const client = new Etcd3({ hosts: cluster.clientAddresses[leader.id - 1]! })
    t.after(() => client.close())
    const { ID } = await client.leaseClient.leaseGrant({ TTL: 60 })
    await using _frozen = await Disk.stall(leader.pid!)
    const follows = async () =>
      ![0, leader.id].includes((await cluster.status(leader.id))?.topology?.leaderId ?? 0)
    await eventually(
      'the frozen node follows another leader',
      30_000,
      async () => (await follows()) || undefined,
    )
    const stream = await client.leaseClient.leaseKeepAlive()
    const sentMs = performance.now()
    stream.write({ ID })
    await once(stream, 'error')
    assert.ok(performance.now() - sentMs < 4_000)
  },
)

for (const delaysMs of [
  [1, 2_000, 2_000],
  [2_000, 1, 2_000],
])
  fullTest(`keeps its leader and its locks with syncs of ${delaysMs.join(', ')} ms`, OPTIONS, async () => {
    assert.equal(await holdOnSlowDisks(delaysMs, assertServes), 0)
  })

fullTest('keeps its leader and a session of 60 s while all syncs take 3 s', OPTIONS, async () => {
  assert.equal(await holdOnSlowDisks([3_000, 3_000, 3_000], assertServes, 60_000), 0)
})

for (const [delaysMs, signal] of [
  [[1, 1, 800], 'SIGKILL'],
  [[800, 800, 800], 'SIGKILL'],
  [[800, 800, 800], 'SIGTERM'],
] as const)
  fullTest(
    `keeps its locks if the leader gets ${signal}, with syncs of ${delaysMs.join(', ')} ms`,
    OPTIONS,
    async () => {
      assert.ok(
        (await holdOnSlowDisks([...delaysMs], async (cluster) => (await cluster.leader()).kill(signal))) > 0,
      )
    },
  )

for (const fate of ['removed', 'SIGKILL', 'SIGTERM'] as const)
  fullTest(
    `keeps the locks of a follower's clients after ${fate}, while all syncs take 1.5 s`,
    OPTIONS,
    async (t) => {
      await using cluster = await LocalCluster.start()
      const leader = await cluster.settled()
      const [follower, other] = cluster.others(leader.id)
      const disks = await Promise.all([leader, follower, other].map(({ pid }) => Disk.slow(pid!, 1_500)))
      try {
        const hold = async (_, k: number) => {
          await sleep(200 * k)
          const options = { logger: SILENT, connectTimeoutMs: 20_000 }
          const keeper = await connect(cluster.clientAddresses[follower.id - 1]!, options)
          t.after(() => keeper.close({ waitFor: 'work' }))
          return await keeper.lock(`held/${k}`)
        }
        const locks = await Promise.all(Array.from({ length: 16 }, hold))
        if (fate !== 'removed') await follower.kill(fate)
        else {
          const { code, stderr } = await runCli([
            'members',
            'remove',
            `${follower.id}`,
            '--connect',
            cluster.addresses,
          ])
          assert.equal(code, 0, stderr)
        }
        await sleep(15_000)
        assert.deepEqual(locks.filter(({ state }) => state === 'lost').length, 0)
      } finally {
        for (const disk of disks) await disk.recover()
      }
    },
  )

fullTest('completes a transfer while all syncs take 0.8 s', OPTIONS, async () => {
  const transfer = async ({ addresses }: LocalCluster) =>
    assert.equal((await runCli(['transfer', '--connect', addresses])).code, 0)
  assert.equal(await holdOnSlowDisks([800, 800, 800], transfer), 1)
})
