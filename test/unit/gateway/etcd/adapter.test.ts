/** Where the adapter differs from etcd, call by call. */
import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { after, before, describe, it } from 'node:test'
import { LocalCluster } from '../../../../src/cli/local-cluster/local-cluster.js'
import { createConnector } from '../../../../src/client/connection/connector.js'
import { connect, type Keeper } from '../../../../src/client/index.js'
import * as wire from '../../../../src/gateway/etcd/wire/etcd.js'
import { LIMITS } from '../../../../src/machine/commands/limits.js'
import { AccessEffect, AccessVerb } from '../../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { failureOf, message, operation, WireClient } from '../../../compatibility/etcd/wire-client.js'
import { eventually } from '../../../support/harness/eventually.js'

const WAIT_MS = 30_000
const NOT_SERVED = /^UNIMPLEMENTED .* is not supported: this server is Lockkeeper/
const DENIED = 'PERMISSION_DENIED etcdserver: permission denied'

const keyOf = (name: string, lease: string) => `${name}/${BigInt(lease).toString(16)}`
const prefix = (name: string) => ({ key: `${name}/`, rangeEnd: `${name}0` })
const byCreation = (name: string) => ({ ...prefix(name), sortTarget: wire.EtcdSortTarget.CREATE })
const olderThan = (name: string, revision: number) => ({
  ...byCreation(name),
  sortOrder: wire.EtcdSortOrder.DESCEND,
  limit: '1',
  maxCreateRevision: revision - 1,
})
const keysOf = ({ kvs }: wire.EtcdRangeResponse) => kvs.map(({ key }) => key.toString())

describe('the etcd adapter', () => {
  let cluster: LocalCluster
  let keeper: Keeper
  let client: WireClient
  before(async () => {
    cluster = await LocalCluster.start({ nodes: 1 })
    keeper = await connect(cluster.addresses, { ttlMs: 60_000 })
    client = new WireClient(cluster.addresses)
  })
  after(async () => {
    client?.[Symbol.dispose]()
    await keeper?.close()
    await cluster?.stop()
  })

  const untilWaiters = (name: string, count: number) =>
    eventually(
      `${count} waiters`,
      WAIT_MS,
      async () => (await keeper.get(name)).waiters.length === count || undefined,
    )
  const authenticate = (password: string) =>
    client.call(
      'etcdserverpb.Auth/Authenticate',
      [wire.EtcdAuthenticateRequest, wire.EtcdAuthenticateResponse],
      { password },
    )

  it('refuses to read or watch a prefix while it has keys that it cannot show', async () => {
    const hidden = /a prefix with keys other than NAME\/LEASE/
    const lease = await client.grant()
    await using _ = await keeper.lock('recipe/native')
    for (const key of ['recipe/8d3e-uuid', 'recipe/host/uuid', keyOf('recipe/host', lease)]) {
      const { header } = await client.create(key, lease)
      const withoutSlash = { ...byCreation('recipe'), key: 'recipe', rangeEnd: 'recipf' }
      const count = { ...byCreation('recipe'), countOnly: true }
      for (const range of [byCreation('recipe'), olderThan('recipe', header!.revision), withoutSlash, count])
        assert.match(await failureOf(client.range(range)), hidden, key)
      using watches = client.watches()
      watches.create(prefix('recipe'))
      assert.match(await watches.next(), hidden)
      assert.deepEqual(keysOf(await client.range(byCreation('recip'))), [])
      await client.delete(key)
      assert.deepEqual(keysOf(await client.range(byCreation('recipe'))), [])
    }
  })

  it('serves the contenders for a name while other keys are below it', async () => {
    const [first, second] = [await client.grant(), await client.grant()]
    for (const key of ['outer/raw', keyOf('outer/inner', first)]) await client.create(key, first)
    const holder = operation('range', { ...byCreation('outer'), limit: '1' })
    await client.create(keyOf('outer', first), first, holder)
    const { header } = await client.create(keyOf('outer', second), second, holder)
    const older = async () => keysOf(await client.range(olderThan('outer', header!.revision)))
    assert.deepEqual(await older(), [keyOf('outer', first)])
    await client.delete(keyOf('outer', first))
    assert.deepEqual(await older(), [])
  })

  it('gives each of many simultaneous requests the reply that it would get alone', async () => {
    using own = new WireClient(cluster.addresses)
    const lease = await own.grant()
    const keys = Array.from({ length: 40 }, (_, k) => keyOf(`together/n${k}`, lease))
    const created = await Promise.all(keys.map((key) => own.create(key, lease)))
    const { token } = (await keeper.get('together/n7')).holders[0]!
    const found = await Promise.all(keys.map((key) => own.range({ key })))
    assert.deepEqual(
      created.map(({ header }) => header!.revision),
      found.map(({ kvs }) => kvs[0]!.createRevision),
    )
    assert.equal(created[7]!.header!.revision, token)
    const deleted = await Promise.all(
      [keyOf('together/absent', lease), ...keys].map((key) => own.delete(key)),
    )
    assert.deepEqual(deleted, [0, ...keys.map(() => 1)])
    const leases = keys.map((_, k) => (k === 7 ? '1234' : lease))
    const outcomes = await Promise.all(
      leases.map((each, k) => failureOf(own.create(keyOf(`again/n${k}`, each), each))),
    )
    assert.deepEqual(
      outcomes.map((outcome) => outcome === 'OK'),
      leases.map((each) => each === lease),
    )
  })

  it('shows the gate while a name is suspended, and reports its deletion at the grant', async () => {
    await keeper.suspend('closed')
    const lease = await client.grant()
    const holder = operation('range', { ...byCreation('closed'), limit: '1' })
    const { header, results } = await client.create(keyOf('closed', lease), lease, holder)
    assert.deepEqual(keysOf(results[1]!.response!.value as wire.EtcdRangeResponse), ['closed/!'])
    assert.deepEqual(keysOf(await client.range(byCreation('closed'))), ['closed/!', keyOf('closed', lease)])
    assert.deepEqual(keysOf(await client.range(olderThan('closed', header!.revision))), ['closed/!'])
    assert.equal(await client.delete('closed/!'), 0)
    using watches = client.watches()
    watches.create({ key: 'closed/!' })
    assert.equal(await watches.next(), '0 created')
    await keeper.resume('closed')
    assert.equal(await watches.next(), '0 DELETE closed/!')
    assert.deepEqual(keysOf(await client.range(olderThan('closed', header!.revision))), [])
  })

  it('fails a waiter whose key is gone, instead of showing that nobody is before it', async () => {
    const [first, gone, last] = [await client.grant(), await client.grant(), await client.grant()]
    await client.create(keyOf('queue', first), first)
    const { header } = await client.create(keyOf('queue', gone), gone)
    await client.create(keyOf('queue', last), last)
    for (const lease of [gone, first]) assert.equal(await client.delete(keyOf('queue', lease)), 1)
    assert.match(
      await failureOf(client.range(olderThan('queue', header!.revision))),
      /^FAILED_PRECONDITION .*not granted/,
    )
  })

  it('stops renewing a lease that has lost a key by force', async () => {
    const [robbed, other] = [await client.grant(), await client.grant()]
    await client.lock('stolen', robbed)
    await using _ = await keeper.lock('stolen', { steal: true })
    assert.deepEqual(await client.renew(robbed, other), [0, 300])
    assert.equal(
      await failureOf(client.lock('stolen', robbed)),
      'NOT_FOUND etcdserver: requested lease not found',
    )
  })

  it('labels a lease as that of an etcd client, so that its locks are not shown as elections', async () => {
    await client.lock('labelled', await client.grant())
    assert.match((await keeper.get('labelled')).holders[0]!.sessionLabel, /^etcd /)
  })

  it('shows a name in other use as a key that can’t be put or deleted', async () => {
    await using lock = await keeper.lock('orders/7')
    const lease = await client.grant()
    assert.equal((await client.create('orders/7', lease)).succeeded, false)
    const isEmpty = message(wire.EtcdCompare, { key: 'orders/7', target: wire.EtcdCompared.VALUE })
    assert.equal((await client.txn({ compares: [isEmpty] })).succeeded, false)
    const put = operation('put', { key: 'orders/7', lease })
    assert.match(await failureOf(client.txn({ success: [put] })), /^FAILED_PRECONDITION .*in use/)
    assert.equal(await client.delete('orders/7'), 0)
    assert.equal((await keeper.get('orders/7')).holders[0]!.token, lock.token)
  })

  it('finds a raw key that ends like a lease, and a queue key of a short lease', async () => {
    const lease = await client.grant()
    await client.create('orders/1234567890123456', lease)
    await client.call('etcdserverpb.Lease/LeaseGrant', [wire.EtcdGrantRequest, wire.EtcdLeaseResponse], {
      id: '42',
      ttl: '300',
    })
    await client.create('short/42', '42')
    for (const name of ['orders/1234567890123456', 'short']) assert.equal(await keeper.tryLock(name), null)
    assert.deepEqual(
      [await client.delete('orders/1234567890123456'), await client.delete('short/42')],
      [1, 1],
    )
  })

  it('lets only one of two Txns that exclude each other succeed, whatever their keys end with', async () => {
    const lease = await client.grant('77')
    for (const ending of ['77', '004d', '78', '1234567890', '1234567890123456789']) {
      const keys = [`import/${ending}`, `export/${ending}`]
      const compares = keys.map((key) => message(wire.EtcdCompare, { key }))
      const replies = await Promise.all(
        keys.map((key) => client.txn({ compares, success: [operation('put', { key, lease })] })),
      )
      assert.equal(replies.filter(({ succeeded }) => succeeded).length, 1, ending)
    }
  })

  it('refuses a key that stands for two locks, but unlocks its contender', async () => {
    const lease = await client.grant('5')
    await using _ = await keeper.lock('shadowed/5')
    assert.match(await failureOf(client.create('shadowed/5', lease)), /^FAILED_PRECONDITION .*both/)
    const other = await client.grant()
    await client.create('twice/5', other)
    const { key } = await client.lock('twice', lease)
    assert.match(await failureOf(client.delete('twice/5')), /^FAILED_PRECONDITION .*both/)
    await client.call('v3lockpb.Lock/Unlock', [wire.EtcdUnlockRequest, wire.EtcdEmpty], { key })
    assert.equal((await client.range({ key })).kvs[0]!.lease, other)
  })

  it('unlocks a name that leaves no room for a lease behind it', async () => {
    const { key } = await client.lock('n'.repeat(LIMITS.nameBytesMax), await client.grant())
    assert.equal(await client.delete(key.toString()), 1)
  })

  it('ends a half-closed stream only if it has no watch', async () => {
    using empty = client.watches()
    using watching = client.watches()
    for (const watches of [empty, watching]) watches.create({ key: 'half' })
    empty.cancel('0')
    for (const watches of [empty, watching]) watches.halfClose()
    for (const expected of ['0 created', '0 canceled', 'OK']) assert.equal(await empty.next(), expected)
    assert.equal(await watching.next(), '0 created')
    await client.create('half', await client.grant())
    assert.equal(await watching.next(), '0 PUT half')
  })

  it('wakes a watch for a key that was deleted before it began, or deleted and created again', async () => {
    const lease = await client.grant()
    const key = keyOf('again', lease)
    const startRevision = (await client.create(key, lease)).header!.revision
    await client.delete(key)
    using watches = client.watches()
    watches.create({ key, startRevision })
    assert.deepEqual([await watches.next(), await watches.next()], ['0 created', `0 DELETE ${key}`])
    watches.cancel('0')
    assert.equal(await watches.next(), '0 canceled')
    await client.create(key, lease)
    watches.create({ key, startRevision, filters: [wire.EtcdFilter.NO_PUT] })
    assert.deepEqual([await watches.next(), await watches.next()], ['1 created', `1 DELETE ${key}`])
  })

  it('reports a waiter to the watch of a prefix only when it is granted', async () => {
    using watches = client.watches()
    watches.create(prefix('chief'))
    assert.equal(await watches.next(), '0 created')
    const native = await keeper.lock('chief')
    assert.equal(await watches.next(), '0 PUT chief/!')
    const lease = await client.grant()
    await client.create(keyOf('chief', lease), lease)
    await native.release()
    assert.equal(await watches.next(), `0 DELETE chief/! PUT ${keyOf('chief', lease)}`)
  })

  it('gives a Lock that has waited a token above all that were granted meanwhile (P2)', async () => {
    const holder = await keeper.lock('fenced')
    const waiting = client.lock('fenced', await client.grant())
    await untilWaiters('fenced', 1)
    const thief = await keeper.lock('fenced', { steal: true })
    await thief.release()
    const { revision } = (await waiting).header!
    assert.ok(revision > thief.token && thief.token > holder.token)
    assert.equal(revision, (await keeper.get('fenced')).holders[0]!.token)
  })

  it('keeps the place of a repeated Lock when the first call is cancelled afterwards', async () => {
    const native = await keeper.lock('repeated')
    const lease = await client.grant()
    const abort = new AbortController()
    const first = failureOf(client.lock('repeated', lease, abort.signal))
    await untilWaiters('repeated', 1)
    const second = client.lock('repeated', lease)
    await eventually('the second put', WAIT_MS, async () =>
      (await client.range({ key: keyOf('repeated', lease) })).kvs.find(({ version }) => version === 2),
    )
    abort.abort()
    assert.match(await first, /^CANCELLED/)
    await client.range({ key: 'later' })
    await native.release()
    assert.equal((await second).header!.revision, (await keeper.get('repeated')).holders[0]!.token)
  })

  it('refuses what is not locking, and says what this server is', async () => {
    const lease = await client.grant()
    const isAbsent = (key: string) => [message(wire.EtcdCompare, { key })]
    const nested = Buffer.from([0x12, 0x02, 0x22, 0x00])
    const calls = {
      'no lease': client.create('plain', '0'),
      'no comparison': client.txn({ success: [operation('put', { key: 'plain', lease })] }),
      'the gate': client.create('plain/!', lease),
      'an old revision': client.range({ key: 'plain', revision: 1 }),
      'a filter': client.range({ ...byCreation('plain'), minCreateRevision: 2 }),
      'a listing': client.range(prefix('plain')),
      'all keys': client.range({ ...byCreation('plain'), key: '\0', rangeEnd: '\0' }),
      'from a key on': client.range({ ...byCreation('plain'), rangeEnd: '\0' }),
      'deleting a prefix': client.txn({ success: [operation('delete', prefix('plain'))] }),
      'comparing a prefix': client.txn({ compares: [message(wire.EtcdCompare, prefix('plain'))] }),
      'a contender without its lease in its key': client.txn({
        compares: isAbsent('plain/uuid'),
        success: [
          operation('put', { key: 'plain/uuid', lease }),
          operation('range', { ...byCreation('plain'), limit: '1' }),
        ],
      }),
      'a nested Txn': client.raw('etcdserverpb.KV/Txn', nested, wire.EtcdEmpty),
      Compact: client.raw('etcdserverpb.KV/Compact', Buffer.alloc(0), wire.EtcdEmpty),
    }
    const failures = await Promise.all(Object.values(calls).map(failureOf))
    for (const [k, what] of Object.keys(calls).entries()) assert.match(failures[k]!, NOT_SERVED, what)
    for (const key of ['plain', 'plain/uuid']) assert.deepEqual(keysOf(await client.range({ key })), [])
    using watches = client.watches()
    watches.create({ key: 'a', rangeEnd: 'z' })
    assert.match(await watches.next(), /^-1 created canceled .*this server is Lockkeeper/)
  })

  it('refuses requests that are malformed or too large, and keys that are not text', async () => {
    const txn = (bytes: Buffer) => failureOf(client.raw('etcdserverpb.KV/Txn', bytes, wire.EtcdEmpty))
    assert.match(await txn(Buffer.from([0x0a, 0x05, 0xff])), /^INVALID_ARGUMENT .*decoded/)
    assert.equal(await txn(Buffer.alloc(200_000)), 'INVALID_ARGUMENT etcdserver: request is too large')
    assert.match(await txn(Buffer.alloc(1_000, Buffer.from([0x12, 0]))), /too many operations/)
    using watches = client.watches()
    watches.create({ key: 'a'.repeat(3_000) })
    assert.equal(await watches.next(), 'INVALID_ARGUMENT')
    const lease = await client.grant()
    for (const key of ['a\nb', '\ufeffa', 'a'.repeat(2_000)])
      assert.match(
        await failureOf(client.create(key, lease)),
        /^(INVALID_ARGUMENT|RESOURCE_EXHAUSTED) lockkeeper: /,
      )
  })

  it('limits the watches of a connection, which can still release, and makes its other calls take turns', async () => {
    using greedy = new WireClient(cluster.addresses)
    const lease = await greedy.grant()
    await greedy.create('watched', lease)
    using watches = greedy.watches()
    for (let k = 0; k <= 384; k++) watches.create({ key: 'unchanged' })
    for (let k = 0; k < 384; k++) assert.equal(await watches.next(), `${k} created`)
    assert.match(await watches.next(), /^-1 created canceled lockkeeper: 384 watches/)
    const reads = Array.from({ length: 400 }, () => greedy.range({ key: 'unchanged' }))
    const [deleted, ttls] = await Promise.all([
      greedy.delete('watched'),
      greedy.renew(...Array(400).fill(lease)),
      ...reads,
    ])
    assert.deepEqual([deleted, ttls], [1, Array(400).fill(300)])
    watches.cancel('0')
    watches.create({ key: 'unchanged' })
    assert.deepEqual([await watches.next(), await watches.next()], ['0 canceled', '385 created'])
  })

  it('says that authentication is not enabled, so that a client with an old password goes on', async () => {
    assert.equal(
      await failureOf(authenticate('of etcd')),
      'FAILED_PRECONDITION etcdserver: authentication is not enabled',
    )
  })
})

it('the etcd adapter applies roles and quotas, and keeps each lease for its user', async () => {
  await using cluster = await LocalCluster.start({ nodes: 1 })
  const quota = { sessions: 2, names: 0, waiters: 0, requestsPerSecond: 0, watches: 0, resultBytes: 0 }
  const role = (name: string, ...verbs: AccessVerb[]) => ({
    name,
    quota,
    rules: verbs.map((verb) => ({ effect: AccessEffect.ALLOW, verb, prefix: 'orders/' })),
  })
  const users = { ann: 'waits', ben: 'tries', root: 'admin' }
  const policy = {
    enabled: true,
    roles: [
      role('waits', AccessVerb.ACQUIRE, AccessVerb.READ, AccessVerb.WATCH),
      role('tries', AccessVerb.ACQUIRE),
    ],
    users: Object.entries(users).map(([name, role]) => ({ name, roles: [role] })),
    tokens: Object.keys(users).map((user) => ({
      user,
      hash: createHash('sha256').update(`of-${user}`).digest('hex'),
    })),
  }
  const connector = createConnector()
  await connector.call(
    cluster.addresses,
    'setAccessPolicy',
    { policy: { ...policy, enabled: false }, ifRevision: 0 },
    WAIT_MS,
  )
  connector.close()
  const root = createConnector('', () => 'of-root')
  await root.call(cluster.addresses, 'setAccessPolicy', { policy, ifRevision: 1 }, WAIT_MS)
  root.close()

  using nobody = new WireClient(cluster.addresses)
  const authenticate = (password: string) =>
    nobody.call(
      'etcdserverpb.Auth/Authenticate',
      [wire.EtcdAuthenticateRequest, wire.EtcdAuthenticateResponse],
      { password },
    )
  assert.match(await failureOf(authenticate('wrong')), /^INVALID_ARGUMENT etcdserver: authentication failed/)
  using ann = new WireClient(cluster.addresses, (await authenticate('of-ann\n')).token)
  using ben = new WireClient(cluster.addresses, 'of-ben')
  using stranger = new WireClient(cluster.addresses, 'wrong')
  assert.equal(await failureOf(stranger.grant()), 'UNAUTHENTICATED etcdserver: invalid auth token')
  for (const call of [
    () => nobody.grant(),
    () => nobody.range({ key: 'orders/42' }),
    () => nobody.range({ key: '\0' }),
  ])
    assert.match(await failureOf(call()), /^(UNAUTHENTICATED|PERMISSION_DENIED)/)

  const [hers, his] = [await ann.grant(), await ben.grant()]
  await ann.grant()
  assert.match(await failureOf(ann.grant()), /^RESOURCE_EXHAUSTED .*sessions/)
  const { key } = await ann.lock('orders/1', hers)
  assert.equal(await failureOf(ann.lock('payroll', hers)), DENIED)
  assert.equal(await failureOf(ben.lock('orders/2', hers)), DENIED)
  assert.deepEqual(await ben.renew(hers, his), [0, 300])
  assert.equal(
    await failureOf(
      ben.call('etcdserverpb.Lease/LeaseRevoke', [wire.EtcdLeaseRequest, wire.EtcdEmpty], { id: hers }),
    ),
    DENIED,
  )
  assert.equal(await failureOf(ben.delete(key.toString())), DENIED)
  assert.equal(await failureOf(ben.range(byCreation('orders/1'))), DENIED)
  // It may not wait, and leaves no key behind.
  assert.equal(await failureOf(ben.lock('orders/1', his)), DENIED)
  assert.deepEqual(keysOf(await ann.range(byCreation('orders/1'))), [key.toString()])
  // The role does not cover the name "orders", whose queue key this could be.
  using watches = ann.watches()
  watches.create({ key: 'orders/42' })
  assert.equal(await watches.next(), '0 created')
  assert.equal((await ben.create('orders/42', his)).succeeded, true)
  assert.equal(await watches.next(), '0 PUT orders/42')
  assert.deepEqual(keysOf(await ann.range({ key: 'orders/42' })), ['orders/42'])
  watches.create({ key: 'payroll/42' })
  assert.match(await watches.next(), /^-1 created canceled .*permission denied/)
  const reads = ['orders/42', 'payroll/42'].map((key) => operation('range', { key }))
  assert.equal(await failureOf(ann.txn({ success: reads })), DENIED)
  assert.deepEqual([await ben.delete('orders/42'), await ben.delete('orders/42')], [1, 0])
})
