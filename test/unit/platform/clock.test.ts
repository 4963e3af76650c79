// runner: own-process

import assert from 'node:assert/strict'
import { it } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'

/** Each name loads another copy of the module. */
function loadCopy(name: string): Promise<typeof import('../../../src/platform/clock.js')> {
  return import(`../../../src/platform/clock.js?${name}`)
}

it('soon() runs its action if the timers were fake only while the module was loaded', async (t) => {
  t.mock.timers.enable({ apis: ['setImmediate'] })
  const { systemClock } = await loadCopy('fake')
  t.mock.timers.reset()
  const action = t.mock.fn()
  systemClock.soon(action)
  await nextTurn()
  assert.equal(action.mock.callCount(), 1)
})

it('setImmediate() runs its action once if the timers are faked after the module was loaded', async (t) => {
  const { setImmediate } = await loadCopy('real')
  t.mock.timers.enable({ apis: ['setImmediate'] })
  const action = t.mock.fn()
  setImmediate(action)
  await new Promise<void>(setImmediate)
  assert.equal(action.mock.callCount(), 1)
  t.mock.timers.tick(1)
  assert.equal(action.mock.callCount(), 1)
})
