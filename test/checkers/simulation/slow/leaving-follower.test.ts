// runner: full-only
import assert from 'node:assert/strict'
import { it } from 'node:test'
import { effort } from '../../../support/full-run.js'
import { SlowPhase } from './slow-phase.js'

const MACHINE = { syncMs: { min: 1_485, max: 1_500 }, pauseMs: 0 }

for (const followerFate of ['killed', 'stopped', 'removed'] as const)
  it(`keeps the locks of the clients of a follower that is ${followerFate}, while writes take 1.5 s`, async () => {
    const machines = [MACHINE, MACHINE, MACHINE]
    const conditions = { machines, latencyMs: 1, followerFate, ttlMs: 10_000, newTermsMax: 0 }
    for (let seed = 1; seed <= (followerFate === 'removed' ? effort(20, 100) : effort(3, 50)); seed++)
      assert.equal((await new SlowPhase({ seed }, conditions).run()).breach, undefined, `seed ${seed}`)
  })

it('opens the sessions that try a follower first while it is removed, and writes take 2 s', async () => {
  const machines = Array(3).fill({ syncMs: { min: 1_980, max: 2_000 }, pauseMs: 0 })
  const conditions = { machines, latencyMs: 1, followerFate: 'removed', ttlMs: 10_000, newTermsMax: 0 }
  for (let seed = 1; seed <= effort(3, 50); seed++)
    assert.equal((await new SlowPhase({ seed }, conditions).run()).breach, undefined, `seed ${seed}`)
})
