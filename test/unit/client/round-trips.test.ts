// runner: own-process

import assert from 'node:assert/strict'
import { describe, it, type TestContext } from 'node:test'
import { processPorts } from '../../../src/client/connect.js'
import { connect, connectWith, runLocked } from '../../../src/client/index.js'
import { AttachRequest } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { Served } from './served.js'

const OPTIONS = { ttlMs: 600_000 }

/**
 * Returns a function that lists the frames sent since its last call: each takes one round trip at most. On a slow machine, the client
 * also renews, and repeats requests on another stream, without waiting for that.
 */
function recordFrames(t: TestContext): () => string[] {
  const { mock } = t.mock.method(AttachRequest, 'encode')
  const seen = new Set<unknown>()
  const isNew = (part: unknown): boolean => seen.size < seen.add(part).size
  return () => {
    const frames = mock.calls.map(({ arguments: [{ hello, requests }] }) => {
      if (hello !== undefined) return isNew(hello.session?.key) ? 'hello' : ''
      const operations = requests.map(({ operation }) => operation!).filter(isNew)
      return operations
        .map(({ $case }) => $case)
        .filter((kind) => kind !== 'keepAlive')
        .join(' + ')
    })
    return frames.filter((frame) => frame !== '')
  }
}

describe('a short process', () => {
  const served = new Served()

  it('connects, locks, releases and closes in three round trips', async (t) => {
    const frames = recordFrames(t)
    assert.equal(await runLocked(served.address, 'a', { connect: OPTIONS }, ({ state }) => state), 'held')
    assert.deepEqual(frames(), ['hello', 'acquire', 'release + closeSession'])
  })

  it('takes as many if its work fails', async (t) => {
    const frames = recordFrames(t)
    const work = (): never => assert.fail('declined')
    await assert.rejects(runLocked(served.address, 'a', { connect: OPTIONS }, work), /declined/)
    assert.deepEqual(frames(), ['hello', 'acquire', 'release + closeSession'])
  })

  it('takes four if it awaits the release before it closes', async (t) => {
    const frames = recordFrames(t)
    const keeper = await connect(served.address, OPTIONS)
    await (await keeper.lock('a')).release()
    await keeper.close()
    assert.deepEqual(frames(), ['hello', 'acquire', 'release', 'closeSession'])
  })

  it('takes two with an open keeper, and three after it was frozen for longer than the TTL', async (t) => {
    const frames = recordFrames(t)
    const ports = processPorts({})
    let frozenMs = 0
    const clock = { ...ports.clock, nowMs: () => ports.clock.nowMs() + frozenMs }
    await using keeper = await connectWith({ ...ports, clock }, served.address, OPTIONS)
    frames()
    await keeper.withLock('a', () => undefined)
    assert.deepEqual(frames(), ['acquire', 'release'])
    frozenMs = OPTIONS.ttlMs
    await keeper.withLock('a', () => undefined)
    assert.deepEqual(frames(), ['hello', 'acquire', 'release'])
  })
})
