// runner: long
import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { FEATURE_LEVEL } from '../../../src/machine/cluster/feature-level.js'
import { effort } from '../../support/full-run.js'
import { judgeSeed } from './judge.js'
import { violationText } from './violation.js'

describe('schedules, judged by the manual', () => {
  for (let seed = 1; seed <= effort(2, 200); seed++)
    it(`keep the four rules in the story of seed ${seed}`, async () => {
      const violations = await judgeSeed({ seed, level: FEATURE_LEVEL })
      assert.equal(violations.length, 0, violations.slice(0, 5).map(violationText).join('\n'))
    })
})
