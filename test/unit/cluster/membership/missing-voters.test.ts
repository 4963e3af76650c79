import assert from 'node:assert/strict'
import { it } from 'node:test'
import { missingVotersText } from '../../../../src/cli/printing/missing-voters.js'

const textOf = (voters: number[], learners: number[] = []): string =>
  missingVotersText([...voters, ...learners].map((id) => ({ id, voter: voters.includes(id) }))).join('\n')

it('no voter is missing in a cluster of an odd size, also while a new node is a learner', () => {
  for (const voters of [[], [1], [1, 2, 2_003], [1, 2, 3, 4, 5]]) assert.equal(textOf(voters, [6]), '')
})

it('a voter is missing if their number is even, or if a node that has lost its disk has no vote', () => {
  assert.match(textOf([1, 2]), /only 2 of 3 voters.*Add a node/s)
  assert.match(textOf([1, 2], [2_003]), /only 2 of 3 voters.*members promote 3#2/s)
  assert.match(textOf([1, 2, 3], [1_003]), /only 2 of 3 voters/)
  assert.match(textOf([1, 2, 3], [1_004, 1_005]), /only 3 of 5 voters/)
})
