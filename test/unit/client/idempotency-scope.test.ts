import assert from 'node:assert/strict'
import { IncomingMessage, ServerResponse } from 'node:http'
import { Socket } from 'node:net'
import { describe, it } from 'node:test'
import { idempotencyMiddleware } from '../../../src/client/guards/index.js'
import { testCluster } from '../../../src/testing/index.js'

describe('the scope of the idempotency middleware', () => {
  for (const scope of ['charges/undefined', 'charges/', 'charges:', 'charges-'])
    it(`refuses '${scope}', and says how to write a constant`, async () => {
      await using t = await testCluster()
      const middleware = idempotencyMiddleware(await t.connect(), { scope: () => scope })
      const request = new IncomingMessage(new Socket())
      Object.assign(request, { method: 'POST', url: '/', headers: { 'idempotency-key': 'k' } })
      const error = await new Promise((next) => middleware(request, new ServerResponse(request), next))
      assert.match(String(error), /which has no id; .* or a constant that ends in a letter/)
    })
})
