import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { testCluster } from '../../../src/testing/index.js'

function warningsOf({ mock }) {
  const codes = []
  mock.method(process, 'emitWarning', (_, options) => codes.push(options?.code))
  return codes
}

describe('the end of "await using"', () => {
  const BLOCKS = {
    'warns of an expiry': (lock, t) => t.expire(lock),
    'warns of a release by force': async (lock, t) => (await t.connect()).forceRelease(lock.name),
    'warns if the signal was checked only before the loss': (lock, t) =>
      lock.signal.aborted || t.expire(lock),
    'is silent without a loss': () => {},
    'is silent after a release': (lock) => lock.release(),
    'is silent if assertHeld has thrown': (lock, t) =>
      t.expire(lock).then(() => assert.throws(() => lock.assertHeld())),
    'is silent if release has reported the loss': (lock, t) => t.expire(lock).then(() => lock.release()),
    'is silent if the signal has a listener': (lock, t) =>
      lock.signal.addEventListener('abort', String) ?? t.expire(lock),
  }
  for (const [title, block] of Object.entries(BLOCKS))
    it(title, async (context) => {
      const warnings = warningsOf(context)
      await using t = await testCluster({ nodes: 1 })
      {
        await using lock = await (await t.connect()).lock('job')
        await block(lock, t)
      }
      assert.deepEqual(warnings, title.startsWith('warns') ? ['LOCKKEEPER_UNSEEN_LOSS'] : [])
    })

  it('calls a disposer that the program has put in place of ours', async () => {
    await using t = await testCluster({ nodes: 1 })
    const lock = await (await t.connect()).lock('job')
    const dispose = lock[Symbol.asyncDispose].bind(lock)
    const states = []
    lock[Symbol.asyncDispose] = () => dispose().then(() => void states.push(lock.state))
    {
      await using _wrapped = lock
    }
    assert.deepEqual(states, ['released'])
  })
})
