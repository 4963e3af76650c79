import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { acquire, open } from '../machine/commands.js'
import { HandDrivenCluster } from './hand-driven-cluster.js'

const TTL_MS = 3_600_000

describe('a transfer of leadership (fault 54)', () => {
  it('loses no request that comes before, during or after it, at whatever node', async () => {
    const cluster = await HandDrivenCluster.start(3)
    const leader = await cluster.leader()
    const opened = leader.submit(open(101, TTL_MS))
    await cluster.until('the session is open', () => opened.length === 1)
    let slot = 0
    const asked = () => {
      slot++
      return cluster.nodes.map((node) =>
        node.submit(acquire(1, { slot: 3 * slot + node.id, names: [`${slot} at ${node.id}`] })),
      )
    }
    const before = asked()
    let isOver = false
    void leader.replica.transferLeadership().then(() => {
      isOver = true
    })
    const replies = [...before]
    const beganMs = cluster.clock.nowMs()
    while (!isOver) {
      replies.push(...asked())
      await cluster.clock.pass(1)
    }
    const tookMs = cluster.clock.nowMs() - beganMs
    assert(tookMs < 50, `${tookMs} ms`)
    assert.equal(leader.replica.status.role, 'follower')
    replies.push(...asked())
    await cluster.until('every request has a reply', () => replies.every(({ length }) => length > 0), 200)
    for (const [reply, ...more] of replies) {
      assert.equal(reply?.kind, 'granted')
      assert.deepEqual(more, [])
    }
  })

  it('chooses a running node, not a stopped one with the same log', async () => {
    for (const dies of [0, 1]) {
      const cluster = await HandDrivenCluster.start(3)
      const leader = await cluster.leader()
      await cluster.agree()
      const others = cluster.nodes.filter((node) => node !== leader)
      others[dies]!.crash()
      const beganMs = cluster.clock.nowMs()
      const done = leader.replica.transferLeadership()
      await cluster.until('the other leads', () => others[1 - dies]!.replica.status.serving)
      await done
      assert(cluster.clock.nowMs() - beganMs < 200, `${cluster.clock.nowMs() - beganMs} ms`)
    }
  })

  it('ends at once on a follower, and if there is no other node', async () => {
    const cluster = await HandDrivenCluster.start(3)
    const leader = await cluster.leader()
    const [one, other] = cluster.nodes.filter((node) => node !== leader)
    await one!.replica.transferLeadership()
    one!.crash()
    other!.crash()
    await leader.replica.transferLeadership()
  })

  it('ends as soon as it has failed', async () => {
    const cluster = await HandDrivenCluster.start(3)
    const leader = await cluster.leader()
    await cluster.agree()
    cluster.copies = (item) => (item.kind === 'raft' && item.message.kind === 'timeout_now' ? 0 : 1)
    const beganMs = cluster.clock.nowMs()
    let tookMs: number | undefined
    void leader.replica.transferLeadership().then(() => {
      tookMs = cluster.clock.nowMs() - beganMs
    })
    await cluster.clock.pass(1)
    for (const peer of [1, 2, 3]) leader.replica.onDisconnected(peer)
    await cluster.clock.pass(1)
    assert(tookMs !== undefined, 'the stream to the transferee has broken')
    assert.equal(leader.replica.status.role, 'leader')
  })

  it('does not count proposals of its first step as proposed', async () => {
    const cluster = await HandDrivenCluster.start(3)
    const leader = await cluster.leader()
    cluster.copies = (item) => (item.kind === 'raft' && item.message.kind === 'timeout_now' ? 0 : 1)
    const replies = leader.submit(open(101, TTL_MS), open(102, TTL_MS))
    cluster.clock.soon(() => leader.replica.transferTo(leader.id === 1 ? 2 : 1, () => undefined))
    // The repetition after a second is not what adds it to the log.
    await cluster.until('both are served once the transfer is given up', () => replies.length === 2, 700)
    assert.deepEqual(
      replies.map(({ kind }) => kind),
      ['opened', 'opened'],
    )
  })

  /** Loses every TimeoutNow. Returns a function with their number. */
  function losingTimeouts(cluster: HandDrivenCluster): () => number {
    let lost = 0
    cluster.copies = (item) => {
      if (item.kind !== 'raft' || item.message.kind !== 'timeout_now') return 1
      lost++
      return 0
    }
    return () => lost
  }

  it('begins in the next tick if another one was given up in this tick', async () => {
    const cluster = await HandDrivenCluster.start(3)
    const leader = await cluster.leader()
    const lost = losingTimeouts(cluster)
    leader.replica.transferTo(leader.id === 1 ? 2 : 1, () => void leader.replica.transferLeadership())
    await cluster.until('the second transferee is notified', () => lost() === 2, 3_000)
  })

  it('is given up when the transferee does not reply, and requests are served again', async () => {
    const cluster = await HandDrivenCluster.start(3)
    const leader = await cluster.leader()
    const lost = losingTimeouts(cluster)
    const done = leader.replica.transferLeadership()
    await cluster.until('the transfer begins', () => leader.replica.status.transferring, 3_000)
    const replies = leader.submit(open(101, TTL_MS))
    await cluster.until('the request is served', () => replies.length === 1, 3_000)
    await done
    assert.equal(lost(), 1)
    assert.equal(leader.replica.status.role, 'leader')
  })

  it('lets waiting requests go first if it is repeated as soon as it has failed', async () => {
    const cluster = await HandDrivenCluster.start(3)
    const leader = await cluster.leader()
    const transferee = cluster.nodes.find((node) => node !== leader)!
    const lost = losingTimeouts(cluster)
    // It is refused until the end of the tick in which another one was given up.
    const begin = (): void =>
      leader.replica.transferTo(transferee.id, (reason) =>
        reason === 'too_soon' ? cluster.clock.after(1, begin) : begin(),
      )
    begin()
    await cluster.until('the transfer begins', () => leader.replica.status.transferring, 3_000)
    const replies = leader.submit(open(101, TTL_MS))
    await cluster.until('the request is served', () => replies.length === 1, 3_000)
    assert.ok(lost() <= 2, `${lost()} transfers have failed`)
  })
})
