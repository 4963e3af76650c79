import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { type CheckedParts, checksOf } from '../../../src/server/readiness.js'
import { open } from '../machine/commands.js'
import { HandDrivenCluster } from './hand-driven-cluster.js'
import { ask, cycle, withOneLeftBehind } from './left-behind.js'

function checks(replica: CheckedParts['replica'], readings: CheckedParts['reserves']['readings'] = []) {
  return checksOf({ replica, reserves: { readings }, fencedOff: () => '', certificateExpiresMs: 0 })
}

function failed(replica: CheckedParts['replica']): string[] {
  return checks(replica).flatMap(({ name, problem }) => (problem === undefined ? [] : [name]))
}

describe('the readiness of a node', () => {
  for (const isRestarted of [true, false])
    it(`fails until a snapshot has arrived, after ${isRestarted ? 'a restart' : 'a partition'}`, async () => {
      const { cluster, leader, lost } = await withOneLeftBehind(100)
      if (isRestarted) await lost.restart()
      else await cluster.clock.pass(5_000)
      cluster.copies = ({ kind }) => (kind === 'snapshot_chunk' ? 0 : 1)
      cluster.heal()
      await cluster.until('it knows the leader', () => lost.replica.status.leader === leader.id)
      assert.deepEqual(failed(lost.replica), ['caught-up'])
      assert.equal(lost.replica.lag.entries, leader.replica.status.commitIndex - lost.replica.appliedIndex)

      cluster.copies = () => 1
      await cluster.agree()
      for (let k = 0; k < 20; k++) {
        await cycle(cluster, leader)
        for (const { replica } of cluster.nodes) assert.deepEqual(failed(replica), [])
      }
    })

  for (const isIdle of [true, false])
    it(`${isIdle ? 'passes' : 'fails'} after an orderly restart if ${isIdle ? 'no' : 'an'} entry was missed`, async () => {
      const cluster = await HandDrivenCluster.start(3)
      const leader = await cluster.leader()
      await cluster.clock.pass(1_000)
      const follower = cluster.nodes.find((node) => node !== leader)!
      await Promise.all([follower.replica.checkpoint(), cluster.clock.pass(100)])
      follower.crash()
      if (!isIdle) await ask(cluster, leader, open(1))
      cluster.copies = (item) =>
        item.kind === 'raft' && item.message.kind === 'append_entries' && item.message.entries.length > 0
          ? 0
          : 1
      await follower.boot()
      assert.equal(follower.replica.appliedIndex, follower.replica.status.lastIndex)
      cluster.heal()
      await cluster.until('it knows the leader', () => follower.replica.status.leader === leader.id)
      assert.deepEqual(failed(follower.replica), isIdle ? [] : ['caught-up'])
      assert.equal(follower.servedClients.isUpToDate, isIdle)
    })

  it('fails without a vote, and passes with little memory', async () => {
    const cluster = await HandDrivenCluster.start(3)
    const leader = await cluster.leader()
    const [learner, voter] = cluster.nodes.filter((node) => node !== leader)
    leader.replica.reconfigure(
      { voters: [leader.id, voter!.id].sort(), learners: [learner!.id] },
      assert.fail,
    )
    await cluster.clock.pass(500)
    assert.deepEqual(failed(learner!.replica), ['voter'])

    const memory = checks(leader.replica, [{ resource: 'memory', freeBytes: 1, reserveBytes: 2 }]).at(-1)!
    assert.equal(memory.problem, undefined)
    assert.match(memory.note!, /low: 1 bytes are free/)
  })
})
