import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { freeAddresses } from '../../../src/cli/local-cluster/free-ports.js'
import { connectionLimits } from '../../../src/platform/net/descriptors.js'
import { connectionsMaxOf, gatewayLimitsOf, NODE_LIMITS } from '../../../src/protocol/node-limits.js'
import { RawRedisClient } from '../gateway/redis/raw-client.js'
import { OneNode } from './one-node.js'

describe('the sockets of a node', () => {
  let node: OneNode
  let redis: string
  before(async () => {
    redis = (await freeAddresses(1))[0]
    node = await OneNode.start(1, { redis })
  })
  after(() => node.stop())

  it('are counted in its status, with their limits', async () => {
    const { clientPort, peerPort, descriptorsMax } = await node.call('getStatus', {})
    const places = connectionLimits(descriptorsMax, 2_048)
    assert.deepEqual([clientPort?.connections, clientPort?.calls], [1, 1])
    assert.ok(clientPort?.connectionsMax >= places.clients)
    assert.equal(clientPort?.callsPerConnectionMax, NODE_LIMITS.grpcCallsMax)
    assert.deepEqual([peerPort?.connections, peerPort?.connectionsMax], [0, places.peers])
  })

  it('of Redis clients count as those of clients', async () => {
    using client = await RawRedisClient.connect(redis)
    assert.equal(await client.line('PING'), '+PONG')
    assert.equal((await node.call('getStatus', {})).clientPort?.connections, 2)
  })
})

it('a gateway with little memory allows fewer calls in progress', () => {
  const calls = [192, 256, 1_024].map((mib) => gatewayLimitsOf(mib * 2 ** 20).callsMax)
  assert.deepEqual(calls, [1_572, 2_647, 16_384])
})

it('a gateway with more memory accepts more connections by default', () => {
  const limits = [256, 1_024].flatMap((mib) =>
    [false, true].map((hasTls) => connectionsMaxOf(mib * 2 ** 20, hasTls)),
  )
  assert.deepEqual(limits, [2_048, 2_048, 16_384, 9_681])
})

describe('the descriptors of a process', () => {
  const cases: [number, ReturnType<typeof connectionLimits>][] = [
    [150, { peers: 18, operators: 18, clients: 41 }],
    [1_024, { peers: 128, operators: 128, clients: 640 }],
    [65_536, { peers: 256, operators: 256, clients: 2_048 }],
  ]
  for (const [descriptors, places] of cases) {
    it(`are shared out: ${descriptors} of them`, () => {
      assert.deepEqual(connectionLimits(descriptors, 2_048), places)
    })
  }
})
