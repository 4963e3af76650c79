import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { RAFT_DEFAULTS } from '../../../../raft/index.js'
import type { ChangeRefused } from '../../../../src/cluster/membership/change-refused.js'
import { open } from '../../machine/commands.js'
import type { HandDrivenNode } from '../../replica/hand-driven.js'
import { HandDrivenCluster } from '../../replica/hand-driven-cluster.js'

const ELECTION_TIMEOUT_MS = 10 * RAFT_DEFAULTS.electionTicks

async function startCluster(count: number) {
  const cluster = await HandDrivenCluster.start(count)
  const leader = await cluster.leader()
  await cluster.agree()
  /** These nodes stay connected, and their messages get lost. */
  const silent = new Set<number>()
  cluster.copies = (_item, from, to) => (silent.has(from) || silent.has(to) ? 0 : 1)
  const outcomeOf = async (change: Promise<void>, withinMs = 3 * ELECTION_TIMEOUT_MS): Promise<string> => {
    let outcome = ''
    change.then(
      () => (outcome = 'done'),
      ({ code, message }: ChangeRefused) => (outcome = `${code}: ${message}`),
    )
    await cluster.until('the change ends', () => outcome !== '', withinMs)
    return outcome
  }
  const followers = cluster.nodes.filter((node) => node !== leader).map(({ id }) => id)
  return { cluster, leader, followers, silent, outcomeOf }
}

const votersOf = ({ replica }: HandDrivenNode) => [...replica.status.config.voters].sort()

describe('a change of the voters', () => {
  for (const silentMs of [0, 3_000])
    for (const removed of ['a follower', 'the leader'])
      it(`does not remove ${removed} if that needs a voter that has been silent for ${silentMs} ms`, async () => {
        const { cluster, leader, followers, silent, outcomeOf } = await startCluster(3)
        const { term } = leader.replica.status
        silent.add(followers[0])
        await cluster.clock.pass(silentMs)
        const outcome = await outcomeOf(
          leader.membership.remove(removed === 'the leader' ? leader.id : followers[1]),
        )
        assert.match(
          outcome,
          new RegExp(`^NOT_READY: only 1 of the 2 voters .* respond \\(not node ${followers[0]}\\)`),
        )
        await cluster.clock.pass(5 * ELECTION_TIMEOUT_MS)
        assert.deepEqual(votersOf(leader), [1, 2, 3])
        assert.deepEqual([leader.replica.status.serving, leader.replica.status.term], [true, term])
        assert.equal(leader.membership.isChanging(), false)
      })

  it('removes a silent voter without waiting for it', async () => {
    const { leader, followers, silent, outcomeOf } = await startCluster(3)
    silent.add(followers[0])
    assert.equal(await outcomeOf(leader.membership.remove(followers[0]), 50), 'done')
  })

  it('goes on as soon as a majority of the new voters has responded', async () => {
    const { leader, followers, silent, outcomeOf } = await startCluster(5)
    silent.add(followers[0])
    assert.equal(await outcomeOf(leader.membership.remove(followers[1]), 50), 'done')
    assert.equal(await outcomeOf(leader.membership.remove(followers[2]), 50), 'done')
    assert.match(await outcomeOf(leader.membership.remove(followers[3])), /^NOT_READY/)
  })

  it('goes on if the voter comes back during the wait', async () => {
    const { cluster, leader, followers, silent, outcomeOf } = await startCluster(3)
    silent.add(followers[0])
    cluster.clock.after(ELECTION_TIMEOUT_MS / 2, () => silent.clear())
    assert.equal(await outcomeOf(leader.membership.remove(followers[1])), 'done')
  })

  it('counts a voter whose write takes longer than the wait', async () => {
    const { cluster, leader, followers, outcomeOf } = await startCluster(3)
    const slow = cluster.node(followers[0])
    slow.diskStalled = true
    leader.submit(open(1, 60_000))
    await cluster.clock.pass(20)
    const removal = leader.membership.remove(followers[1])
    await cluster.clock.pass(4 * ELECTION_TIMEOUT_MS)
    assert.equal(votersOf(leader).length, 2, 'the change has begun')
    slow.diskStalled = false
    await slow.sync()
    assert.equal(await outcomeOf(removal), 'done')
  })

  it('does not promote a learner that has caught up and then fallen silent, if the majority needs it', async () => {
    const { cluster, leader, followers, silent, outcomeOf } = await startCluster(2)
    leader.replica.reconfigure({ voters: [leader.id], learners: followers }, assert.fail)
    await cluster.clock.pass(100)
    silent.add(followers[0])
    assert.match(await outcomeOf(leader.membership.promote(followers[0])), /^NOT_READY: only 1 of the 2/)
    silent.clear()
    assert.equal(await outcomeOf(leader.membership.promote(followers[0])), 'done')
  })

  it('has not begun if the leader steps down during the wait', async () => {
    const { leader, followers, silent, outcomeOf } = await startCluster(3)
    silent.add(leader.id)
    const outcome = await outcomeOf(leader.membership.remove(followers[0]))
    assert.match(outcome, /^NO_LEADER: .* knows of none$/)
    assert.deepEqual(votersOf(leader), [1, 2, 3])
  })
})
