import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { ClientConnection } from '../../../src/gateway/admission/client-connection.js'
import { CoreLink } from '../../../src/gateway/admission/core-link.js'
import { CallRelay } from '../../../src/gateway/admission/relay.js'
import { purposeOfPath } from '../../../src/gateway/grpc/path-purpose.js'
import { systemClock } from '../../../src/platform/clock.js'
import { CEILING_BYTES, gatewayLimitsOf, NODE_LIMITS } from '../../../src/protocol/node-limits.js'

const { callsPerTurn } = NODE_LIMITS

function pacedRelay() {
  const link = new CoreLink({ clock: systemClock, write() {} })
  const relay = new CallRelay(link, () => ['none'], gatewayLimitsOf(CEILING_BYTES.max))
  const connect = (protocol) => {
    const socket = { key: protocol, heldBytes: 0, retain() {}, release() {} }
    return new ClientConnection(relay, socket, { callsMax: 4_096, flow: { id: protocol, protocol } })
  }
  return { relay, connect }
}

function open(connection, count, method = 'acquire', mergedCalls = 1) {
  const opening = { method, request: Buffer.alloc(0), timeoutMs: 0, mergedCalls }
  return Array.from({ length: count }, () => connection.open(opening, { onEnd: assert.ifError }))
}

const begun = (calls) => calls.filter(({ hasReachedCore }) => hasReachedCore).length

describe('the pacer of the gateway', () => {
  it('gives each protocol an equal share of a turn, and begins all calls in the end', async () => {
    const { relay, connect } = pacedRelay()
    const [native, redis, json] = ['native', 'redis', 'json'].map((protocol) => open(connect(protocol), 300))
    let grpc = 0
    for (let k = 0; k < 300; k++) relay.pacers.takes.wait({ id: 'grpc', protocol: 'grpc' }, () => grpc++)
    const counts = () => [...[native, redis, json].map(begun), grpc]
    assert.deepEqual(counts(), [callsPerTurn.native, 0, 0, 0])
    for (let k = 0; k < 4; k++) await nextTurn()
    assert.deepEqual(counts(), [
      2 * callsPerTurn.native,
      callsPerTurn.redis,
      callsPerTurn.json,
      callsPerTurn.grpc,
    ])
    for (let k = 0; k < 40; k++) await nextTurn()
    assert.deepEqual(counts(), [300, 300, 300, 300])
  })

  it('counts each of the Redis commands that were merged into one call', () => {
    assert.equal(begun(open(pacedRelay().connect('redis'), 5, 'swap', callsPerTurn.redis / 2)), 2)
  })

  it('does not make a renewal wait behind new work', () => {
    const { relay, connect } = pacedRelay()
    const connection = connect('native')
    open(connection, 300)
    assert.equal(begun(open(connection, 1, 'keepAlive')), 1)
    const admits = (id) => relay.pacers[purposeOfPath(id)].admits({ id, protocol: 'grpc' })
    assert.ok(admits('/lockkeeper.v1.Lockkeeper/KeepAlive'))
    assert.ok(admits('/etcdserverpb.Lease/LeaseKeepAlive'))
    assert.ok(!admits('/lockkeeper.v1.Lockkeeper/Acquire'))
  })

  it('counts waiting calls as buffered, and drops those of a connection that closes', async () => {
    const { relay, connect } = pacedRelay()
    open(connect('native'), callsPerTurn.native)
    const connection = connect('redis')
    const calls = open(connection, 10)
    assert.ok(connection.socket.heldBytes > 0)
    connection.close()
    await nextTurn()
    assert.deepEqual([begun(calls), connection.socket.heldBytes], [0, 0])
    assert.equal(relay.link.connections.get(connection.number), undefined)
  })
})
