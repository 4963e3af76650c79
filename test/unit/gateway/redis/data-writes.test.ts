import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { DATA_WRITES } from '../../../../src/gateway/redis/data-writes.js'
import { MemoryPort } from './memory-port.js'

const THROWN = /^-UNSUPPORTED .*This is Lockkeeper/
const LARGE = 'x'.repeat(70_000)
const WRITES = [
  ...[...DATA_WRITES].map((name) => `${name.toLowerCase()} a 1`),
  ...[
    'SET a 1',
    'SET a nx EX 5',
    'SET a 1 GET',
    'SET a 1 EXAT 9',
    'SETEX a 5 1',
    'PSETEX a 5 1',
    'MSET a 1 b 2',
    'HINCRBY a f 1',
  ],
]

describe('a write of data', () => {
  it('is refused with a code at which phpredis throws, also in a script that tries to catch it', async () => {
    using port = new MemoryPort()
    const client = await port.connect()
    for (const write of WRITES) {
      assert.match(await client.line(write), THROWN, write)
      for (const call of ['call', 'pcall'])
        assert.match(
          await client.call('EVAL', `redis.${call}(unpack(ARGV)) return 1`, 0, ...write.split(' ')),
          THROWN,
          write,
        )
    }
    assert.equal(port.keys.size, 0)
  })

  it('is refused when it is queued, unless the transaction may have read its keys', async () => {
    using port = new MemoryPort()
    const client = await port.connect()
    const repliesTo = async (...lines: string[]) =>
      (await Promise.all(lines.map((line) => client.line(line))))
        .map((reply) => reply.split(' ')[0])
        .slice(-2)
    for (const write of ['RPUSH a 1', 'SETEX a 5 1', 'SET a 1', 'MSET b 1 a 1'])
      assert.deepEqual(await repliesTo('MULTI', 'GET b', write, 'EXEC'), ['-UNSUPPORTED', '-EXECABORT'])
    assert.deepEqual(await repliesTo('WATCH a', 'MULTI', 'SETEX a 5 1', 'EXEC'), ['+QUEUED', '*1'])
    assert.deepEqual(await repliesTo('MULTI', 'GET b', 'SET b 1', 'EXEC'), ['+QUEUED', '*2'])
  })

  it('leaves no later command of its transaction queued', async () => {
    using port = new MemoryPort()
    const client = await port.connect()
    for (const end of ['EXEC', 'DISCARD']) {
      await client.line('MULTI')
      await client.line('INCR a')
      assert.match(await client.line('SET lock 1 NX'), THROWN)
      await client.line(end)
      await client.line('MULTI')
      assert.match(await client.line('GET lock'), /^\+QUEUED/)
      await client.line('DISCARD')
    }
  })

  it('that only EXEC finds is the reply to each command, or stands alone after WATCH', async () => {
    using port = new MemoryPort()
    const client = await port.connect()
    const transaction = async () => {
      await client.line('MULTI')
      await client.line('SET lock 1 NX')
      await client.call('EVAL', "redis.call('rpush', KEYS[1], 1)", 1, 'queue')
      return await client.line('EXEC')
    }
    assert.match(await transaction(), /^\*2(\s+-UNSUPPORTED .*?redis\.md){2}\s*$/)
    assert.match(port.warnings[0], /refused a write of data/)
    await client.line('WATCH lock')
    assert.match(await transaction(), THROWN)
    assert.equal(port.keys.size, 0)
  })

  it('has that code even if it is too large to be read', async () => {
    using port = new MemoryPort()
    for (const words of [['GET'], ['RPUSH', 'a'], ['SETEX', 'a', '5'], ['EVAL', 'return 1', '0']])
      assert.match(await (await port.connect()).call(...words, LARGE), THROWN)
  })

  it('is logged at a limited rate, without its key and value', async (t) => {
    t.mock.method(performance, 'now', () => 1)
    using port = new MemoryPort()
    const client = await port.connect()
    for (const write of ['RPUSH', 'SET', 'INCRBY']) await client.call(write, 'secret-key', 'secret-value')
    assert.equal(port.warnings.length, 1)
    assert.match(port.warnings[0], /refused a write of data/)
    assert.deepEqual(port.warnedFields, [{ kind: 'write of data', reason: 'RPUSH', client: 'redis test' }])
  })
})
