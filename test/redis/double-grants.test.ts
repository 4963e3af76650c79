import assert from 'node:assert/strict'
import { it } from 'node:test'
import { lockkeeperNodes, redisPair } from '../../scripts/double-grants/stores.js'
import { countDoubleGrants } from '../../scripts/double-grants/story.js'
import { NO_REDIS } from '../guards/database-server.js'

it('the count of double grants finds those of a Redis pair', {
  skip: NO_REDIS,
  timeout: 120_000,
}, async () => {
  await using store = await redisPair(1)
  // The replica is promoted while it lacks all locks, whenever the primary is killed.
  store.link.cut()
  const { held, grantedTwice } = await countDoubleGrants(store, 4)
  assert.equal(grantedTwice, held)
})

it('no lock of a Redis client is granted twice when the leader is killed', { timeout: 120_000 }, async () => {
  await using store = await lockkeeperNodes(1)
  assert.equal((await countDoubleGrants(store, 4)).grantedTwice, 0)
})
