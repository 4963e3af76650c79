import assert from 'node:assert/strict'
import { it } from 'node:test'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { eventually } from '../../support/harness/eventually.js'
import { RawRedisClient } from '../../unit/gateway/redis/raw-client.js'

it('a node with 4 GiB serves a hundred full pools of Redisson from one address, and 8,192 channels on a connection', {
  timeout: 240_000,
}, async () => {
  // Node.js chooses this heap on a machine with 4 GiB.
  process.env.NODE_OPTIONS = '--max-old-space-size=2048'
  await using cluster = await LocalCluster.start({ nodes: 1, hasRedis: true })
  await cluster.settled()
  const pools: RawRedisClient[][] = []
  const connect = () => RawRedisClient.connect(cluster.redisAddresses[0])
  const ping = async (pool) =>
    assert.deepEqual(new Set(await Promise.all(pool.map((each) => each.line('PING')))), new Set(['+PONG']))
  while (pools.length < 100) {
    pools.push(await Promise.all(Array.from({ length: 65 }, connect)))
    await ping(pools.at(-1))
  }

  const [subscriber] = pools[0]
  for (let first = 0; first < 8_192; first += 256) {
    const channels = Array.from({ length: 256 }, (_, k) => `redisson_lock__channel:{${first + k}}`)
    // Each channel has a confirmation, and a message because its lock is free.
    const confirmed = subscriber.call('SUBSCRIBE', ...channels)
    const others = Array.from({ length: 511 }, () => subscriber.send(''))
    assert.match(await confirmed, /subscribe/)
    assert.match((await Promise.all(others)).at(-1), /message/)
  }
  assert.match(await subscriber.line('SUBSCRIBE redisson_lock__channel:{more}'), /too many channels/)
  await eventually(
    'the limit is logged',
    30_000,
    () =>
      cluster
        .node(1)
        .output()
        .match(/too many channels/)?.[0],
  )
  assert.ok(pools.flat().every(({ socket }) => !socket.destroyed))
  for (const { socket } of pools.flat()) socket.resetAndDestroy()
})
