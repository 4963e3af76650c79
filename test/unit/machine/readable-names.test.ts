import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { AccessRules } from '../../../src/machine/access/access-rules.js'
import { NameRanges } from '../../../src/machine/access/name-ranges.js'
import type { PolicyRule } from '../../../src/machine/commands/command.js'
import { DEFAULT_PRINCIPAL, DEFAULT_USER_QUOTA } from '../../../src/machine/commands/generated.js'
import fc from '../../support/fast-check.js'
import { effort } from '../../support/full-run.js'
import { acquire, namesQuery } from './commands.js'
import { allow, deny, GuardedMachine, NOTHING, named } from './guarded-machine.js'

const letters = fc.string({ unit: fc.constantFrom('a', 'b', '\uffff'), maxLength: 4 })
const anyRules = fc.array(
  fc.record({ effect: fc.constantFrom('allow', 'deny'), verb: fc.constant('read'), prefix: letters }),
  { maxLength: 6 },
) as fc.Arbitrary<PolicyRule[]>

describe('the names that a client may read', () => {
  const mayRead = (rules: readonly PolicyRule[], name: string): boolean => {
    const matching = rules.filter(({ prefix }) => name.startsWith(prefix))
    return (
      matching.some(({ effect }) => effect === 'allow') && matching.every(({ effect }) => effect === 'allow')
    )
  }

  it('are listed in order, and no others', async () => {
    await fc.assert(
      fc.property(
        anyRules,
        fc.uniqueArray(letters.filter((name) => name !== '')),
        letters,
        (rules, names, prefix) => {
          const machine = new GuardedMachine({ ann: rules })
          names.forEach((name, slot) => {
            machine.do(acquire(1, { slot, names: [name] }))
          })
          const page = machine.names({ ...namesQuery(prefix, '', 100), principal: named('ann') })
          const expected = names.filter((name) => name.startsWith(prefix) && mayRead(rules, name)).sort()
          assert.deepEqual(
            [...page.views].map(({ name }) => name),
            expected,
          )
        },
      ),
    )
  })

  it('are the same if the rules are spread over several roles', async () => {
    await fc.assert(
      fc.property(fc.array(anyRules, { maxLength: 4 }), anyRules, letters, (own, ofOthers, name) => {
        const roles = [ofOthers, ...own].map((rules, k) => ({
          name: `${k}`,
          rules,
          quota: DEFAULT_USER_QUOTA,
        }))
        const principal = { name: 'ann', roles: own.map((_, k) => `${k + 1}`) }
        const rules = new AccessRules({ ...NOTHING, roles })
        assert.equal(rules.authorize(principal, 'read', name).isAllowed, mayRead(own.flat(), name))
        const next = rules.readableBy(principal)(name)
        assert.ok(next === undefined || next >= name)
        assert.equal(next === name, mayRead(own.flat(), name))
      }),
      { numRuns: effort(400, 2_000) },
    )
  })

  it('are compared with prefixes in one search, however many roles the client has', (t) => {
    const roles = Array.from({ length: 16 }, (_, k) => ({
      name: `${k}`,
      rules: [allow('read', `${k}/`), deny('read', `${k}/secret`)],
      quota: DEFAULT_USER_QUOTA,
    }))
    const rules = new AccessRules({ ...NOTHING, roles })
    const searches = t.mock.method(NameRanges.prototype, 'rangeOf')
    assert.ok(
      rules.authorize({ name: 'ann', roles: roles.map(({ name }) => name) }, 'read', '15/a').isAllowed,
    )
    assert.equal(searches.mock.callCount(), 1)
  })

  it('are searched for in more steps if the hidden ones between them are long', () => {
    const prefixes = Array.from({ length: 100 }, (_, k) => `${100 + k}/`)
    const machine = new GuardedMachine({ ann: prefixes.map((prefix) => allow('read', `${prefix}a`)) })
    const hidden = prefixes.map((prefix) => prefix.padEnd(512, 'z'))
    hidden.forEach((name, slot) => {
      machine.do(acquire(1, { slot, names: [name] }))
    })
    const page = machine.names({ ...namesQuery('', '', 100), principal: named('ann') })
    assert.deepEqual([[...page.views], page.skippedTo], [[], hidden[55]])
  })

  it('are found without a look at those between', () => {
    const policy = {
      ...NOTHING,
      roles: [
        {
          name: 'r',
          rules: [allow('read', 'a/'), deny('read', 'a/b'), allow('read', 'x')],
          quota: DEFAULT_USER_QUOTA,
        },
      ],
    }
    const next = new AccessRules(policy).readableBy({ name: 'ann', roles: ['r'] })
    const positions = ['', 'a/', 'a/a', 'a/b', 'a/b/c', 'b', 'x1', 'y'].map(next)
    assert.deepEqual(positions, ['a/', 'a/', 'a/a', 'a/c', 'a/c', 'x', 'x1', undefined])
    assert.equal(new AccessRules(policy).readableBy(DEFAULT_PRINCIPAL)(''), undefined)
  })
})
