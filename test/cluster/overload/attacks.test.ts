// runner: soak, alone

import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { ATTACKS } from '../../../scripts/measure/attack/attacks.js'
import { AttackTarget } from '../../../scripts/measure/attack/target.js'
import { effort } from '../../support/soak.js'

// With TLS, the attacks that make thousands of connections take several times as long.
const { 'many-connections': many, 'closed-connections': closed, ...others } = ATTACKS
const CONNECTING = { 'many-connections': many, 'closed-connections': closed }
const RUNS = effort(
  [
    { isSecure: true, attacks: others },
    { isSecure: false, attacks: CONNECTING },
  ],
  [{ isSecure: true, attacks: ATTACKS }],
)

for (const { isSecure, attacks } of RUNS)
  describe(`${isSecure ? 'with' : 'without'} TLS, no session of 5 s is lost, no leader is deposed and no process of a node ends`, () => {
    let target: AttackTarget
    before(async () => {
      target = await AttackTarget.start(isSecure)
    })
    after(() => target?.[Symbol.asyncDispose]())

    for (const [name, attack] of Object.entries(attacks))
      it(`${name}: ${attack.summary}`, async (t) => {
        const { problems, ...figures } = await target.suffer(name, attack)
        t.diagnostic(JSON.stringify(figures))
        assert.deepEqual(problems, [])
      })
  })
