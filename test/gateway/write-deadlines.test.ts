import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { WriteDeadlines } from '../../src/gateway/admission/write-deadlines.js'
import { MemoryPort } from './redis/memory-port.js'

describe('the deadline of a write', () => {
  it('has passed after a stall, until the gateway has caught up or has tried for three seconds', () => {
    let nowMs = 0
    const deadlines = new WriteDeadlines(() => nowMs)
    function isLateAfter(ms, idleMs) {
      nowMs += ms
      deadlines.onTick(idleMs)
      return deadlines.hasPassed(deadlines.next())
    }
    for (let tick = 0; tick < 20; tick++) assert.equal(isLateAfter(1_000, 0), false)
    assert.deepEqual([isLateAfter(6_000, 1), isLateAfter(500, 1), isLateAfter(500, 2)], [true, true, false])
    isLateAfter(6_000, 2)
    assert.equal(Array.from({ length: 10 }, () => isLateAfter(500, 2)).indexOf(false), 6)
  })

  it('holds for every attempt of a Redis command, and for the commands behind it', async () => {
    using port = new MemoryPort()
    using client = await port.connect()
    await client.line('SETNX a v')
    port.keys.get('a').modRevision = 99
    const deadlines = []
    port.before = (_, { deadlineMs }) => {
      deadlines.push(deadlineMs)
      port.nowMs += 3_000
    }
    client.socket.cork()
    const replies = Promise.all([client.line('DEL a'), client.line('SETNX a w')])
    client.socket.uncork()
    assert.match((await replies)[1], /^-TRYAGAIN the command was not done/)
    assert.deepEqual(deadlines, [5_000, 5_000])
    await client.closed
  })
})
