import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { describe, it } from 'node:test'
import { FEATURE_LEVEL } from '../../../src/machine/cluster/feature-level.js'
import { LIMITS, LIMITS_BY_LEVEL } from '../../../src/machine/commands/limits.js'

describe('the limits and work budgets of the state machine', () => {
  it('are listed for each feature level', () => {
    const levels = Array.from({ length: FEATURE_LEVEL }, (_, k) => String(k + 1))
    assert.deepEqual(Object.keys(LIMITS_BY_LEVEL), levels)
  })

  it('are not replaced by those of a later level', () => {
    for (const limits of Object.values(LIMITS_BY_LEVEL)) assert.deepEqual({ ...LIMITS, ...limits }, LIMITS)
  })

  it('stay as they were released', () => {
    const text = JSON.stringify(Object.entries(LIMITS_BY_LEVEL[1]).sort())
    assert.equal(
      createHash('sha256').update(text).digest('hex').slice(0, 16),
      '6969ec20f316e666',
      'A number of level 1 has changed, so old logs would give other results. Add a key to the newest level instead.',
    )
  })
})
