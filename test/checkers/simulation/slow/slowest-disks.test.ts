import assert from 'node:assert/strict'
import { it } from 'node:test'
import { SlowPhase } from './slow-phase.js'

const WRITE_MS = 6_000

for (const voters of [3, 5])
  it(`keeps the locks of punctual holders while the writes of all ${voters} nodes take 6 s`, async () => {
    for (let seed = 1; seed <= 4; seed++) {
      const { breach, counts } = await new SlowPhase(
        { seed },
        {
          machines: Array(voters).fill({ syncMs: { min: 0.9 * WRITE_MS, max: WRITE_MS }, pauseMs: 0 }),
          latencyMs: 1,
          leaderFate: undefined,
          voterChange: undefined,
          ttlMs: 10_000,
          newTermsMax: 0,
          requestsWithinMs: 2.1 * WRITE_MS,
        },
      ).run()
      assert.equal(breach, undefined)
      assert.ok(counts.slowRequests! > 0)
    }
  })
