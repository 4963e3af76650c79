import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { ABSENT } from '../../../../src/protocol/key-calls.js'
import { MemoryPort } from './memory-port.js'

describe('a release that wakes its waiters', () => {
  it('may publish on any channel, in a script or a transaction, and nothing else may', async () => {
    using port = new MemoryPort()
    using client = await port.connect()
    const publishing = (call) =>
      client.call('EVAL', `redis.call('publish', 'c', 1) return redis.call(${call})`, 0)
    await client.line('MSETNX a v b v')
    assert.equal(await publishing("'del', 'a'"), ':1')
    for (const line of ['MULTI', 'UNLINK b', 'PUBLISH c 1']) await client.line(line)
    assert.equal(await client.line('EXEC'), '*2 :1 :0')
    assert.match(await publishing("'setnx', 'a', 'v'"), /PUBLISH works only/)
    assert.equal(port.keys.size, 0)
  })

  it('reaches the channel and the pattern of a registry with its key, in any database', async () => {
    using port = new MemoryPort()
    using client = await port.connect()
    for (const line of ['SELECT 1', 'SUBSCRIBE r-channel', 'PSUBSCRIBE r-channel:*']) await client.line(line)
    for (const watch of port.watches) watch.onSnapshot({ names: ['db1/r:é'] })
    assert.deepEqual(await Promise.all([client.send(''), client.send('')]), [
      '*3 $7 message $9 r-channel $4 r:\xc3\xa9',
      '*4 $8 pmessage $11 r-channel:* $14 r-channel:r:\xc3\xa9 $4 r:\xc3\xa9',
    ])
  })

  it('ends a BLPOP, as its timeout and the end of its connection do', async () => {
    using port = new MemoryPort()
    using client = await port.connect()
    await client.line('SETNX lock:a v')
    assert.equal(await client.line('BLPOP lock-signal:a 0.01'), '*-1')
    const release = () => [...port.watches][0].onSnapshot({ keys: [{ modRevision: ABSENT }] })
    for (const end of [release, () => client.socket.end()]) {
      port.before = () => setImmediate(end)
      assert.equal(await client.line('BLPOP lock-signal:a 0'), '*2 $13 lock-signal:a $1 1')
      assert.equal(port.watches.size, 0)
    }
  })
})
