import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { describe, it } from 'node:test'
import { FEATURE_LEVEL } from '../../../src/machine/cluster/feature-level.js'
import { rulesAt } from '../../../src/machine/rules-by-level.js'

const SOURCES = new URL('../../../../src/machine/', import.meta.url)
const COMPARISON = /\blevel (<|>|<=|>=|===|!==) | (<|>|<=|>=|===|!==) [\w.#]*\blevel\b/

describe('the rules of the machine', () => {
  it('are the only thing that is selected by comparing the level', () => {
    const files = readdirSync(SOURCES, { recursive: true, encoding: 'utf8' }).filter((file) =>
      /(?<!generated)\.ts$/.test(file),
    )
    const comparing = files.filter((file) => COMPARISON.test(readFileSync(new URL(file, SOURCES), 'utf8')))
    assert.deepEqual(comparing, ['rules-by-level.ts'])
  })

  it('are all in force at the newest level', () => {
    const rules = rulesAt(FEATURE_LEVEL)
    assert.equal(Object.values(rules).includes(false), false)
    assert.equal(rules.missingCommands.size, 0)
  })

  it('lack each command below the level that introduced it', () => {
    const missingAt = (level: number) => [...rulesAt(level).missingCommands].sort()
    const since8 = ['advanceSchedules', 'setDeadlines', 'runSchedule', 'forgetSchedule', 'forgetResults']
    const since7 = [...since8, 'finish', 'settle']
    const since5 = [...since7, 'openOperator', 'revokeCertificates']
    const since4 = [...since5, 'acquireAny', 'resize']
    const since3 = [...since4, 'keepAliveSessions', 'openAdapter', 'swap', 'grantLease']
    const expected = [[...since3, 'setResultQuota'], since3, since4, since5, since7, since7, since8, []]
    assert.deepEqual(
      [1, 2, 3, 4, 5, 6, 7, 8].map(missingAt),
      expected.map((ops) => ops.sort()),
    )
  })
})
