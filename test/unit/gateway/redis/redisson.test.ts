import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { purposeOf } from '../../../../src/protocol/call-purpose.js'
import { ABSENT, TAKEN } from '../../../../src/protocol/key-calls.js'
import { RefusalError } from '../../../../src/protocol/refusal.js'
import { MemoryPort } from './memory-port.js'

const channelOf = (key) => `redisson_lock__channel:{${key}}`
const latchOf = (id) => `redisson_unlock_latch:{a}:${id}`
const ENTER = "redis.call('exists', KEYS[1]) return redis.call('hincrby', KEYS[1], ARGV[1], 1)"
const LEAVE = `if redis.call('get', KEYS[3]) then return -1 end
  if not redis.call('hget', KEYS[1], 'me') then return end
  local left = redis.call('hincrby', KEYS[1], 'me', -1)
  if left == 0 then redis.call('del', KEYS[1]) redis.call('publish', KEYS[2], 0) end
  redis.call('set', KEYS[3], 0, 'px', 1000) return left`

describe('the hash of a reentrant lock', () => {
  it('keeps its token, and counts a repeated unlock once, on new connections to a crowded node', async () => {
    using port = new MemoryPort()
    async function call(...words) {
      using client = await port.connect()
      return await client.call(...words)
    }
    const leave = (id) => call('EVAL', LEAVE, 3, 'a', channelOf('a'), latchOf(id))
    assert.equal(await call('EVAL', ENTER, 1, 'a', 'me'), ':1')
    const { token } = port.keys.get('a')
    port.before = (method, request) => {
      assert.deepEqual(
        request.keys.map(({ name }) => name),
        ['a'],
      )
      if (purposeOf(method === 'read' ? 'readKeys' : method, request) === 'takes')
        throw new RefusalError('BUSY', 'full')
    }
    assert.equal(await call('EVAL', ENTER, 1, 'a', 'me'), ':2')
    assert.deepEqual([await leave(1), await leave(1), await call('DEL', latchOf(1))], [':1', ':-1', ':0'])
    assert.equal(await call('FENCE', 'a', 'me'), `:${token}`)
    assert.equal(await call('FENCE', 'a', 'you'), '$-1')
    assert.equal(await leave(2), ':0')
    assert.equal(port.keys.size, 0)
  })

  it('does not take a repeated unlock for Redlock with several nodes', async () => {
    using port = new MemoryPort()
    using first = await port.connect()
    using second = await port.connect()
    for (const client of [first, second]) await client.call('EVAL', ENTER, 1, 'a', 'me')
    const leave = (client) => client.call('EVAL', LEAVE, 3, 'a', channelOf('a'), latchOf(1))
    assert.deepEqual([await leave(first), await leave(second), port.warnings], [':1', ':-1', []])
  })

  it('is not a counter or a map, and does not replace another holder', async () => {
    using port = new MemoryPort()
    using client = await port.connect()
    assert.match(await client.line('HINCRBY a me 1'), /This is Lockkeeper/)
    await client.call('EVAL', ENTER, 1, 'a', 'me')
    await client.line('SETNX b you')
    port.keys.set('c', { modRevision: TAKEN })
    for (const key of 'abc') assert.match(await client.call('EVAL', ENTER, 1, key, 'you'), /another holder/)
    const wait = "redis.call('hexists', 'c', 'me') return redis.call('pttl', 'c')"
    assert.equal(await client.call('EVAL', wait, 0), ':10000')
  })
})

describe('the channel of a lock', () => {
  it('has a message whenever the lock is free, and ends the connection with its watch', async () => {
    using port = new MemoryPort()
    using client = await port.connect()
    const message = `*3 $7 message $26 ${channelOf('a')} $1 0`
    const replies = await Promise.all([client.call('SUBSCRIBE', channelOf('a')), client.send('')])
    assert.deepEqual(replies, [`*3 $9 subscribe $26 ${channelOf('a')} :1`, message])
    const [watch] = port.watches
    for (const modRevision of [TAKEN, 5, ABSENT])
      watch.onSnapshot({ keys: [{ modRevision }, { modRevision: ABSENT }] })
    watch.onEnd(new RefusalError('PERMISSION_DENIED', 'no role'))
    assert.deepEqual(await Promise.all([client.send(''), client.send('')]), [message, 'closed'])
  })

  it('leaves no watch behind after a refusal or UNSUBSCRIBE', async () => {
    using port = new MemoryPort()
    using client = await port.connect()
    assert.match(
      await client.call('SUBSCRIBE', ...Array.from({ length: 33 }, (_, k) => `+sdown${k}`)),
      /too many/,
    )
    assert.deepEqual(port.warnings, ['a client has reached a limit'])
    assert.match(await client.call('SUBSCRIBE', channelOf('b'), 'news'), /nothing is published/)
    assert.match(await client.call('PSUBSCRIBE', channelOf('*')), /nothing is published/)
    await client.line('SETNX a v')
    for (const command of ['SUBSCRIBE', 'SUBSCRIBE', 'UNSUBSCRIBE']) {
      await client.call(command, channelOf('a'))
      assert.equal(port.watches.size, Number(command === 'SUBSCRIBE'))
    }
  })
})
