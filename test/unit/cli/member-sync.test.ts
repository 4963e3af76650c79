import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { MemberSync } from '../../../src/cli/member-sync.js'
import { UnreachableError } from '../../../src/client/errors.js'

/** `state` has a word for each member: its id, and then d if it is down, b if it is behind, and l if it is a learner. */
async function sync(
  state: string,
  listed: number[],
  { beforeRollout = false, running = [], clusterId = 'c' } = {},
) {
  let members = state.split(' ').map((word) => ({
    id: Number.parseInt(word, 10),
    voter: !word.includes('l'),
    connected: !word.includes('d'),
    matchIndex: word.includes('b') ? 3 : 9,
  }))
  const changes: string[] = []
  const operator = {
    members: async () => ({ clusterId: 'c', lastIndex: 9, changing: false, members }),
    change: async (method: string, { id }: { id: number }) => {
      changes.push(`${method.replace('Member', '')} ${id}`)
      members = members.filter((member) => member.id !== id)
      if (method !== 'removeMember')
        members.push({ id, voter: method === 'promoteMember', connected: true, matchIndex: 9 })
    },
  }
  const identify = async ({ id }) => {
    const nodeId = running.find((member) => member % 1_000 === id)
    if (nodeId === undefined) throw new UnreachableError('refused')
    return { clusterId: 'c', nodeId }
  }
  const nodes = listed.map((id) => ({ id, peer: `n${id}:1`, client: `n${id}:2` }))
  const syncing = new MemberSync({ clusterId, nodes, beforeRollout, operator, identify })
  for (;;) {
    const outcome = await syncing.step()
    if (outcome.kind !== 'changed') return { changes, waitsFor: outcome.message }
  }
}

describe('members sync', () => {
  it('adds each node that runs as the member that it is, and waits for the others', async () => {
    assert.deepEqual(await sync('1 2002 3', [1, 2, 3, 4, 5], { running: [1005] }), {
      changes: ['add 1005', 'promote 1005'],
      waitsFor: 'node 4 does not reply at n4:2; start it',
    })
  })

  it('removes dead members first, and live ones when their successors vote', async () => {
    assert.deepEqual((await sync('1 2 3d', [1, 4, 5], { running: [4] })).changes, [
      'remove 3',
      'add 4',
      'promote 4',
    ])
    assert.deepEqual(await sync('1 2 4', [1, 4, 5], { running: [5] }), {
      changes: ['add 5', 'promote 5', 'remove 2'],
      waitsFor: undefined,
    })
  })

  it('refuses the configuration of another cluster', async () => {
    await assert.rejects(sync('1 2 3', [1], { clusterId: 'd' }), { exitCode: 78, message: /'c', not 'd'/ })
  })

  for (const [state, size, changes] of [
    ['1 2 3', 3, []],
    ['1 2 1003d', 3, []],
    ['1d 2 3 4 5', 5, []],
    ['1 2 3', 5, []],
    ['1', 1, []],
    ['1 2 3 4 1005d', 3, ['remove 1005', 'remove 4']],
  ] as const)
    it(`allows a rollout from ${state} to ${size} nodes`, async () => {
      const listed = Array.from({ length: size }, (_, k) => k + 1)
      const outcome = await sync(state, listed, { beforeRollout: true, running: listed })
      assert.deepEqual(outcome, { changes, waitsFor: undefined })
    })

  for (const [state, size, reason] of [
    ['1d 2 3', 3, /only 1 of 3 voters .*node 1 is down, node 3 would be restarted/],
    ['1 1002b 3', 3, /node 2#1 is behind/],
    ['1001l 2 3', 3, /only 1 of 2 voters/],
    ['1d 2d 3 4 5', 5, /only 2 of 5 voters/],
    ['1 2d 3 4 5', 3, /node 2 is down/],
    ['1d 2 3', 1, /node 1 is down/],
  ] as const)
    it(`refuses a rollout from ${state} to ${size} nodes, and removes nobody`, async () => {
      const listed = Array.from({ length: size }, (_, k) => k + 1)
      const { changes, waitsFor } = await sync(state, listed, { beforeRollout: true })
      assert.deepEqual(changes, [])
      assert.match(waitsFor, reason)
    })
})
