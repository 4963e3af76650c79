import assert from 'node:assert/strict'
import { IncomingMessage, ServerResponse } from 'node:http'
import { Socket } from 'node:net'
import { describe, it } from 'node:test'
import { consumeOnce, idempotencyMiddleware } from '../../../src/client/guards/index.js'
import { testCluster } from '../../../src/testing/index.js'

/** Each starts work that ends with `working`, and gives every error to `onError`. */
const WRAPPERS = {
  once: (keeper, key, working, onError) =>
    keeper.once(key, working, { ttl: '1d', strict: true }).catch(onError),
  consumeOnce: (keeper, key, working, onError) =>
    consumeOnce(keeper, { key: () => key, ttl: '1d', onError }, working)({}).catch(onError),
  idempotencyMiddleware(keeper, key, working, onError) {
    const request = Object.assign(new IncomingMessage(new Socket()), { method: 'POST', url: '/' })
    request.headers['idempotency-key'] = 'key'
    const response = new ServerResponse(request)
    const handler = () => working().then(() => response.end('paid').emit('close'))
    idempotencyMiddleware(keeper, { scope: () => key, onError })(request, response, handler)
  },
}

describe('a process that is frozen before it learns that its result is stored', () => {
  for (const [wrapper, start] of Object.entries(WRAPPERS))
    it(`reports no loss from ${wrapper}`, async () => {
      await using t = await testCluster({ nodes: 1 })
      const keeper = await t.connect()
      const errors = []
      // The freeze begins before the result is sent, before its confirmation, or after that.
      for (const delayMs of [0, 1, 2, 3]) {
        let end: () => void
        const working = () => new Promise<void>((resolve) => (end = resolve))
        void start(keeper, `pay/${delayMs}`, working, (error) => errors.push(error))
        await t.advance('100ms')
        end()
        await t.advance(delayMs)
        t.freeze(keeper)
        await t.advance('2m')
        await t.thaw(keeper)
        await t.advance('70s')
      }
      assert.deepEqual(errors, [])
      assert.equal((await keeper.status()).results.count, 4)
    })
})
