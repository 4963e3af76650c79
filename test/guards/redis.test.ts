import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { createClient, type RedisClientType } from 'redis'
import { RedisGuard, StaleTokenError } from '../../src/client/guards/index.js'
import { Served } from '../client/served.js'
import { DatabaseServer, NO_REDIS } from './database-server.js'
import { assertRefusesFrozenHolder, claim } from './frozen-holder.js'

describe('a guard for Redis', { skip: NO_REDIS, timeout: 120_000 }, () => {
  const served = new Served()
  const guard = new RedisGuard((args) => client.sendCommand(args))
  let server: DatabaseServer
  let client: RedisClientType
  before(async () => {
    server = await DatabaseServer.redis()
    client = createClient({ url: server.url })
    await client.connect()
  })
  after(async () => {
    client?.destroy()
    await server?.[Symbol.asyncDispose]()
  })

  it('refuses the late write of a holder that was frozen past its TTL', async () => {
    await client.set('balance', 100)
    await assertRefusesFrozenHolder(served, 'redis', server.url)
  })

  it('checks every name, at the top of the range of tokens, and stores none if one is stale', async () => {
    const top = Number.MAX_SAFE_INTEGER
    assert.equal(await guard.call(claim(top, ['b']), 'get', 'left'), null)
    assert.equal(await guard.call(claim(top, ['b']), 'set', 'left', 5), 'OK')
    await assert.rejects(guard.call(claim(top - 1, ['a', 'b']), 'set', 'left', 9), { fence: 'b' })
    assert.equal(await guard.call(claim(1, ['a']), 'decr', 'left'), 4)
  })

  it('passes binary values on unchanged', async () => {
    await guard.call(claim(1, ['bytes']), 'set', 'bytes', Buffer.of(255) as never)
    assert.equal(await client.strLen('bytes'), 1)
  })

  it('runs a script with only its own keys and arguments, and reports its errors', async () => {
    const held = claim(2, ['x', 'y'])
    assert.deepEqual(await guard.script(held, 'return {KEYS, ARGV} -- both', ['k'], ['v', 1]), [
      ['k'],
      ['v', '1'],
    ])
    await assert.rejects(guard.script(held, "return redis.error_reply('sold out')"), /sold out/)
    await assert.rejects(guard.raise(claim(1, ['y'])), StaleTokenError)
  })
})
