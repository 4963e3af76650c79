import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { oneRole, parseRules, prefixNotes, ruleWarnings } from '../../../src/cli/rules.js'
import { parseVerb, ruleOf, ruleText } from '../../../src/client/reading/policy.js'
import { AccessRules } from '../../../src/machine/access/access-rules.js'
import { DEFAULT_USER_QUOTA } from '../../../src/machine/commands/generated.js'
import fc from '../../support/fast-check.js'

describe('a rule on the command line', () => {
  it('has verbs and one literal prefix', () => {
    const cases = {
      'acquire,read:orders/': ['deny acquire:orders/', 'deny read:orders/'],
      backup: ['deny backup'],
      'read:app:locks:': ['deny read:app:locks:'],
      'read:a\\,b\\*\\ ': ['deny read:a,b* '],
      'read:my jobs/\\;a/\\ b': ['deny read:my jobs/;a/ b'],
      'read:CORP\\jobs': ['deny read:CORP\\jobs'],
    }
    for (const [typed, rules] of Object.entries(cases))
      assert.deepEqual(parseRules(true, typed).map(ruleText), rules)
  })

  it('is refused with the cause if it would not apply as it was meant', () => {
    const cases = {
      'acquire:payroll/,hr/': /one prefix: repeat the option/,
      'acquire:payroll/,read:hr/': /one prefix/,
      'acquire:payroll/ hr/': /one prefix/,
      'acquire:payroll/\nhr/': /one prefix/,
      'acquire:payroll/;hr/': /one prefix/,
      'acquire:payroll/ | hr/': /one prefix/,
      'acquire:{payroll,hr}/': /one prefix/,
      'acquire:payroll/*': /not a pattern/,
      'acquire:*/payroll': /not a pattern/,
      'acquire: payroll/': /white space/,
      'acquire:payroll/\r': /white space/,
      'read,backup:payroll/': /"backup" is about the whole cluster/,
      'admin:payroll/': /"admin" is about the whole cluster/,
      'members:1': /"members" is about the whole cluster/,
      'acquire:': /Write verbs/,
      'write:payroll/': /Verbs are acquire/,
    }
    for (const [typed, message] of Object.entries(cases))
      assert.throws(() => parseRules(true, typed), message, typed)
  })

  it('causes a warning if it only looks like a list or a pattern, or was stored and has no effect', () => {
    const warningsOf = (verb: string, prefix: string) =>
      ruleWarnings('app', [ruleOf(true, parseVerb(verb)!, prefix)])
    for (const prefix of ['payroll/,hr/', 'payroll/ hr/', 'a;b', 'a|b', '^a', '"a"', 'a[0-9]'])
      assert.match(warningsOf('read', prefix).join(), /is one literal prefix/, prefix)
    assert.match(warningsOf('backup', 'a').join(), /has no effect with a prefix/)
    assert.match(warningsOf('acquire', 'read:payroll/').join(), /verbs are separated by commas/)
    assert.deepEqual(warningsOf('read', 'eu-1.app:orders/ü_'), [])
  })

  it('gets a note if its prefix ends within a word', () => {
    assert.match(
      prefixNotes(parseRules(false, 'acquire,read:acme')).join('\n'),
      /^note: the prefix "acme" also covers.*"acme2\/".*$/,
    )
    for (const text of ['read:acme/', 'read:app:locks:', 'read'])
      assert.deepEqual(prefixNotes(parseRules(false, text)), [])
  })

  it('names one role with each option', () => {
    assert.throws(() => oneRole('app,no-payroll'), /Repeat the option/)
    assert.equal(oneRole('cn=ops\\,ou=groups'), 'cn=ops,ou=groups')
  })
})

describe('a listing', () => {
  it('says that no name or every name is hidden only if that is so', async () => {
    const prefix = fc.stringMatching(/^[ab]{0,3}$/)
    const rule = fc.record({
      effect: fc.constantFrom('allow', 'deny'),
      verb: fc.constantFrom('read', 'watch'),
      prefix,
    })
    const endings = ['', 'a', 'b'].flatMap((x) =>
      ['', 'a', 'b'].flatMap((y) => ['', 'a', 'b'].map((z) => x + y + z)),
    )
    await fc.assert(
      fc.property(fc.array(rule, { maxLength: 5 }), prefix, (all, asked) => {
        const roles = [all.slice(0, 2), all.slice(2)].map((rules, k) => ({
          name: `${k}`,
          rules,
          quota: DEFAULT_USER_QUOTA,
        }))
        const rules = new AccessRules({ isEnabled: true, roles, users: [], tokens: [] })
        const principal = { name: 'ann', roles: ['0', '1'] }
        const readable = endings.map((end) => rules.authorize(principal, 'read', asked + end).isAllowed)
        const hidden = rules.hiddenFrom(principal, asked)
        assert.equal(hidden === 'none', !readable.includes(false))
        if (hidden === 'all') assert.ok(!readable.includes(true))
      }),
    )
  })
})
