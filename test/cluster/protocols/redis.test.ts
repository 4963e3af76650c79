import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { connect as connectTls } from 'node:tls'
import { BreakableCluster } from '../../../scripts/cluster/breakable-cluster.js'
import { freeAddresses, isFree } from '../../../src/cli/local-cluster/free-ports.js'
import { connect } from '../../../src/client/index.js'
import { parseAddress } from '../../../src/platform/net/address.js'
import { Cli, runCli } from '../../support/harness/cli.js'
import { DevNode } from '../../support/harness/dev-node.js'
import { eventually } from '../../support/harness/eventually.js'
import { RawRedisClient } from '../../unit/gateway/redis/raw-client.js'

const WITHIN_MS = 30_000

describe('the Redis port of a cluster with TLS and roles', { timeout: 240_000 }, () => {
  let network: BreakableCluster
  let keeper: Awaited<ReturnType<typeof connect>>
  const tokens = { billing: '', shipping: '' }

  async function lockkeeper(...args: string[]): Promise<string> {
    const { addresses, tls } = network.cluster
    const { code, stdout, stderr } = await runCli(['--connect', addresses, '--tls', tls, ...args])
    assert.equal(code, 0, stderr)
    return stdout.trim()
  }

  /** As a user with a token, without a credential, or as the administrator with a certificate. */
  async function redis(user?: 'billing' | 'shipping' | 'certificate', id = 1): Promise<RawRedisClient> {
    const { redisAddresses, tls } = network.cluster
    const file = (name) => readFileSync(join(tls, name))
    const certificate = user === 'certificate' && { cert: file('tls.crt'), key: file('tls.key') }
    const socket = connectTls({ ...parseAddress(redisAddresses[id - 1]), ca: file('ca.crt'), ...certificate })
    await once(socket, 'secureConnect')
    const client = new RawRedisClient(socket)
    if (user in tokens) assert.equal(await client.call('AUTH', 'ignored', tokens[user]), '+OK')
    return client
  }

  before(async () => {
    network = await BreakableCluster.start({ isSecure: true, hasRedis: true })
    await lockkeeper('role', 'set', 'orders', '--allow', 'acquire:orders/', '--allow', 'acquire:db2/')
    for (const user of Object.keys(tokens)) {
      await lockkeeper('user', 'set', user, '--role', 'orders')
      tokens[user] = await lockkeeper('token', 'create', user)
    }
    await lockkeeper('auth', 'enable')
    await network.cluster.settled()
    keeper = await connect(network.cluster.addresses, { tls: network.cluster.tls })
  })
  after(async () => {
    await keeper?.close({ waitFor: 'work' })
    await network?.[Symbol.asyncDispose]()
  })

  it('shows and changes nothing without a valid token', async () => {
    using client = await redis()
    assert.match(await client.line('AUTH wrong'), /^-WRONGPASS/)
    assert.match(await client.line('HELLO 3 AUTH default wrong'), /^-WRONGPASS/)
    for (const command of [
      'SET orders/1 v NX',
      'GET orders/1',
      'DEL orders/1',
      'SENTINEL masters',
      'KEYS *',
      'SCAN 0',
      'SUBSCRIBE redisson_lock__channel:{orders/1}',
    ])
      assert.match(await client.line(command), /^-NOAUTH/)
    assert.match(await client.call('EVAL', "return redis.pcall('get', 'orders/1')", 0), /^-NOAUTH/)
  })

  it('obeys roles, and lets only the same user or one with force release a key, at any node', async () => {
    using billing = await redis('billing')
    using shipping = await redis('shipping', 2)
    using billingElsewhere = await redis('billing', 3)
    using administrator = await redis('certificate')
    for (const command of ['SET payouts v NX', 'GET payouts'])
      assert.match(await billing.line(command), /^-NOPERM/)
    assert.equal(await billing.line('MSETNX orders/2 secret orders/3 secret'), ':1')
    assert.equal(await shipping.line('SET orders/2 mine NX'), '$-1')
    assert.match(await shipping.line('GET orders/2'), /^\$\d+ lockkeeper:taken:/)
    assert.equal(await shipping.line('FENCE orders/2 secret'), '$-1')
    for (const command of ['DEL orders/2', 'PEXPIRE orders/2 1', 'SET orders/2 mine XX'])
      assert.match(await shipping.line(command), /^-NOPERM/)
    assert.equal(await billingElsewhere.line('DELEX orders/2 IFEQ secret'), ':1')
    // To extend another user's key takes it over.
    const extend = "redis.call('pexpire', KEYS[1], 60000) return redis.call('fence', KEYS[1], 'secret')"
    const token = await administrator.call('EVAL', extend, 1, 'orders/3')
    assert.equal(token, `:${(await keeper.get('orders/3')).holders[0].token}`)
    assert.equal(await administrator.line('DEL orders/3'), ':1')
  })

  it('shares names and tokens with native clients, and shows its keys to operators', async () => {
    using client = await redis('billing')
    const native = await keeper.lock('orders/4')
    const replies = [
      'SET orders/4 v NX',
      'EXISTS orders/4',
      'PTTL orders/4',
      'DEL orders/4',
      'PEXPIRE orders/4 9',
    ]
    assert.deepEqual(await Promise.all(replies.map((line) => client.line(line))), [
      '$-1',
      ':1',
      ':100',
      ':0',
      ':0',
    ])
    assert.match(await client.line('SET orders/4 v XX'), /^-REFUSED the name is in use/)
    await native.release()

    await client.line('CLIENT SETNAME invoices')
    assert.equal(await client.line('SET orders/4 v NX PX 60000'), '+OK')
    const fence = async (value) => Number((await client.call('FENCE', 'orders/4', value)).slice(1))
    const token = await fence('v')
    assert.ok(token > native.token)
    assert.match(await lockkeeper('locks'), /orders\/4 .*redis invoices/)
    assert.equal(await client.line('SET orders/4 v XX PX 60000'), '+OK')
    assert.equal(await fence('v'), token)
    assert.equal(await client.line('SET orders/4 next XX KEEPTTL'), '+OK')
    const nextToken = await fence('next')
    assert.ok(nextToken > token)

    // The key outlives its connection, and ends with its TTL.
    assert.equal(await keeper.tryLock('orders/4'), null)
    assert.equal(await client.line('PEXPIRE orders/4 300'), ':1')
    client.socket.destroy()
    await using waiter = await keeper.lock('orders/4', { waitMs: WITHIN_MS })
    assert.ok(waiter.token > nextToken)
  })

  it('publishes the releases of a registry at another node, except those that the user may not watch', async () => {
    await lockkeeper('role', 'set', 'spring', '--allow', 'watch:r:', '--deny', 'watch:r:secret')
    await lockkeeper('user', 'set', 'shipping', '--role', 'spring', '--role', 'orders')
    using viewer = await redis('shipping', 2)
    using administrator = await redis('certificate', 3)
    assert.match(await viewer.line('SUBSCRIBE other-channel'), /^-NOPERM/)
    assert.match(await viewer.line('BLPOP lock-signal:other 0'), /^-NOPERM/)
    assert.match(await viewer.line('SUBSCRIBE r-channel'), /subscribe/)
    const keys = Array.from({ length: 300 }, (_, k) => `r:${k}`)
    const messages = Promise.all(keys.map(() => viewer.send('')))
    await (await keeper.lock('r:secret')).release()
    await Promise.all(keys.map((key) => administrator.line(`SET ${key} v NX PX 50`)))
    assert.deepEqual((await messages).map((each) => each.split(' ').at(-1)).sort(), keys.sort())
    await lockkeeper('user', 'set', 'shipping', '--role', 'orders')
    await viewer.closed
  })

  it('lists and publishes only what the user may see, also for a native holder and an expiry', async () => {
    await lockkeeper('role', 'set', 'viewer', '--allow', 'read:seen/', '--allow', 'watch:seen/')
    await lockkeeper('user', 'set', 'shipping', '--role', 'viewer', '--role', 'orders')
    using viewer = await redis('shipping', 2)
    using administrator = await redis('certificate', 3)
    const native = await keeper.lock('seen/1')
    assert.equal(await administrator.line('MSETNX seen/2 v orders/unseen v'), ':1')
    assert.equal(await viewer.line('KEYS *'), '*2 $6 seen/1 $6 seen/2')
    assert.equal(await viewer.line('SCAN 0 MATCH orders/*'), '*2 $1 0 *0')
    const subscribe = (key) => viewer.line(`SUBSCRIBE redisson_lock__channel:{${key}}`)
    for (const key of ['orders/unseen', 'orders/free', 'payouts'])
      assert.match(await subscribe(key), new RegExp(`^-NOPERM .*[^{]${key}`))
    for (const [key, free] of [
      ['seen/1', () => native.release()],
      ['seen/2', () => administrator.line('PEXPIRE seen/2 50')],
    ]) {
      assert.match(await subscribe(key), /subscribe/)
      const [message] = await Promise.all([viewer.send(''), free()])
      assert.match(message, new RegExp(`message .*${key}`))
    }
    assert.equal(await viewer.line('KEYS *'), '*0')
    await lockkeeper('user', 'set', 'shipping', '--role', 'orders')
    await viewer.closed
  })

  it('keeps databases apart, and refuses keys and values that are not valid', async () => {
    using client = await redis('billing')
    await client.line('SELECT 2')
    assert.equal(await client.line('SETNX job v'), ':1')
    assert.equal(await keeper.tryLock('db2/job'), null)
    for (const [key, value] of [
      ['a\0b', 'v'],
      ['k'.repeat(600), 'v'],
      ['large', 'v'.repeat(20_000)],
    ])
      assert.match(await client.call('SETNX', key, value), /^-REFUSED the command was not done/)
  })

  it('lets a holder release on a new connection, beyond its rate and without its permission', async () => {
    await lockkeeper('role', 'set', 'slow', '--allow', 'acquire:orders/', '--limit', 'requests=1')
    await lockkeeper('user', 'set', 'shipping', '--role', 'slow')
    using taker = await redis('shipping')
    assert.equal(await taker.line('MSETNX orders/7 v orders/8 v'), ':1')
    async function release(key: string): Promise<void> {
      using client = await redis('shipping', 2)
      const lines = [`WATCH ${key}`, `GET ${key}`, `PTTL ${key}`, 'MULTI', `DEL ${key}`, 'EXEC']
      const replies = await Promise.all(lines.map((line) => client.line(line)))
      assert.deepEqual(replies, ['+OK', '$1 v', ':-1', '+OK', '+QUEUED', '*1 :1'])
    }
    await release('orders/7')
    await lockkeeper('role', 'set', 'slow', '--allow', 'acquire:invoices/')
    await release('orders/8')
  })

  it('on a leader that is cut off, replies with errors, closes connections, and is not named as the master', async () => {
    const { id } = await network.cluster.settled()
    using subscriber = await redis('billing', (id % 3) + 1)
    await subscriber.line('SUBSCRIBE +switch-master')
    const switches = Promise.all([subscriber.send(''), subscriber.send('')])
    const clients = await Promise.all([1, 2, 3].map(() => redis('billing', id)))
    assert.equal(await clients[0].line('SET orders/5 v NX'), '+OK')
    network.isolate(id)
    const commands = ['GET orders/5', 'SET orders/6 v NX', 'SENTINEL get-master-addr-by-name lockkeeper']
    const [read, write, master] = await Promise.all(commands.map((line, k) => clients[k].line(line)))
    assert.match(read, /^-TRYAGAIN/)
    assert.match(write, /^-(UNKNOWN|TRYAGAIN)/)
    assert.equal(master, '*-1')
    clients[2].socket.destroy()
    await Promise.all(clients.map(({ closed }) => closed))
    await network.cluster.leader(network.cluster.others(id))
    using elsewhere = await redis('billing', (id % 3) + 1)
    assert.equal(await elsewhere.line('GET orders/5'), '$1 v')
    const [from, to] = [id - 1, id % 3].map((k) => network.cluster.redisAddresses[k].replace(':', ' '))
    assert.match((await switches)[0], new RegExp(`switch-master .* lockkeeper ${from} ${to}$`))
    using balancer = await redis(undefined, id)
    assert.match(await balancer.line('PING'), /^-TRYAGAIN/)
    network.heal()
  })

  it('is refused without TLS if other machines can reach it', async () => {
    const file = join(network.cluster.directory, 'open.yaml')
    const [peer, client, own] = await freeAddresses(3)
    const data = join(network.cluster.directory, 'open')
    const node = {
      id: 1,
      peer,
      client,
      data,
      redis: own,
      listen: { redis: `0.0.0.0:${parseAddress(own).port}` },
    }
    writeFileSync(file, JSON.stringify({ cluster: { id: 'open' }, nodes: [node] }))
    const { code, stderr } = await runCli(['serve', '--config', file, '--node', '1'])
    assert.equal(code, 78)
    assert.match(stderr, /other machines can connect to 0\.0\.0\.0/)
  })
})

describe('lockkeeper dev', { timeout: 120_000 }, () => {
  it('prints its address for Redis clients, and grants locks there at once', async () => {
    await using node = new DevNode()
    const { text } = await node.line(/Redis clients at /)
    using client = await RawRedisClient.connect(text.split(' ').at(-1))
    assert.equal(await client.line('SET a v NX'), '+OK')
  })

  it('starts without the port for Redis clients if that is taken', async () => {
    const port = await eventually('ports are free', WITHIN_MS, async () => {
      const { port } = parseAddress((await freeAddresses(1))[0])
      return (await Promise.all([100, 200, 300].map((offset) => isFree(port + offset)))).every(Boolean)
        ? port
        : undefined
    })
    const other = createServer()
      .listen(port + 300, '127.0.0.1')
      .unref()
    await once(other, 'listening')
    await using node = new Cli(['dev', '--port', `${port}`, '--temporary'])
    await node.line(/is ready/)
    node.signal('SIGTERM')
    const { code, stdout, stderr } = await node.ended()
    other.close()
    assert.equal(code, 0)
    assert.doesNotMatch(stdout, /Redis/)
    assert.match(stderr, /serves no Redis clients/)
  })
})
