import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { Cluster, Redis } from 'ioredis'
import { createClient, createCluster, type RedisClientType } from 'redis'
import { RedisGuard, StaleTokenError } from '../../../src/client/guards/index.js'
import { assertKeepsPermitsApart } from '../../support/suites/permit-fences.js'
import { Served, until } from '../../unit/client/served.js'
import { DatabaseServer, NO_REDIS } from './database-server.js'
import { assertRefusesFrozenHolder, claim } from './frozen-holder.js'
import { Relay } from './relay.js'

const closing = (client: Redis | Cluster) =>
  Object.assign(
    client.on('error', () => undefined),
    { [Symbol.dispose]: () => client.disconnect() },
  )
const guardOf = (client: Redis | Cluster) => new RedisGuard((args) => client.call(...args))

describe('a guard for Redis', { skip: NO_REDIS, timeout: 120_000, concurrency: true }, () => {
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

  it('keeps a permit apart from the lock of the same name, next to clients of version 0.1', () =>
    assertKeepsPermitsApart(guard, async (fence, token) => {
      if (Number(await client.get(`lockkeeper-fence:${fence}`)) > token) return false
      return (await client.set(`lockkeeper-fence:${fence}`, token)) === 'OK'
    }))

  it('prefixes the keys of a command as the client does, and nothing else', async () => {
    using ioredis = closing(new Redis(server.url, { keyPrefix: 'one:' }))
    const guards = {
      'one:': guardOf(ioredis),
      'two:': new RedisGuard((args) => client.sendCommand(args), { keyPrefix: 'two:' }),
    }
    for (const [prefix, prefixed] of Object.entries(guards)) {
      const call = (...command: (string | number)[]) => prefixed.call(claim(1), ...command)
      // Not awaited one by one: they keep their order.
      const replies = await Promise.all([
        call('MSET', 'a', 'b', 'b', 'a'),
        prefixed.script(claim(1), "return redis.call('get', KEYS[1])", ['a']),
        call('zadd', 1, 5, 'ann'),
        call('zunionstore', 'sum', 1, 1),
        call('object', 'refcount', 'sum'),
        call('echo', 'a'),
      ])
      assert.deepEqual(replies, ['OK', 'b', 1, 1, 1, 'a'])
      const keys = ['1', 'a', 'b', 'lockkeeper-fence:account', 'sum'].map((key) => prefix + key)
      await until(async () => (await client.keys(`${prefix}*call:*`)).length === 0, 60_000)
      assert.deepEqual((await client.keys(`${prefix}*`)).sort(), keys)
    }
  })

  it('serves a user who may not run COMMAND, unless the keys need a prefix', async () => {
    await client.sendCommand(['acl', 'setuser', 'shop', 'on', '>secret', '~*', '+@all', '-command'])
    const url = server.url.replace('//', '//shop:secret@')
    using plain = closing(new Redis(url))
    using prefixed = closing(new Redis(url, { keyPrefix: 'three:' }))
    assert.equal(await guardOf(plain).call(claim(1, ['acl']), 'incr', 'visits'), 1)
    await assert.rejects(guardOf(prefixed).call(claim(1, ['acl']), 'incr', 'visits'), {
      outcome: 'notDone',
      message: /refuses COMMAND/,
    })
  })

  it('passes only on the reply of its script, and a stored token that is a number', async () => {
    for (const reply of [null, 'QUEUED', [], [null], [7]])
      await assert.rejects(new RedisGuard(async () => reply).raise(claim(1)), {
        code: 'INVALID',
        outcome: 'unknown',
      })
    for (const stored of ['nan', 'text']) {
      await client.set('lockkeeper-fence:damaged', stored)
      await assert.rejects(guard.call(claim(1, ['damaged']), 'set', 'damage', 1))
    }
    assert.equal(await client.get('damage'), null)
  })

  it('reports an unknown outcome if the reply is lost and the client gives up', async () => {
    using relay = await Relay.to(server.url)
    using relayed = closing(new Redis(relay.url, { maxRetriesPerRequest: 0 }))
    relay.loseReplyTo(/function work/)
    await assert.rejects(guardOf(relayed).call(claim(1, ['lost']), 'incr', 'charges'), { outcome: 'unknown' })
    assert.equal(await client.get('charges'), '1')
  })

  it('has one effect and the first result if ioredis sends a call again', async () => {
    using relay = await Relay.to(server.url)
    using relayed = closing(new Redis(relay.url))
    const results = [
      'nil',
      'false',
      '7',
      "'a\\0b'",
      "{1, false, {'x'}}",
      "redis.status_reply('OK')",
      '2^53 - 1',
    ]
    for (const [k, result] of results.entries()) {
      const run = () =>
        guardOf(relayed).script(claim(1, ['resent']), `redis.call('incr', KEYS[1]) return ${result}`, [
          'resent',
        ])
      const expected = await run()
      relay.loseReplyTo(/function work/)
      assert.deepEqual(await run(), expected)
      assert.deepEqual([relay.lostReplies, await client.get('resent')], [k + 1, String(2 * k + 2)])
    }
    await until(async () => (await client.keys('*resent*call:*')).length === 0, 60_000)
  })

  it('reports the truth about a call that is sent again, whatever has happened in between', async () => {
    const resend = (name: string, between: (record: string) => unknown, ending = 'return 5') =>
      new RedisGuard(async (args) => {
        if (!args[1]!.includes('function work')) return await client.sendCommand(args)
        await client.sendCommand(args).catch(() => undefined)
        await between(args.find((arg) => arg.includes('\tcall:'))!)
        return await client.sendCommand(args)
      })
        .script(claim(1, [name]), `redis.call('incr', KEYS[1]) ${ending}`, [name])
        .catch((error) => error.outcome)
        .then(async (result) => [result, await client.get(name)])
    const nothing = () => undefined
    assert.deepEqual(await resend('overtaken', () => guard.raise(claim(2, ['overtaken']))), [5, '1'])
    const expire = async (record: string) => {
      if ((await client.pTTL(record)) > 0) await client.del(record)
    }
    assert.deepEqual(await resend('expired', expire), ['unknown', '1'])
    assert.deepEqual(await resend('failed', nothing, "error('half done')"), ['unknown', '1'])
    assert.deepEqual(await resend('large', nothing, "return string.rep('x', 70000)"), ['unknown', '1'])
    assert.deepEqual(await resend('loading', () => Promise.reject(new Error('LOADING'))), ['unknown', '1'])
  })

  it('lets a holder read and free the memory of a full Redis, once, and fill no more', async () => {
    await using full = await DatabaseServer.redis()
    using direct = closing(new Redis(full.url))
    const twice = new RedisGuard(async (args) => {
      if (args[1]!.includes('function work')) await direct.call(...args).catch(() => undefined)
      return await direct.call(...args)
    })
    await twice.call(claim(1), 'rpush', 'jobs', 'a', 'b', 'c')
    await direct.config('SET', 'maxmemory', 1)
    assert.equal(await twice.call(claim(1), 'llen', 'jobs'), 3)
    assert.equal(await twice.call(claim(1), 'lpop', 'jobs'), 'a')
    await assert.rejects(twice.script(claim(1), "redis.call('lpop', KEYS[1]) error('half done')", ['jobs']), {
      outcome: 'unknown',
    })
    await assert.rejects(guardOf(direct).call(claim(1), 'rpush', 'jobs', 'd'), /OOM/)
    assert.deepEqual(await direct.lrange('jobs', 0, -1), ['c'])
  })

  for (const policy of ['volatile-lru', 'volatile-ttl'])
    it(`lets a holder read and free the memory of a full Redis with ${policy}`, async () => {
      await using full = await DatabaseServer.redis()
      using direct = closing(new Redis(full.url))
      const guard = guardOf(direct)
      await guard.call(claim(1), 'rpush', 'jobs', 'a', 'b')
      await direct.config('SET', 'maxmemory', 1, 'maxmemory-policy', policy)
      assert.equal(await guard.call(claim(1), 'llen', 'jobs'), 2)
      assert.equal(await guard.call(claim(1), 'del', 'jobs'), 1)
      await assert.rejects(guard.call(claim(1), 'rpush', 'jobs', 'c'), /OOM/)
    })

  it('deletes the record of a client that crashed ten minutes ago', async () => {
    using direct = closing(new Redis(server.url))
    const crashed = new RedisGuard((args) =>
      args[1]!.includes('function work') ? new Promise(() => {}) : direct.call(...args),
    )
    void crashed.script(claim(1, ['crashed']), 'return 1')
    const records = () => direct.keys('*crashed*call:*')
    await until(async () => (await records()).length === 2, 60_000)
    const list = (await records()).find((key) => key.endsWith('open'))!
    await direct.zincrby(list, -601, (await direct.zrange(list, 0, 0))[0]!)
    await guardOf(direct).script(claim(1, ['crashed']), 'return 1')
    await until(async () => (await records()).length === 0, 60_000)
  })

  it('works on Redis Cluster with a hash tag, and never without one', async () => {
    await using node = await DatabaseServer.redis(true)
    using admin = closing(new Redis(node.url))
    await admin.call('cluster', 'addslotsrange', 0, 16_383)
    await until(async () => String(await admin.call('cluster', 'info')).includes('cluster_state:ok'), 60_000)
    using ioredis = closing(new Cluster([node.url]))
    const cluster = await createCluster({ rootNodes: [{ url: node.url }] }).connect()
    using _ = { [Symbol.dispose]: () => cluster.destroy() }
    const guards = [guardOf(ioredis), new RedisGuard((args) => cluster.sendCommand(args[3], false, args))]
    for (const [k, routed] of guards.entries()) {
      assert.equal(
        await routed.call({ ...claim(2, ['stock/{42}']), permitNumbers: [0] }, 'incr', '{42}:sold'),
        k + 1,
      )
      await routed.raise({ ...claim(2, ['untagged']), permitNumbers: [0] })
      // One node has all slots, so an undeclared key would be found.
      await assert.rejects(routed.call(claim(2, ['stock']), 'incr', 'sold'), {
        outcome: 'notDone',
        message: /same hash tag/,
      })
    }
  })
})
