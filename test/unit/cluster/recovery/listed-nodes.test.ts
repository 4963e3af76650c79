import assert from 'node:assert/strict'
import { it } from 'node:test'
import { nonMembersOf } from '../../../../src/cluster/recovery/listed-nodes.js'

it('reports a listed node that never was a member at once, and one that may be rejoining only later', () => {
  const nonMembers = nonMembersOf([{ id: 2 }, { id: 3 }, { id: 4 }])
  assert.deepEqual(nonMembers([1, 2, 3], 0), [{ id: 4 }])
  assert.deepEqual(nonMembers([1, 2, 4], 5_000), [])
  assert.deepEqual(nonMembers([1, 2, 4, 1_003], 10_000), [])
  assert.deepEqual(nonMembers([1, 2, 4], 35_000), [])
  assert.deepEqual(nonMembers([1, 2, 4], 40_000), [{ id: 3 }])
})
