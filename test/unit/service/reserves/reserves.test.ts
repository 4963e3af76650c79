import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { type Circumstances, type HandDrivenNode, open, RESERVE_BYTES } from '../../replica/hand-driven.js'
import { HandDrivenCluster } from '../../replica/hand-driven-cluster.js'

/** Disk space is measured once a second, and the report has to reach the other nodes. */
const NOTICED_MS = 1_500
const LOW = RESERVE_BYTES - 1
const MIB = 1024 * 1024

describe('the reserves of disk space (fault 29) and memory', () => {
  it('stop nobody if only one node is low', async () => {
    const cluster = await start()
    const leader = await cluster.leader()
    followerOf(cluster, leader).freeBytes = LOW
    await cluster.clock.pass(NOTICED_MS)
    assert.deepEqual(shortages(cluster), [false, false, false])
    assert.equal(leader.replica.status.role, 'leader', 'a low follower does not change the leader')
  })

  it('make all nodes refuse new requests when two of three are low, until one has free space again', async () => {
    const cluster = await start()
    const [one, two] = cluster.nodes
    one!.freeBytes = LOW
    two!.freeBytes = 3.9 * MIB
    await cluster.clock.pass(NOTICED_MS)
    assert.deepEqual(shortages(cluster), [true, true, true])
    const reason = cluster.node(3).reserves.shortage
    assert.match(reason ?? '', /node 1 \(255 MiB free, its reserve is 256 MiB\)/)
    assert.match(reason ?? '', /node 2 \(3 MiB free.*enlarge it$/)
    two!.freeBytes = RESERVE_BYTES
    await cluster.clock.pass(NOTICED_MS)
    assert.deepEqual(shortages(cluster), [false, false, false])
  })

  it('make all nodes refuse new requests when one is low and another is down, because the low one is needed', async () => {
    const cluster = await start()
    const leader = await cluster.leader()
    const [low, down] = cluster.nodes.filter((node) => node !== leader)
    low!.freeBytes = LOW
    down!.crash()
    await cluster.clock.pass(NOTICED_MS)
    assert.notEqual(leader.reserves.shortage, undefined)
    assert.notEqual(low!.reserves.shortage, undefined)
    await down!.boot()
    await cluster.clock.pass(NOTICED_MS)
    assert.deepEqual(shortages(cluster), [false, false, false])
  })

  it('count as restored 3 s after the last report, if the one that says so is lost', async () => {
    const cluster = await start()
    const item = { kind: 'low', resource: 'disk', freeBytes: LOW, reserveBytes: RESERVE_BYTES } as const
    for (const peer of [1, 2]) cluster.node(3).reserves.onReceived(peer, item)
    await cluster.clock.pass(2_900)
    assert.deepEqual(shortages(cluster), [false, false, true])
    await cluster.clock.pass(200)
    assert.deepEqual(shortages(cluster), [false, false, false])
  })

  it('are nearly reached only if no majority has more memory', async () => {
    const cluster = await start()
    cluster.node(1).freeHeapBytes = RESERVE_BYTES
    await cluster.clock.pass(NOTICED_MS)
    assert.equal(cluster.node(1).reserves.nearShortage, undefined)
    cluster.node(2).freeHeapBytes = RESERVE_BYTES
    await cluster.clock.pass(NOTICED_MS)
    assert.match(cluster.node(3).reserves.nearShortage ?? '', /^low memory on node 1 .*node 2/)
    assert.deepEqual(shortages(cluster), [false, false, false])
  })

  it('are measured rarely far above the reserve, and still in time if memory fills at 500 MB/s', async () => {
    for (const spareMiB of [600, 900, 2_000]) {
      const { nodes, clock } = await start()
      const node = nodes[0]!
      const reading = () => node.reserves.readings.find(({ resource }) => resource === 'memory')!.freeBytes
      const seen = new Set<number>()
      node.freeHeapBytes = RESERVE_BYTES + spareMiB * MIB
      for (let step = 0; step < 30; step++) {
        node.freeHeapBytes--
        await clock.pass(100)
        seen.add(reading())
      }
      assert.equal(seen.size, 3)
      for (; node.freeHeapBytes >= RESERVE_BYTES; node.freeHeapBytes -= 5_000_000) await clock.pass(10)
      await clock.pass(100)
      assert(reading() < RESERVE_BYTES)
    }
  })

  it('count together: one node can be low on memory and another on disk space, and the message says which', async () => {
    const cluster = await start()
    const [one, two] = cluster.nodes
    one!.freeHeapBytes = LOW
    two!.freeHeapBytes = 3.9 * MIB
    await cluster.clock.pass(300)
    assert.deepEqual(shortages(cluster), [true, true, true], 'within a few tenths of a second')
    const reason = cluster.node(3).reserves.shortage ?? ''
    assert.match(reason, /^low memory on node 1 \(255 MiB free/)
    assert.match(reason, /node 2 \(3 MiB free.*larger heap/)
    two!.freeHeapBytes = 2 * RESERVE_BYTES
    await cluster.clock.pass(300)
    assert.deepEqual(shortages(cluster), [false, false, false], 'one low node stops nobody')
    two!.freeBytes = LOW
    await cluster.clock.pass(NOTICED_MS)
    assert.match(
      cluster.node(3).reserves.shortage ?? '',
      /low disk space on node 2 .*; and low memory on node 1 /,
    )
  })

  it('don\u2019t change the leader if it is low on memory', async () => {
    const cluster = await start()
    const leader = await cluster.leader()
    leader.freeHeapBytes = LOW
    await cluster.clock.pass(10_000)
    assert.equal(leader.replica.status.role, 'leader')
  })

  it('don\u2019t change the leader if only the growth of the state makes it low on disk space', async () => {
    const cluster = await start()
    const leader = await cluster.leader()
    leader.freeBytes = RESERVE_BYTES
    leader.submit(open(1, 60_000))
    await cluster.clock.pass(10_000)
    const { freeBytes, reserveBytes } = leader.reserves.readings.find(({ resource }) => resource === 'disk')!
    assert.ok(freeBytes < reserveBytes)
    assert.equal(leader.replica.status.role, 'leader')
  })

  it('are not given as the reason if there is no majority', async () => {
    const cluster = await start()
    const [one, two, three] = cluster.nodes
    one!.freeBytes = LOW
    two!.crash()
    three!.crash()
    await cluster.clock.pass(NOTICED_MS)
    assert.equal(one!.reserves.shortage, undefined)
  })

  it('of a single node are those of the cluster', async () => {
    const cluster = await start(1)
    const leader = await cluster.leader()
    leader.freeBytes = LOW
    await cluster.clock.pass(NOTICED_MS)
    assert.notEqual(leader.reserves.shortage, undefined)
    assert.equal(leader.replica.status.role, 'leader')
    leader.freeBytes = RESERVE_BYTES
    await cluster.clock.pass(NOTICED_MS)
    assert.equal(leader.reserves.shortage, undefined)
  })

  it('make a leader that is low on disk space transfer its leadership to a node that is not', async () => {
    const cluster = await start()
    const leader = await cluster.leader()
    const follower = followerOf(cluster, leader)
    follower.freeBytes = LOW
    await cluster.clock.pass(NOTICED_MS)
    leader.freeBytes = LOW
    await cluster.clock.pass(NOTICED_MS)
    const transferee = await cluster.leader()
    assert.ok(transferee !== leader && transferee !== follower, `node ${transferee.id} leads`)
    transferee.freeBytes = LOW
    const { term } = transferee.replica.status
    await cluster.clock.pass(10_000)
    assert.equal(transferee.replica.status.role, 'leader', 'if all are low, leadership stays')
    assert.equal(transferee.replica.status.term, term)
  })

  it('delay the next transfer by half a minute if the transferee does not respond', async () => {
    const cluster = await start()
    const leader = await cluster.leader()
    let attempts = 0
    cluster.copies = (item) => {
      if (item.kind !== 'raft' || item.message.kind !== 'timeout_now') return 1
      attempts++
      return 0
    }
    leader.freeBytes = LOW
    await cluster.clock.pass(20_000)
    assert.equal(attempts, 1)
    assert.equal(leader.replica.status.role, 'leader')
    cluster.copies = () => 1
    await cluster.until('another leads', () => leader.replica.status.role !== 'leader')
  })
})

async function start(nodes = 3, circumstances: Circumstances = {}): Promise<HandDrivenCluster> {
  const cluster = await HandDrivenCluster.start(nodes, circumstances)
  await cluster.leader()
  return cluster
}

function followerOf(cluster: HandDrivenCluster, leader: HandDrivenNode): HandDrivenNode {
  return cluster.nodes.find((node) => node !== leader)!
}

function shortages(cluster: HandDrivenCluster): boolean[] {
  return cluster.nodes.map(({ reserves }) => reserves.shortage !== undefined)
}
