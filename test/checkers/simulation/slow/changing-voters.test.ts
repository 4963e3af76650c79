// runner: full-only
import assert from 'node:assert/strict'
import { it } from 'node:test'
import { effort } from '../../../support/full-run.js'
import { SlowPhase } from './slow-phase.js'

const MACHINE = { syncMs: { min: 1_980, max: 2_000 }, pauseMs: 0 }

for (const voterChange of ['added', 'removed', 'rejoined'] as const)
  it(`opens sessions and keeps locks while a voter is ${voterChange} and writes take 2 s`, async () => {
    for (let seed = 1; seed <= effort(voterChange === 'removed' ? 20 : 3, 50); seed++) {
      const machines = Array(seed % 2 === 1 ? 3 : 5).fill(MACHINE)
      const conditions = { machines, latencyMs: 1, voterChange, ttlMs: 10_000, newTermsMax: 0 }
      const { breach, counts } = await new SlowPhase({ seed }, conditions).run()
      assert.deepEqual([breach, counts.slowVoterChanges], [undefined, 1], `seed ${seed}`)
    }
  })
