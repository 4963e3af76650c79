import assert from 'node:assert/strict'
import { test } from 'node:test'
import { MemberCalls } from '../../../../src/service/calls/member-calls.js'
import { StateReads } from '../../../../src/service/requests/state-reads.js'
import { HandDrivenCluster } from '../../replica/hand-driven-cluster.js'
import { anonymousCaller } from '../../service/anonymous-caller.js'

async function atFollower() {
  const cluster = await HandDrivenCluster.start(3)
  const leader = await cluster.leader()
  await cluster.agree()
  const { servedClients, id } = cluster.nodes.find((node) => node !== leader)!
  return { cluster, leader, id, servedClients, requests: servedClients.context.leaderRequests }
}

test('a follower gets the reply to a transfer from the node that no longer leads', async () => {
  const { cluster, id, requests } = await atFollower()
  const transferred = requests.ask({ op: 'transfer', id }, 'transferred')
  await cluster.clock.pass(1_000)
  assert.equal((await transferred).leader, id)
})

test('forwarded requests whose replies are lost are limited in number and in time', async () => {
  const { cluster, requests } = await atFollower()
  cluster.copies = ({ kind }) => (kind === 'member_reply' ? 0 : 1)
  const list = () => requests.ask({ op: 'list' }, 'listed')
  const lost = Array.from({ length: 64 }, () => assert.rejects(list(), { code: 'NO_LEADER' }))
  await assert.rejects(list(), { code: 'NOT_LEADER' })
  await cluster.clock.pass(10_001)
  await Promise.all(lost)
})

test('a follower that may have missed a change of the access policy forwards no change (P12)', async () => {
  const { cluster, leader, id, servedClients } = await atFollower()
  cluster.copies = ({ kind }, _, to) => (kind === 'raft' && to === id ? 0 : 1)
  const calls = new MemberCalls(servedClients, new StateReads(servedClients))
  const refused = assert.rejects(calls.removeMember({ id }, anonymousCaller(servedClients.context.replica)), {
    code: 'NO_LEADER',
  })
  await cluster.clock.pass(10_000)
  await refused
  assert.deepEqual(leader.replica.status.config.voters, [1, 2, 3])
})
