import assert from 'node:assert/strict'
import { it } from 'node:test'
import { policyChanges } from '../../src/api/policy-changes.js'

it('the changes of a policy have one statement for all roles that a user gains, and one for those that it loses', () => {
  const policyWith = (...roles: string[]) => ({
    isEnabled: true,
    roles: [],
    users: [
      { name: 'ann', roles },
      { name: 'ben', roles: ['a'] },
    ],
    tokens: [],
  })
  assert.deepEqual(policyChanges(policyWith('a', 'b'), policyWith('b', 'c', 'd')), [
    "- user 'ann': role 'a'",
    "+ user 'ann': roles 'c', 'd'",
  ])
})
