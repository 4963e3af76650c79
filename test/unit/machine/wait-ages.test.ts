import assert from 'node:assert/strict'
import { it } from 'node:test'
import { WaitAges } from '../../../src/machine/claims/wait-ages.js'

it('the oldest wait is known, and waits that come and go in one second delete nothing from a Map', (t) => {
  const ages = new WaitAges()
  const { mock } = t.mock.method(Map.prototype, 'delete')
  for (let since = 5_000; since < 5_100; since++) {
    ages.add(since)
    ages.remove(since)
  }
  assert.deepEqual([mock.callCount(), ages.oldestSince], [0, undefined])
  for (const since of [6_500, 7_500]) ages.add(since)
  assert.equal(ages.oldestSince, 6_000)
  ages.remove(6_500)
  assert.equal(ages.oldestSince, 7_000)
})
