import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { DelayedWrite } from '../../../src/storage/log/delayed-write.js'

/** Its writes end when the test says so. Timers of one length fire in order, so a `sleep` of the delay outlasts its timer. */
function controlled(delayMs: number) {
  const writes: { resolve: () => void; reject: (error: Error) => void }[] = []
  const write = () => new Promise<void>((resolve, reject) => writes.push({ resolve, reject }))
  return { writes, delayed: new DelayedWrite(delayMs, write) }
}

describe('a delayed write', () => {
  it('serves many requests with one write, and those during it with one more', async () => {
    const { writes, delayed } = controlled(1)
    for (let k = 0; k < 3; k++) {
      delayed.request()
      delayed.request()
      await sleep(1)
      assert.equal(writes.length, 1)
    }
    for (const k of [0, 1]) {
      writes[k]!.resolve()
      await new Promise(setImmediate)
      await sleep(1)
      assert.equal(writes.length, 2)
    }
  })

  it('is made without the delay when it is finished', async () => {
    const { writes, delayed } = controlled(3_600_000)
    delayed.request()
    const finished = delayed.finish()
    assert.equal(await Promise.race([finished, sleep(1, 'still writing')]), 'still writing')
    writes[0]!.resolve()
    await finished
  })

  it('reports a failure to the next request, and writes no more', async () => {
    const { writes, delayed } = controlled(1)
    delayed.request()
    await sleep(1)
    delayed.request()
    writes[0]!.reject(new Error('no disk'))
    await sleep(1)
    assert.throws(() => delayed.request(), /no disk/)
    await delayed.finish()
    assert.equal(writes.length, 1)
  })
})
