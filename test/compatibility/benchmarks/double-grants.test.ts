// runner: full-only

import assert from 'node:assert/strict'
import { it } from 'node:test'
import { lockkeeperNodes, redisPair } from '../../../scripts/measure/double-grants/stores.js'
import { countDoubleGrants } from '../../../scripts/measure/double-grants/story.js'
import { NO_REDIS } from '../guards/database-server.js'

const CUT_OFF_MS = 1_000

it('a Redis primary that is cut off and then killed loses locks', {
  skip: NO_REDIS,
  timeout: 120_000,
}, async () => {
  await using store = await redisPair()
  const { held, grantedTwice } = await countDoubleGrants(store, 4, CUT_OFF_MS)
  assert.ok(grantedTwice > 0 && grantedTwice < held, `${grantedTwice} of ${held}`)
})

it('a leader that is cut off and then killed loses no lock of a Redis client', {
  timeout: 120_000,
}, async () => {
  await using store = await lockkeeperNodes()
  assert.equal((await countDoubleGrants(store, 4, CUT_OFF_MS)).grantedTwice, 0)
})
