import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { status } from '@grpc/grpc-js'
import { Machine } from '../../../src/machine/machine.js'
import {
  type AcquireResponse,
  RefusalCode,
  type SessionCredentials,
} from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { grpcStatus } from '../../../src/protocol/refusal.js'
import { UnloggedRenewals } from '../../../src/replica/renewals/unlogged-renewals.js'
import { REQUESTS_PER_CLAIM_MAX } from '../../../src/service/requests/proposal.js'
import { type CallTypes, type Ending, OneNode, refusalOf, until } from './one-node.js'
import { PLAIN_CLAIM, PLAIN_RELEASE, waiting as waitLimit } from './plain.js'
import { acquire, KEEP_ALIVE, RawStream } from './raw-stream.js'

describe('unary calls', () => {
  let node: OneNode
  let mine: SessionCredentials
  let theirs: SessionCredentials
  before(async () => {
    node = await OneNode.inline()
    mine = await node.openSession()
    theirs = await node.openSession()
  })
  after(() => node.stop())

  function asking(session: SessionCredentials, slot: number, seq: number, name: string, waitMs?: number) {
    return { ...PLAIN_CLAIM, session, slot, seq, names: [name], ...waitLimit(waitMs) }
  }

  function releasing(session: SessionCredentials, slot: number, seq: number, token: number) {
    return { ...PLAIN_RELEASE, session, slot, seq, token }
  }

  async function waiting(name: string): Promise<number> {
    return (await node.call('getName', { name })).name!.waiterCount
  }

  /** Checks the whole contract of a refusal: the code in the metadata, the status from the table, and what to do. */
  async function refused<C extends keyof CallTypes>(
    code: Parameters<typeof grpcStatus>[0],
    name: C,
    request: CallTypes[C]['request'],
  ): Promise<Ending> {
    const ending = await node.refusalOf(name, request)
    assert.deepEqual([ending.code, ending.status], [code, status[grpcStatus(code)]])
    assert.match(ending.message, /[;,:] | must /, 'says what to do next')
    return ending
  }

  it('open, keep alive and close a session', async () => {
    const opened = await node.call('openSession', { ttlMs: 1_234, label: 'cron', key: 0 })
    assert.equal(opened.ttlMs, 1_234)
    const session = opened.session!
    assert.ok(session.key > 0, 'a client without a key gets one')
    const again = await node.call('openSession', { ttlMs: 9_999, label: '', key: session.key })
    assert.deepEqual(again, opened, 'the same key, the same session')
    assert.deepEqual(await node.call('keepAlive', { session }), { ttlMs: 1_234, notices: [] })
    await node.call('closeSession', { session })
    await refused('SESSION_EXPIRED', 'closeSession', { session })
    await refused('SESSION_EXPIRED', 'keepAlive', { session })
  })

  it('acquire and release once, however often they are repeated', async () => {
    const { token } = await node.call('acquire', asking(mine, 1, 1, 'a'))
    assert.deepEqual(await node.call('acquire', asking(mine, 1, 1, 'a')), granted(token))
    await node.call('release', releasing(mine, 1, 2, token))
    await node.call('release', releasing(mine, 1, 2, token))
    await refused('NOT_HELD', 'release', releasing(mine, 1, 3, token))
    await refused('STALE_REQUEST', 'acquire', asking(mine, 1, 1, 'a'))
  })

  it('are refused if too many wait for the same claim, which keeps its place', async () => {
    const [holder, waiter] = [await node.openSession(), await node.openSession()]
    const { token } = await node.call('acquire', asking(holder, 1, 1, 'repeated'))
    const request = asking(waiter, 1, 1, 'repeated')
    const calls = Array.from({ length: REQUESTS_PER_CLAIM_MAX + 1 }, () => node.call('acquire', request))
    assert.equal((await refusalOf(Promise.race(calls))).code, 'BUSY')
    await node.call('release', releasing(holder, 1, 2, token))
    const responses = (await Promise.allSettled(calls)).flatMap((call) =>
      'value' in call ? [call.value] : [],
    )
    assert.deepEqual(responses, Array(REQUESTS_PER_CLAIM_MAX).fill(granted(token + 3)))
    await node.call('closeSession', { session: waiter })
  })

  it('are refused without an open session and its key', async () => {
    const unknown = { id: 2 ** 40, key: mine.key }
    const foreign = { id: mine.id, key: theirs.key }
    for (const [session, code] of [
      [unknown, 'SESSION_UNKNOWN'],
      [foreign, 'SESSION_FOREIGN'],
      [undefined, 'INVALID'],
    ] as const) {
      const numbers = { session, slot: 99, seq: 1 }
      await refused(code, 'keepAlive', { session })
      await refused(code, 'closeSession', { session })
      await refused(code, 'acquire', { ...PLAIN_CLAIM, ...numbers, names: ['a'], ifAvailable: true })
      await refused(code, 'release', { ...PLAIN_RELEASE, ...numbers, token: 1 })
      await refused(code, 'cancel', numbers)
    }
  })

  it('are refused with the code and the status of the table', async () => {
    const { token } = await node.call('acquire', asking(mine, 2, 1, 'taken'))
    await refused('TIMEOUT', 'acquire', asking(theirs, 2, 1, 'taken', 0))
    await refused('TIMEOUT', 'acquire', asking(theirs, 2, 2, 'taken', 20))
    await refused('NOT_HELD', 'release', releasing(theirs, 2, 3, token))
    await refused('INVALID', 'acquire', asking(mine, 65_537, 1, 'a'))
    await refused('INVALID', 'acquire', asking(mine, 2, 0, 'a'))
    await refused('INVALID', 'acquire', asking(mine, 2, 2, 'a', 24 * 60 * 60 * 1000 + 1))
    await refused('LIMIT', 'acquire', asking(mine, 2, 2, 'x'.repeat(513)))
    await refused('INVALID', 'getName', { name: '' })
    await refused('INVALID', 'release', releasing(mine, 2, 1, token))
  })

  it('have a gRPC status for every code, which is UNAVAILABLE for those worth repeating', () => {
    const codes = Object.keys(RefusalCode).filter((code) => /^[A-Z_]+$/.test(code))
    const ours = codes.filter((code) => code !== 'UNSPECIFIED')
    assert.ok(ours.length > 10)
    const repeatable = ours.filter((code) => {
      const mapped = grpcStatus(code as Parameters<typeof grpcStatus>[0])
      assert.ok(mapped > 0, `${code} is an error`)
      return mapped === status.UNAVAILABLE
    })
    assert.deepEqual(repeatable.sort(), ['BUSY', 'NOT_LEADER', 'NO_LEADER', 'STOPPING'])
  })

  it('keep their place in the queue when the deadline passes, and get the lock when they are repeated', async () => {
    const { token } = await node.call('acquire', asking(mine, 3, 1, 'slow'))
    const late = await node.refusalOf('acquire', asking(theirs, 3, 1, 'slow'), 150)
    assert.deepEqual([late.status, late.code], ['DEADLINE_EXCEEDED', undefined])
    assert.equal(await waiting('slow'), 1)
    const repeated = node.call('acquire', asking(theirs, 3, 1, 'slow'))
    await node.call('release', releasing(mine, 3, 2, token))
    assert.deepEqual(await repeated, granted(token + 3))
    assert.deepEqual(await node.call('acquire', asking(theirs, 3, 1, 'slow')), granted(token + 3))
  })

  it('cancel an acquire that waits in another call', async () => {
    await node.call('acquire', asking(mine, 4, 1, 'given up'))
    const acquiring = node.refusalOf('acquire', asking(theirs, 4, 1, 'given up'))
    await until(async () => (await waiting('given up')) === 1)
    await node.call('cancel', { session: theirs, slot: 4, seq: 1 })
    const { status, code } = await acquiring
    assert.deepEqual([status, code], ['CANCELLED', 'CANCELLED'])
    assert.equal(await waiting('given up'), 0)
    await node.call('cancel', { session: theirs, slot: 4, seq: 1 })
  })

  it('see the same claims as a stream of the same session', async () => {
    const stream = await RawStream.attach(node.client, mine)
    const answer = await stream.answerTo(5, 1, acquire('both ways'))
    const { token } = await node.call('acquire', asking(mine, 5, 1, 'both ways'))
    assert.equal(answer, `granted ${token}`)
    stream.close()
  })

  it('end with INTERNAL if the node fails unexpectedly, and the node continues to serve', async (t) => {
    const stream = await RawStream.attach(node.client)
    t.mock.method(Machine.prototype, 'name', fail)
    await refused('INTERNAL', 'getName', { name: 'a' })
    t.mock.method(UnloggedRenewals.prototype, 'submit', fail)
    await refused('INTERNAL', 'keepAlive', { session: mine })
    stream.ask(0, 1, KEEP_ALIVE)
    const { status, code } = await stream.end()
    assert.deepEqual([status, code], ['INTERNAL', 'INTERNAL'])
    t.mock.restoreAll()
    await node.call('keepAlive', { session: mine })
    const again = await RawStream.attach(node.client, stream.session)
    assert.equal(await again.answerTo(0, 1, KEEP_ALIVE), 'renewed')
    again.close()
  })
})

function granted(token: number): AcquireResponse {
  return {
    token,
    permitNumbers: [],
    storedResult: undefined,
    askAgain: undefined,
    dueMs: undefined,
    report: undefined,
  }
}

function fail(): never {
  throw new Error('a bug of ours')
}
