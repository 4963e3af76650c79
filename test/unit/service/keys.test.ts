import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import { SEEN } from '../../../src/machine/keys/steps.js'
import {
  ABSENT,
  KEY_CALLS,
  KEY_LIMITS,
  type KeyLifetime,
  type KeysQuery,
  type KeysSnapshot,
  type KeyWrite,
  type SwappedKey,
  TAKEN,
  wasNotDone,
} from '../../../src/protocol/key-calls.js'
import { acquire, open, options, release } from '../machine/commands.js'
import { allow } from '../machine/guarded-machine.js'
import { HandDrivenNode } from '../replica/hand-driven.js'
import { endOf, ServedNode } from './served-node.js'

const RAW = { name: 'door', key: '' }
const REMOVE: KeyWrite = { kind: 'remove' }
const QUEUE = { name: 'door', order: 'oldestFirst', createRevisionMax: 0, limit: 10 } as const
const NUMBERS = { session: 1, key: 101, slot: 5, name: 'door', note: '' }

function put(
  value: Buffer | string | undefined,
  lifetime: KeyLifetime = { kind: 'ttl', ttlMs: 5_000 },
): KeyWrite {
  return {
    kind: 'put',
    value: value === undefined ? undefined : Buffer.from(value),
    lifetime,
    isNewHolder: false,
  }
}

function swap(served: ServedNode, key: Partial<SwappedKey>, user?: string) {
  return served.call(
    'swap',
    { keys: [{ ...RAW, seen: ABSENT, write: put('v'), ...key }], label: 'redis' },
    user,
  )
}

async function read(served: ServedNode, user?: string, isConfirmed = true) {
  return (await served.call('readKeys', { isConfirmed, keys: [RAW], queues: [] }, user)).keys[0]!
}

async function enqueue(served: ServedNode, lease: string): Promise<void> {
  await served.call('grantLease', { lease, ttlMs: 5_000, label: '' })
  await swap(served, { key: lease, write: put(lease, { kind: 'lease', lease }) })
}

/** The result gets the responses. */
async function watch(served: ServedNode, query: Partial<KeysQuery>): Promise<KeysSnapshot[]> {
  const responses: KeysSnapshot[] = []
  const onResponse = async (bytes: unknown) =>
    void responses.push(KEY_CALLS.watchKeys.responseDeserialize(bytes as Buffer))
  served.service
    .stream('watchKeys', { keys: [], queues: [], ...query }, served.clientOf('ann'), onResponse)
    .catch(() => undefined)
  await served.node.clock.pass(5)
  return responses
}

describe('the calls for keys', () => {
  it('state the limits and revisions of the machine', () => {
    const { keysMax, valueBytesMax, writtenBytesMax, ttlMsMax, leaseTtlMsMin } = KEY_LIMITS
    assert.deepEqual(
      [keysMax, valueBytesMax, writtenBytesMax, ttlMsMax, leaseTtlMsMin, ABSENT, TAKEN],
      [
        LIMITS.swapKeysMax,
        LIMITS.dataBytesMax,
        LIMITS.swapValueBytesMax,
        LIMITS.keyTtlMsMax,
        LIMITS.ttlMsMin,
        SEEN.absent,
        SEEN.taken,
      ],
    )
  })

  it('refuse a write that has waited beyond its deadline, before the core or on the way to the log', async (t) => {
    const served = await ServedNode.start()
    const { clock, proposals } = served.node.servedClients.context
    await served.call('grantLease', { lease: '7', ttlMs: 60_000, label: '' })
    const writes = {
      swap: { keys: [{ ...RAW, seen: ABSENT, write: put('v') }], label: '' },
      grantLease: { lease: '8', ttlMs: 5_000, label: '' },
      revokeLease: { lease: '7' },
    }
    const endWithin = (method, ms) =>
      endOf(served.call(method, { ...writes[method], deadlineMs: clock.nowMs() + ms }))
    for (const method of Object.keys(writes)) assert.equal(await endWithin(method, 0), 'NOT_LEADER')
    const submit = proposals.submit.bind(proposals)
    t.mock.method(proposals, 'submit', (...args) => Boolean(clock.after(50, () => submit(...args))))
    for (const method of ['swap', 'grantLease']) {
      assert.equal(await endWithin(method, 20), 'NOT_LEADER')
      assert.equal((await read(served)).modRevision, ABSENT)
    }
    for (const method of Object.keys(writes)) assert.equal(await endWithin(method, 1_000), 'OK')
  })

  it('keep the bytes of a value, whatever they are', async () => {
    const served = await ServedNode.start()
    for (const value of [
      '',
      'text',
      '\ufeffmarked text that is long enough',
      '\ufffd',
      '\0',
      Buffer.from([0xff, 0, 0xc3]),
    ]) {
      await swap(served, { write: put(value) })
      await swap(served, {
        seen: (await read(served)).modRevision,
        write: put(undefined, { kind: 'forever' }),
      })
      const state = await read(served)
      assert.deepEqual([state.value, state.version, state.ttlLeftMs], [Buffer.from(value), 2, undefined])
      const { name } = await served.call('getName', { name: 'door' })
      assert.deepEqual([name!.holders[0]!.neverExpires, name!.holders[0]!.ttlLeftMs], [true, 0])
      await swap(served, { seen: state.modRevision, write: REMOVE })
    }
  })

  it('answer a swap on a name that is taken with its state, and write nothing to the log', async () => {
    const served = await ServedNode.start()
    const taken = await swap(served, {})
    const batches = served.node.batches.length
    const { outcome, keys } = await swap(served, { write: put('other') }, 'ben')
    assert.equal(outcome, 'changed')
    assert.deepEqual({ ...keys[0], ttlLeftMs: 0 }, { ...(await read(served, 'ben')), ttlLeftMs: 0 })
    assert.deepEqual([keys[0]!.token, (await read(served, 'ben')).isOwn], [taken.revision, false])
    assert.equal(served.node.batches.length, batches)
  })

  it('answer the swaps of a full pipeline in one turn, without sleeping between them', async () => {
    const served = await ServedNode.start()
    await swap(served, {})
    let ended = 0
    for (let k = 0; k < 200; k++) {
      const request = { keys: [{ name: `door/${k}`, key: '', seen: ABSENT, write: put('v') }], label: '' }
      void served.service.call('swap', () => request, served.clientOf('ann')).then(() => ended++)
    }
    const counts = new Set([0])
    for (let turn = 0; turn < 100 && ended < 200; turn++) {
      await served.node.clock.turn()
      counts.add(ended)
      served.node.clock.stall(1)
      await served.node.clock.nextTurn()
      counts.add(ended)
    }
    assert.deepEqual([...counts], [0, 200])
  })

  it('open another adapter session when the last one has expired, which is not reported as an expiry', async () => {
    const served = await ServedNode.start({ tickMs: 50 })
    await swap(served, { write: put('v', { kind: 'forever' }) })
    await served.node.clock.pass(LIMITS.adapterTtlMs + 300)
    assert.equal(served.node.machine.sessions.size, 1)
    assert.equal((await swap(served, { seen: 2, write: REMOVE })).outcome, 'applied')
    assert.match(await served.node.metrics(), /^lockkeeper_sessions?_expir\w+(\{.*\})? 0$/m)
  })

  it('are not taken for late writes after a pause', async () => {
    const served = await ServedNode.start()
    for (const pauseMs of [0, 5_020, 7_000, 17_000]) {
      await served.node.clock.pass(pauseMs)
      const write = put('v', { kind: 'ttl', ttlMs: 3_600_000 })
      assert.equal((await swap(served, { name: `${pauseMs}`, write })).outcome, 'applied')
    }
  })

  it('say whether a swap that fails was not done, or may have been', async () => {
    const served = await ServedNode.start()
    const failureOf = (key: Partial<SwappedKey>) =>
      swap(served, key).then(() => assert.fail('not refused'), wasNotDone)
    assert.equal(await failureOf({ write: put('v', { kind: 'ttl', ttlMs: 0 }) }), true)
    assert.equal(await failureOf({ name: '\ufeffdoor' }), true)
    assert.equal(await failureOf({ write: put('v', { kind: 'lease', lease: '9' }) }), true)
    served.node.diskStalled = true
    assert.equal(await failureOf({}), false)
    const alone = new ServedNode(await HandDrivenNode.start({ voters: [1, 2, 3] }))
    assert.equal(await endOf(swap(alone, {})), 'NOT_LEADER')
  })

  it('extend and release keys during a shortage and beyond the rate, but create none', async () => {
    const served = await ServedNode.start()
    await served.setRules({ ann: [allow('acquire', '')] }, { requestsPerSecond: 1 })
    await swap(served, {})
    assert.equal(await endOf(swap(served, { name: 'other' })), 'BUSY')
    const extended = await swap(served, {
      seen: (await read(served, 'ann', false)).modRevision,
      write: put(undefined),
    })
    served.node.freeHeapBytes = 0
    await served.node.clock.pass(1_100)
    await assert.rejects(swap(served, { name: 'other' }), { code: 'BUSY', message: /low memory/ })
    assert.equal((await swap(served, { seen: extended.revision, write: REMOVE })).outcome, 'applied')
  })

  it('count a merged swap toward the rate as its requests, and not at all if it is refused', async () => {
    const served = await ServedNode.start()
    await served.setRules({ ann: [allow('acquire', '')] }, { requestsPerSecond: 3 })
    const merged = (...names: string[]) => {
      const keys = names.map((name) => ({ name, key: '', seen: ABSENT, write: put('v') }))
      return endOf(served.call('swap', { keys, label: '', requests: names.length }, 'ann'))
    }
    const ends = [await merged('a', 'b'), await merged('c', 'd'), await merged('c'), await merged('d')]
    assert.deepEqual(ends, ['OK', 'BUSY', 'OK', 'BUSY'])
    assert.equal(served.node.servedClients.rates.refused, 1)
  })

  it('show and change only what the roles allow, and audit a removal by force (P12)', async () => {
    const served = await ServedNode.start()
    const acquires = allow('acquire', 'd')
    const rules = {
      ann: [acquires],
      ben: [acquires],
      eve: [allow('read', 'x')],
      rob: [acquires, allow('force', '')],
    }
    await served.setRules(rules)
    const { revision: seen } = await swap(served, {})
    assert.deepEqual((await read(served)).value, Buffer.from('v'))
    const { value, token, isGranted } = await read(served, 'ben')
    assert.deepEqual([value, token, isGranted], [undefined, 0, true])
    const denied = [
      () => read(served, 'eve'),
      () => read(served, 'eve', false),
      () => swap(served, {}, 'eve'),
      () => swap(served, { seen, write: undefined }, 'eve'),
      () => swap(served, { seen, write: REMOVE }, 'ben'),
      () => served.call('readKeys', { isConfirmed: true, keys: [], queues: [QUEUE] }),
      () => served.call('grantLease', { lease: '', ttlMs: 1_000, label: '' }, 'nobody'),
    ]
    for (const call of denied) assert.equal(await endOf(call()), 'PERMISSION_DENIED', String(call))
    assert.deepEqual(await watch(served, { keys: [RAW] }), [])
    assert.equal((await swap(served, { seen, write: REMOVE }, 'rob')).outcome, 'applied')
    const { client, call, names, result } = served.audited.at(-1)!
    assert.deepEqual([client, call, names, result], ['rob', 'forceRelease', ['door'], 'OK'])
  })

  it('let a holder without a role find and release its keys, and do nothing else', async () => {
    const served = await ServedNode.start({ tickMs: 50 })
    const acquires = [allow('acquire', '')]
    await served.setRules({ ann: acquires, ben: acquires })
    const write = put('v', { kind: 'forever' })
    const { revision: seen } = await swap(served, { write })
    const theirs = await swap(served, { name: 'theirs', write }, 'ben')
    await served.setRules({ ben: acquires })
    await served.node.clock.pass(LIMITS.adapterTtlMs + 300)
    assert.deepEqual((await read(served)).value, Buffer.from('v'))
    for (const key of [
      { seen },
      { name: 'free' },
      { name: 'free', write: undefined },
      { name: 'theirs', seen: theirs.revision, write: REMOVE },
    ])
      assert.equal(await endOf(swap(served, key)), 'PERMISSION_DENIED')
    assert.equal((await swap(served, { seen, write: REMOVE })).outcome, 'applied')
    assert.equal(await endOf(read(served)), 'PERMISSION_DENIED')
  })

  it('hand over the value of a key only to a user who may read it', async () => {
    const served = await ServedNode.start()
    const forces = [allow('acquire', ''), allow('force', '')]
    await served.setRules({ ann: forces, rob: forces, ben: [...forces, allow('read', '')] })
    const takeOver = { seen: (await swap(served, {})).revision, write: put(undefined) }
    await assert.rejects(swap(served, takeOver, 'rob'), { code: 'PERMISSION_DENIED', message: /read/ })
    const { revision: seen } = await swap(served, takeOver, 'ben')
    assert.equal((await swap(served, { seen, write: put('his') }, 'rob')).outcome, 'applied')
  })

  it('keep the longest TTL, and show it to operators', async () => {
    const served = await ServedNode.start()
    assert.equal(KEY_LIMITS.keyTtlMsMax, LIMITS.longKeyTtlMsMax)
    await swap(served, { write: put('v', { kind: 'ttl', ttlMs: KEY_LIMITS.keyTtlMsMax }) })
    assert.ok((await read(served)).ttlLeftMs! > KEY_LIMITS.keyTtlMsMax - 1_000)
    const { name } = await served.call('getName', { name: 'door' })
    assert.ok(name!.holders[0]!.ttlLeftMs > KEY_LIMITS.keyTtlMsMax - 1_000)
  })

  it('have a gate as long as the oldest queue key does not hold its name', async () => {
    const served = await ServedNode.start()
    const queue = async () => {
      const [{ hasGate, holderData, keys }] = (
        await served.call('readKeys', { isConfirmed: true, keys: [], queues: [QUEUE] })
      ).queues
      return [hasGate, String(holderData), keys.map(({ key, isGranted }) => `${key} ${isGranted}`)]
    }
    assert.deepEqual(await queue(), [false, '', []])
    await served.submit(open(101))
    await served.submit(acquire(1, { data: 'native' }))
    await enqueue(served, '7')
    await enqueue(served, '8')
    assert.deepEqual(await queue(), [true, 'native', ['7 false', '8 false']])
    await served.submit(release(1, 1, { cooldownMs: 100 }))
    assert.deepEqual(await queue(), [true, '', ['7 false', '8 false']])
    await served.node.clock.pass(150)
    assert.deepEqual(await queue(), [false, '', ['7 true', '8 false']])
    assert.equal((await read(served)).modRevision, TAKEN)
    await served.submit(acquire(1, { slot: 2, options: options({ steal: true }) }))
    assert.deepEqual(await queue(), [true, '', ['8 false']])
    assert.equal((await served.call('renewLease', { lease: '7' })).ttlMs, 0)
  })
})

describe('a watch of keys', () => {
  it('reports a suspension and a cooldown that end, although no claim changes', async () => {
    const served = await ServedNode.start()
    await served.submit(open(101))
    const responses = await watch(served, { keys: [RAW] })
    const after = async (ms: number) => {
      await served.node.clock.pass(ms)
      return responses.at(-1)!.keys[0]!.modRevision
    }
    await served.submit({ op: 'suspend', ...NUMBERS, seq: 1, forMs: undefined })
    assert.equal(await after(5), TAKEN)
    await served.submit({ op: 'resume', ...NUMBERS, seq: 2 })
    assert.equal(await after(5), ABSENT)
    await served.submit(acquire(1), release(1, 1, { cooldownMs: 100 }))
    assert.deepEqual([await after(5), await after(150)], [TAKEN, ABSENT])
  })

  it('wakes the watcher of a queue key only when that key changes', async () => {
    const served = await ServedNode.start()
    await enqueue(served, '7')
    const responses = await watch(served, { keys: [{ name: 'door', key: '7' }] })
    await enqueue(served, '8')
    await served.call('revokeLease', { lease: '7' })
    await served.node.clock.pass(5)
    assert.deepEqual(
      responses.map(({ keys }) => keys[0]!.modRevision),
      [2, ABSENT],
    )
  })
})

describe('a lease', () => {
  const lease = '9223372036854775807'

  it('belongs to its user, and is never revived', async () => {
    const served = await ServedNode.start()
    await enqueue(served, lease)
    assert.equal(
      await endOf(served.call('grantLease', { lease, ttlMs: 1_000, label: '' }, 'ben')),
      'CONFLICT',
    )
    for (const method of ['renewLease', 'getLease', 'revokeLease'] as const)
      assert.equal(await endOf(served.call(method, { lease }, 'ben')), 'PERMISSION_DENIED')
    assert.equal(
      await endOf(swap(served, { name: 'b', write: put('v', { kind: 'lease', lease }) }, 'ben')),
      'PERMISSION_DENIED',
    )
    await served.node.clock.pass(1_000)
    assert.equal((await served.call('renewLease', { lease })).ttlMs, 5_000)
    const { keys, ttlLeftMs } = await served.call('getLease', { lease })
    assert.deepEqual([keys, ttlLeftMs > 4_900], [[{ name: 'door', key: lease }], true])
    assert.equal((await served.call('revokeLease', { lease })).ttlMs, 5_000)
    for (const method of ['renewLease', 'getLease', 'revokeLease'] as const)
      assert.equal((await served.call(method, { lease })).ttlMs, 0)
    assert.equal((await read(served)).modRevision, ABSENT)
  })

  it('shows no more time than it has left after a renewal', async () => {
    const served = await ServedNode.start()
    await enqueue(served, lease)
    for (const silentMs of [0, 1_000, 2_000, 4_000]) {
      await served.call('renewLease', { lease })
      await served.node.clock.pass(silentMs)
      const { ttlLeftMs } = await served.call('getLease', { lease })
      const tooShortMs = 5_000 - silentMs - ttlLeftMs
      assert.ok(tooShortMs >= 0 && tooShortMs < 100, `${ttlLeftMs} ms after ${silentMs} ms`)
    }
  })
})
