import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect } from 'node:http2'
import { createServer } from 'node:net'
import { describe, it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { ClientConnection } from '../../../src/gateway/admission/client-connection.js'
import { CoreLink } from '../../../src/gateway/admission/core-link.js'
import { CallRelay } from '../../../src/gateway/admission/relay.js'
import { WriteDeadlines } from '../../../src/gateway/admission/write-deadlines.js'
import { EtcdContendRequest } from '../../../src/gateway/etcd/wire/etcd.js'
import { GrpcServer } from '../../../src/gateway/grpc/grpc-server.js'
import { systemClock } from '../../../src/platform/clock.js'
import { AcceptedConnection } from '../../../src/platform/net/accepted-connection.js'
import { CEILING_BYTES, gatewayLimitsOf } from '../../../src/protocol/node-limits.js'
import { LATE_WRITE } from '../../../src/service/keys/late-writes.js'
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
    port.before = async (_, { deadlineMs }) => {
      // On a busy machine, the port may read the second command only in a later turn.
      await sleep(100)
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

  it('counts from the arrival of an etcd call, however much later its request is read', async (t) => {
    const link = new CoreLink({ clock: systemClock, write() {} })
    const relay = new CallRelay(link, () => ['none'], gatewayLimitsOf(CEILING_BYTES.max))
    const next = t.mock.method(relay.deadlines, 'next', () => 5_000)
    const call = t.mock.method(ClientConnection.prototype, 'call', () => Promise.reject(LATE_WRITE))
    const grpc = new GrpcServer(relay, console)
    const server = createServer((socket) =>
      grpc.serve(
        new AcceptedConnection(socket, systemClock, {
          cut: assert.fail,
          refuse: assert.fail,
          onBuffered: () => undefined,
        }),
      ),
    )
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const client = connect(`http://127.0.0.1:${server.address().port}`)
    t.after(() => {
      client.destroy()
      server.close()
    })
    const begin = (path) =>
      client.request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc' })
    const lock = begin('/v3lockpb.Lock/Lock')
    // The reply to a later call shows that the headers have arrived.
    await once(begin('/none').end(), 'response')
    next.mock.mockImplementation(() => 15_000)
    const request = EtcdContendRequest.encode({
      name: Buffer.from('a'),
      lease: '1',
      value: Buffer.alloc(0),
    }).finish()
    await once(lock.end(Buffer.from([0, 0, 0, 0, request.length, ...request])), 'response')
    assert.equal(call.mock.calls[0].arguments[1].deadlineMs, 5_000)
  })
})
