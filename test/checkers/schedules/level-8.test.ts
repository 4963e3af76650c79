// runner: full-only
import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { judgeSeed } from './judge.js'
import type { ScheduleViolation } from './violation.js'

/**
 * Level 8 keeps its faults for ever, because old logs replay with them. A change in the timing of a client alters a story, so each fault
 * has spare seeds, which run only if the first one misses it.
 */
const SEEDS_BY_FAULT = {
  'a long run is not repeated': [21, 37, 18],
  'a reason is false: the run before it has not ended': [32, 9, 37],
  'a deployment costs a run': [21, 14, 8],
  'a shorter period does not apply': [32, 14, 7],
  'a run begins early': [30, 40, 5],
  'skips erase every real run': [21, 37, 9],
  'a run on request has another time': [21, 14, 9],
  'an accepted request runs nothing': [21, 37, 9],
}

const verdicts = new Map<number, Promise<ScheduleViolation[]>>()

describe('the judge of schedules, at feature level 8', () => {
  for (const [fault, seeds] of Object.entries(SEEDS_BY_FAULT))
    it(`finds that ${fault}`, async () => {
      for (const seed of seeds) {
        const violations = await verdicts.getOrInsertComputed(seed, () => judgeSeed({ seed, level: 8 }))
        if (violations.some((violation) => violation.fault === fault)) return
      }
      assert.fail(
        `none of the seeds ${seeds.join(', ')} shows it; look for others with "npm run judge -- --level 8"`,
      )
    })
})
