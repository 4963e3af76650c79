import assert from 'node:assert/strict'
import { Redis } from 'ioredis'
import { FIXTURE } from '../workloads.js'
import { ADDRESSES, drive } from './drive.js'

const RELEASE = "return redis.call('get', KEYS[1]) == ARGV[1] and redis.call('del', KEYS[1])"
let grants = 0

await drive({
  async connect() {
    const redis = new Redis(`redis://${ADDRESSES}`, { enableAutoPipelining: true })
    return { redis, release: (await redis.script('LOAD', RELEASE)) as string }
  },
  async acquire({ redis, release }, name, _, { cycle }) {
    if (cycle === 'read') return void assert.notEqual(await redis.get(name), null)
    if (cycle === 'list') return void assert.equal((await redis.keys(`${name}*`)).length, FIXTURE.count)
    const value = ++grants
    assert.equal(await redis.set(name, value, 'PX', 10_000, 'NX'), 'OK')
    return async () => assert.equal(await redis.evalsha(release, 1, name, value), 1)
  },
  close: ({ redis }) => redis.quit(),
})
