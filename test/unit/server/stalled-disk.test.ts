import assert from 'node:assert/strict'
import { it } from 'node:test'
import { StalledDiskLog } from '../../../src/server/stalled-disk.js'

it('logs a write that does not end at growing intervals, and the next one from the beginning', () => {
  const logged: number[] = []
  const log = new StalledDiskLog({ warn: ({ stalledMs }) => logged.push(stalledMs) })
  for (const tookMs of [1_900, 20_000, 2_000]) {
    for (let ms = 0; ms <= tookMs; ms += 100) log.onStepped(ms)
    log.onWritten()
  }
  assert.deepEqual(logged, [2_000, 4_000, 8_000, 16_000, 2_000])
})
