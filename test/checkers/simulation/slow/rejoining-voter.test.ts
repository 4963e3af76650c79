import assert from 'node:assert/strict'
import { it } from 'node:test'
import { SlowPhase } from './slow-phase.js'

for (const [when, seed] of [
  ['begins', 625],
  ['ends', 955],
])
  it(`opens a session in two writes of 2 s, when a change of the voters ${when}`, async () => {
    const { breach, counts } = await new SlowPhase({ seed }).run()
    assert.deepEqual([breach, counts.slowVoterChanges], [undefined, 1])
  })
