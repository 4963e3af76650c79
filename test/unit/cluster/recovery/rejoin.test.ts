import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { RefusedError } from '../../../../src/client/errors.js'
import type { LeaderView } from '../../../../src/client/reading/operator.js'
import { Rejoin } from '../../../../src/cluster/recovery/rejoin.js'
import type { NodeConfig } from '../../../../src/platform/config/config.js'

const CONFIG = { id: 3, peer: 'three:1', client: 'three:2' } as NodeConfig

/** Lists the members that a test sets, and records requests. */
class ScriptedLeader {
  readonly requests: string[] = []
  wasMember = false
  /** The members that are connected. */
  running: number[] = []
  /** Of the next request. */
  refusal: RefusedError | undefined
  isReachable = true
  #seen = seen([1, 2])
  readonly rejoining = new Rejoin(
    {
      members: async () => {
        if (!this.isReachable) throw new RefusedError('NO_LEADER', 'cut off')
        const members = this.#seen.members.map((each) => {
          return { ...each, connected: this.running.includes(each.id) }
        })
        return { ...this.#seen, members }
      },
      change: async (method, request) => {
        this.requests.push(`${method} ${(request as { id: number }).id}`)
        const { refusal } = this
        this.refusal = undefined
        if (refusal !== undefined) throw refusal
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
  const member = (voter: boolean) => (id: number) => ({ id, voter, peerAddress: id === 3 ? CONFIG.peer : '' })
  const members = [...voters.map(member(true)), ...learners.map(member(false))]
  return { clusterId: 'blue', leader: 1, changing, members } as unknown as LeaderView
}

describe('a node that rejoins as its next incarnation', () => {
  it('removes no voter: it becomes a learner, and has rejoined when its promotion is committed', async () => {
    const leader = new ScriptedLeader()
    await leader.step([1, 2, 3])
    await leader.step([1, 2, 3], [1_003])
    assert.equal(await leader.step([1, 2, 1_003], [], true), undefined)
    assert.equal(await leader.step([1, 2, 1_003]), 'rejoined')
    assert.deepEqual(leader.requests, ['addMember 1003', 'promoteMember 1003'])
  })

  it('gives up after 30 s of reports that its node runs elsewhere, and changes nothing', async () => {
    for (const other of [3, 2_003]) {
      const leader = new ScriptedLeader()
      leader.running = [other]
      for (let k = 0; k < 60; k++) await assert.rejects(leader.step([1, 2, other]), /is running elsewhere/)
      assert.equal(await leader.step([1, 2, other]), 'runs elsewhere')
      assert.deepEqual(leader.requests, [])
    }
  })

  it('outlasts the connection of its own dead process, however long it is cut off meanwhile', async () => {
    const leader = new ScriptedLeader()
    leader.running = [3]
    for (let k = 0; k < 20; k++) await assert.rejects(leader.step([1, 2, 3]), /is running elsewhere/)
    leader.isReachable = false
    for (let k = 0; k < 200; k++) await assert.rejects(leader.step([1, 2, 3]), /cut off/)
    leader.isReachable = true
    leader.running = []
    for (let k = 0; k < 20; k++) assert.equal(await leader.step([1, 2, 3]), undefined)
    assert.deepEqual(leader.requests, [], 'the other process may only be restarting')
    await leader.step([1, 2, 3])
    assert.deepEqual(leader.requests, ['addMember 1003'])
  })

  for (const code of ['BUSY', 'INVALID'] as const) {
    it(`removes nobody because of the refusal ${code}`, async () => {
      const leader = new ScriptedLeader()
      leader.refusal = new RefusedError(code, 'the node was not added')
      await assert.rejects(leader.step([1, 2, 3]), { code })
      assert.deepEqual(leader.requests, ['addMember 1003'])
    })
  }

  it('is added again if its addition was undone, also after a restart', async () => {
    const leader = new ScriptedLeader()
    await leader.step([1, 2], [1_003], true)
    assert.equal(await leader.step([1, 2]), undefined, 'a new leader does not have the change')
    assert.deepEqual(leader.requests, ['addMember 1003'])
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
