import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { LeaderView } from '../../../../src/client/reading/operator.js'
import { Rejoin } from '../../../../src/cluster/recovery/rejoin.js'
import type { NodeConfig } from '../../../../src/platform/config/config.js'

const CONFIG = { id: 3, peer: 'three:1', client: 'three:2' } as NodeConfig

/** Lists the members that a test sets, and records requests. */
class ScriptedLeader {
  readonly requests: string[] = []
  wasMember = false
  #seen = seen([1, 2])
  readonly rejoining = new Rejoin(
    {
      members: async () => this.#seen,
      change: async (method, request) => {
        this.requests.push(`${method} ${(request as { id: number }).id}`)
      },
    },
    CONFIG,
    { member: 1_003, votes: true, wasMember: () => this.wasMember },
  )

  step(voters: number[], learners: number[] = [], changing = false) {
    this.#seen = seen(voters, learners, changing)
    return this.rejoining.step()
  }
}

function seen(voters: number[], learners: number[] = [], changing = false): LeaderView {
  const member = (voter: boolean) => (id: number) => ({ id, voter, connected: false })
  const members = [...voters.map(member(true)), ...learners.map(member(false))]
  return { clusterId: 'blue', leader: 1, changing, members } as unknown as LeaderView
}

describe('a node that rejoins as its next incarnation', () => {
  it('replaces the incarnation before it, in steps', async () => {
    const leader = new ScriptedLeader()
    await leader.step([1, 2, 3])
    await leader.step([1, 2])
    await leader.step([1, 2], [1_003])
    assert.equal(await leader.step([1, 2, 1_003]), 'rejoined')
    assert.deepEqual(leader.requests, ['removeMember 3', 'addMember 1003', 'promoteMember 1003'])
  })

  it('is added again if its addition was undone, also after a restart', async () => {
    const leader = new ScriptedLeader()
    await leader.step([1, 2], [1_003], true)
    assert.equal(await leader.step([1, 2]), undefined, 'a new leader does not have the change')
    assert.deepEqual(leader.requests, ['promoteMember 1003', 'addMember 1003'])
    const restarted = new ScriptedLeader()
    assert.equal(await restarted.step([1, 2]), undefined)
    assert.deepEqual(restarted.requests, ['addMember 1003'])
  })

  it('stays out if it was removed, according to the leader or to its own disk', async () => {
    const leader = new ScriptedLeader()
    await leader.step([1, 2], [1_003])
    assert.equal(await leader.step([1, 2]), 'removed')
    const restarted = new ScriptedLeader()
    restarted.wasMember = true
    assert.equal(await restarted.step([1, 2]), 'removed')
  })
})

it('a node counts as stuck if it is not a member after half a minute, but not while it catches up', () => {
  const operator = {} as ConstructorParameters<typeof Rejoin>[0]
  const rejoining = (wasMember: boolean): Rejoin =>
    new Rejoin(operator, CONFIG, { member: 1_003, votes: true, wasMember: () => wasMember })
  assert.equal(rejoining(false).isStuckAfter(29_000), false)
  assert.equal(rejoining(false).isStuckAfter(30_000), true)
  assert.equal(rejoining(true).isStuckAfter(600_000), false)
})
