import assert from 'node:assert/strict'
import { it } from 'node:test'
import { DEFAULT_USER_QUOTA } from '../../../src/machine/commands/generated.js'
import { POLICY_VERBS } from '../../../src/machine/commands/policy.js'
import { policyChanges } from '../../../src/service/audit-log/policy-changes.js'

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

it('the changes of a policy tell all effects and verbs apart', () => {
  const rules = POLICY_VERBS.flatMap((verb) =>
    (['allow', 'deny'] as const).map((effect) => ({ effect, verb, prefix: 'a/' })),
  )
  const policyWith = (own: typeof rules) => {
    const roles = [{ name: 'shop', rules: own, quota: DEFAULT_USER_QUOTA }]
    return { isEnabled: true, roles, users: [], tokens: [] }
  }
  for (const rule of rules)
    assert.deepEqual(policyChanges(policyWith(rules.filter((each) => each !== rule)), policyWith(rules)), [
      `+ role 'shop': ${rule.effect} ${rule.verb} 'a/'`,
    ])
})

it('the changes of a policy name a role once for all its rules and limits, which a prefix can not imitate', () => {
  const policyWith = (names: number, ...prefixes: string[]) => {
    const rules = prefixes.map((prefix) => ({ effect: 'allow', verb: 'read', prefix }) as const)
    const quota = { ...DEFAULT_USER_QUOTA, names }
    return { isEnabled: true, roles: [{ name: 'shop', rules, quota }], users: [], tokens: [] }
  }
  assert.deepEqual(policyChanges(policyWith(0, 'a/', 'b/'), policyWith(5, 'b/', 'c/', 'd/')), [
    "- role 'shop': allow read 'a/'",
    "+ role 'shop': names up to 5, allow read 'c/', allow read 'd/'",
  ])
  assert.deepEqual(policyChanges(policyWith(0), policyWith(0, "a/', deny force 'b/\\")), [
    String.raw`+ role 'shop': allow read 'a/\', deny force \'b/\\'`,
  ])
})
