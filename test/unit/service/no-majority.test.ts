import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { Metadata } from '@grpc/grpc-js'
import { connect } from '../../../src/client/index.js'
import { ClaimRole, NodeRole } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { CallError, OneNode, refusalOf } from './one-node.js'
import { PLAIN_CLAIM, PLAIN_RELEASE } from './plain.js'
import { helloOf, newKey, RawStream } from './raw-stream.js'

const DEADLINE_MS = 10_000
/** As soon as the node knows, which is long before the deadline. */
const KNOWN_MS = 1_500

/** One of three nodes; the two others never start. */
describe('a node without a majority', () => {
  let node: OneNode
  before(async () => {
    node = await OneNode.inline(3)
  })
  after(() => node.stop())

  it('refuses every call that needs one as soon as the node knows', async () => {
    const session = { id: 1, key: 1 }
    const numbers = { session, slot: 1, seq: 1 }
    const intervention = { name: 'a', note: '' }
    const startMs = performance.now()
    const refusals = await Promise.all([
      node.refusalOf('openSession', { ttlMs: 1_000, label: '', key: 0 }, DEADLINE_MS),
      node.refusalOf('keepAlive', { session }, DEADLINE_MS),
      node.refusalOf('closeSession', { session }, DEADLINE_MS),
      node.refusalOf('acquire', { ...PLAIN_CLAIM, ...numbers, names: ['a'] }, DEADLINE_MS),
      node.refusalOf('release', { ...PLAIN_RELEASE, ...numbers, token: 1 }, DEADLINE_MS),
      node.refusalOf('cancel', numbers, DEADLINE_MS),
      node.refusalOf('update', { ...numbers, token: 1, data: '' }, DEADLINE_MS),
      node.refusalOf('downgrade', { ...numbers, token: 1 }, DEADLINE_MS),
      node.refusalOf('forceRelease', { ...numbers, ...intervention, token: 0 }, DEADLINE_MS),
      node.refusalOf('requestRelease', { ...numbers, ...intervention, token: 0 }, DEADLINE_MS),
      node.refusalOf('suspend', { ...numbers, ...intervention, forMs: 0 }, DEADLINE_MS),
      node.refusalOf('resume', { ...numbers, ...intervention }, DEADLINE_MS),
      node.refusalOf('getName', { name: 'a' }, DEADLINE_MS),
      node.refusalOf('listClaims', { name: 'a', role: ClaimRole.HOLDER, after: 0, pageSize: 0 }, DEADLINE_MS),
      node.refusalOf('listSessions', { after: 0, pageSize: 0 }, DEADLINE_MS),
      node.refusalOf('listNames', { prefix: '', after: '', pageSize: 0 }, DEADLINE_MS),
    ])
    assert.ok(performance.now() - startMs < KNOWN_MS)
    for (const { status, code, message } of refusals) {
      assert.deepEqual([status, code], ['UNAVAILABLE', 'NO_LEADER'])
      assert.match(
        message,
        /no leader with a majority is known: this node has connections to 1 of 3 voters.*; send the same request/,
      )
    }
  })

  it('refuses an invalid request with INVALID', async () => {
    const refusal = await node.refusalOf('openSession', { ttlMs: 0, label: '', key: 0 }, DEADLINE_MS)
    assert.equal(refusal.code, 'INVALID')
  })

  it('does not refuse an unknown token for good: the node may not know the newest ones', async () => {
    const metadata = new Metadata()
    metadata.set('authorization', 'Bearer unknown')
    const call = new Promise((resolve, reject) =>
      node.client.getStatus({}, metadata, (error, status) =>
        error === null ? resolve(status) : reject(new CallError(error)),
      ),
    )
    const { status, code } = await refusalOf(call)
    assert.deepEqual([status, code], ['UNAVAILABLE', 'NO_LEADER'])
  })

  it('returns its status, without a leader', async () => {
    const { topology, role } = await node.call('getStatus', {}, DEADLINE_MS)
    assert.equal(topology?.leaderId, 0)
    assert.notEqual(role, NodeRole.LEADER)
    assert.deepEqual(
      topology?.members.map(({ connected }) => connected),
      [true, false, false],
    )
  })

  it('ends streams without a welcome with STOPPING when the node stops', async () => {
    const stream = new RawStream(node.client)
    stream.send(helloOf({ id: 0, key: newKey() }))
    await node.call('getStatus', {})
    assert.equal(stream.ending, undefined)
    await node.stopNode()
    const { status, code } = await stream.end()
    assert.deepEqual([status, code], ['UNAVAILABLE', 'STOPPING'])
  })

  it('lets the client give up in time, with an error that says what was tried', async () => {
    const lonely = await OneNode.inline(3)
    const error = await connect(lonely.address, { connectTimeoutMs: 700 }).catch((problem: Error) => problem)
    assert.ok(error instanceof Error)
    assert.equal(error.name, 'ConnectError')
    assert.match(error.message, /within 700 ms; tried: .*Check the addresses, that a majority/)
    await lonely.stop()
  })
})
