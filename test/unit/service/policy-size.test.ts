import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Policy, PolicyRule } from '../../../src/machine/commands/command.js'
import { DEFAULT_USER_QUOTA } from '../../../src/machine/commands/generated.js'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import { validatePolicy } from '../../../src/machine/commands/validate-policy.js'
import { type AccessPolicy, LockkeeperService } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { decodedLater } from '../../../src/service/messages/malformed.js'
import { policyMessage, toPolicy } from '../../../src/service/messages/policy-messages.js'

function sent(policy: AccessPolicy): AccessPolicy | undefined {
  const method = LockkeeperService.setAccessPolicy
  return decodedLater('setAccessPolicy', method.requestSerialize({ ifRevision: 0, policy }))().policy
}

/** The shortest names for as many roles of users as are allowed, and the shortest rules in the remaining bytes. */
function densestPolicy(): Policy {
  const rule: PolicyRule = { effect: 'deny', verb: 'read', prefix: 'a' }
  const roles = Array.from({ length: 36 }, (_, k) => ({
    name: k.toString(36),
    rules: [] as PolicyRule[],
    quota: DEFAULT_USER_QUOTA,
  }))
  const users = Array.from({ length: LIMITS.userRolesMax / LIMITS.rolesPerUserMax }, (_, k) => ({
    name: k.toString(36),
    roles: roles.slice(0, LIMITS.rolesPerUserMax).map(({ name }) => name),
  }))
  const bytesLeft = LIMITS.policyBytesMax - JSON.stringify({ roles, users, tokens: [] }).length
  const rules = Math.floor(bytesLeft / `${JSON.stringify(rule)},`.length)
  for (let k = 0; k < rules; k++) roles[k % roles.length]!.rules.push(rule)
  return { isEnabled: true, roles, users, tokens: [] }
}

describe('a large access policy', () => {
  it('is decoded if it is valid, however many fields it has', () => {
    const policy = densestPolicy()
    assert.equal(validatePolicy(policy), undefined)
    assert.deepEqual(toPolicy(sent(policyMessage({ policy }))).policy, policy)
  })

  it('is not decoded if it has more fields than a valid one can', () => {
    const roles = Array(56_000).fill({ name: '', rules: [], quota: undefined })
    assert.throws(() => sent({ enabled: false, roles, users: [], tokens: [] }), { code: 'INVALID' })
  })

  it('is refused before it is converted if a list is too long', () => {
    const limits = { roles: LIMITS.rolesMax, users: LIMITS.usersMax, tokens: LIMITS.accessTokensMax }
    for (const [list, max] of Object.entries(limits)) {
      const policy = {
        enabled: true,
        roles: [],
        users: [],
        tokens: [],
        [list]: Array(max + 1).fill(undefined),
      }
      assert.throws(() => toPolicy(policy), { code: 'LIMIT', message: new RegExp(`^${list} `) })
    }
  })

  it('is refused before it is converted if it has more rules than can fit', () => {
    const roles = Array(100).fill({ name: 'a', rules: Array(LIMITS.rulesPerRoleMax).fill(undefined) })
    const policy = { enabled: true, roles, users: [], tokens: [] }
    assert.throws(() => toPolicy(policy), { code: 'LIMIT', message: /^rules of all roles / })
  })
})
