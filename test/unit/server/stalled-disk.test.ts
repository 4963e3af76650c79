import assert from 'node:assert/strict'
import { it } from 'node:test'
import { watchForStalledDisk } from '../../../src/server/stalled-disk.js'
import { FakeClock } from '../../support/fake-clock.js'

it('logs a write that does not end at growing intervals, and the next one from the beginning', async () => {
  const clock = new FakeClock()
  let beganMs: number | undefined
  const replica = {
    get writingForMs() {
      return beganMs === undefined ? 0 : clock.nowMs() - beganMs
    },
  }
  const logged: number[] = []
  const stop = watchForStalledDisk(clock, replica, { warn: ({ stalledMs }) => logged.push(stalledMs) })
  await clock.pass(10_000)
  for (const stalledMs of [20_000, 2_000]) {
    beganMs = clock.nowMs()
    await clock.pass(stalledMs)
    beganMs = undefined
    await clock.pass(2_000)
  }
  stop()
  assert.deepEqual(logged, [2_000, 4_000, 8_000, 16_000, 2_000])
})
