// runner: alone

import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { ATTACKS } from '../../../scripts/measure/attack/attacks.js'
import { AttackTarget } from '../../../scripts/measure/attack/target.js'
import { fullTest } from '../../support/full-run.js'

/** These stand for greedy calls and large replies. */
const IN_CI = ['flood']

describe('with TLS, no session of 5 s is lost, no leader is deposed and no process of a node ends', () => {
  let target: AttackTarget
  before(async () => {
    target = await AttackTarget.start(true)
  })
  after(() => target?.[Symbol.asyncDispose]())

  for (const [name, attack] of Object.entries(ATTACKS))
    (IN_CI.includes(name) ? it : fullTest)(`${name}: ${attack.summary}`, async (t) => {
      const { problems, ...figures } = await target.suffer(name, attack)
      t.diagnostic(JSON.stringify(figures))
      assert.deepEqual(problems, [])
    })
})
