import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { LeaderView } from '../../../../src/client/reading/operator.js'
import { nextIncarnationOf } from '../../../../src/cluster/recovery/next-incarnation.js'

const THREE = { id: 3, clusterId: 'blue' }

/** What the leader lists: these voters, and these learners. */
function seen(voters: number[], learners: number[] = [], changing = false): LeaderView {
  const member = (voter: boolean) => (id: number) => ({ id, voter })
  const members = [...voters.map(member(true)), ...learners.map(member(false))]
  return { clusterId: 'blue', changing, members } as unknown as LeaderView
}

describe('a node without its data', () => {
  it('continues as the incarnation after its last one, with a vote if that had one', () => {
    assert.deepEqual(nextIncarnationOf(THREE, seen([1, 2, 3])), { nodeId: 1_003, votes: true })
    assert.deepEqual(nextIncarnationOf(THREE, seen([1, 2], [1_003])), { nodeId: 2_003, votes: false })
    assert.deepEqual(nextIncarnationOf(THREE, seen([1, 2, 3], [1_003])), { nodeId: 2_003, votes: true })
  })

  it('can not rejoin a cluster that it is not a member of', () => {
    assert.throws(() => nextIncarnationOf(THREE, seen([1, 2])), { name: 'CannotRejoinError' })
    const green = { ...THREE, clusterId: 'green' }
    assert.throws(() => nextIncarnationOf(green, seen([1, 2, 3])), { name: 'CannotRejoinError' })
  })

  it('waits while it is being removed, because that may be undone', () => {
    assert.equal(nextIncarnationOf(THREE, seen([1, 2], [], true)), undefined)
  })
})
