// runner: soak

import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { ATTACKS } from '../../../scripts/measure/attack/attacks.js'
import { AttackTarget } from '../../../scripts/measure/attack/target.js'
import { effort } from '../../soak.js'

describe('no session is lost, no leader is deposed and no process of a node ends', () => {
  let target: AttackTarget
  before(async () => {
    // The attackers share the processors with the nodes, so a renewal can take seconds on a slow machine. A refused one always fails.
    target = await AttackTarget.start(effort(false, true), effort(15_000, 5_000))
  })
  after(() => target?.[Symbol.asyncDispose]())

  for (const [name, attack] of Object.entries(ATTACKS))
    it(`${name}: ${attack.summary}`, async (t) => {
      const { problems, ...figures } = await target.suffer(name, attack)
      t.diagnostic(JSON.stringify(figures))
      assert.deepEqual(problems, [])
    })
})
