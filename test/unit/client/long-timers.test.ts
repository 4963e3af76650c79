// runner: own-process

import assert from 'node:assert/strict'
import { it } from 'node:test'
import { processClock } from '../../../src/client/system.js'

it('a long timer fires within a second of a suspension that has outlasted it, unless it was cancelled', (t) => {
  t.mock.timers.enable({ apis: ['setTimeout', 'setInterval'] })
  const fired: string[] = []
  processClock.after(60_000, () => fired.push('due'))
  processClock.after(60_000, () => fired.push('cancelled')).cancel()
  processClock.after(600_000, () => fired.push('later'))
  t.mock.timers.tick(1_000)
  // The boot time and the wall clock move on, and the clock of the timers does not.
  const [seconds, ns] = process.hrtime()
  const wallMs = Date.now()
  t.mock.method(process, 'hrtime', () => [seconds + 100, ns])
  t.mock.method(Date, 'now', () => wallMs + 100_000)
  assert.deepEqual(fired, [])
  t.mock.timers.tick(1_000)
  t.mock.timers.tick(1)
  assert.deepEqual(fired, ['due'])
})

it('a long timer does not fire if it was cancelled while a test had replaced clearTimeout', (t) => {
  t.mock.timers.enable({ apis: ['setTimeout', 'setInterval'] })
  const action = t.mock.fn()
  const timer = processClock.after(5_000, action)
  const replaced = t.mock.method(globalThis, 'clearTimeout', () => {})
  timer.cancel()
  replaced.mock.restore()
  t.mock.timers.tick(5_000)
  assert.equal(action.mock.callCount(), 0)
})
