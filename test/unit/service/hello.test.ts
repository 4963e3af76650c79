import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import { Operator } from '../../../src/client/reading/operator.js'
import { SessionEndReason } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { OneNode } from './one-node.js'
import { acquire, CLOSE, helloOf, KEEP_ALIVE, newKey, RawStream, release, tokenOf } from './raw-stream.js'

describe('hello', () => {
  let node: OneNode
  before(async () => {
    node = await OneNode.inline()
  })
  after(() => node.stop())

  /** How this first frame is refused. */
  async function refusalOf(frame: Parameters<RawStream['send']>[0]): Promise<string> {
    const stream = new RawStream(node.client)
    stream.send(frame)
    const { status, code } = await stream.end()
    assert.deepEqual(stream.frames, [], 'no Welcome before a refusal')
    return `${status} ${code}`
  }

  it('is answered with a session and the topology', async () => {
    const key = newKey()
    const stream = await RawStream.attach(node.client, { id: 0, key })
    const welcome = await stream.welcome()
    assert.ok(welcome.session!.id > 0)
    assert.deepEqual(welcome, {
      clusterId: 'test',
      nodeId: 1,
      session: { id: welcome.session!.id, key },
      ttlMs: 30_000,
      topology: {
        leaderId: 1,
        foundingId: (await node.call('getStatus', {})).topology!.foundingId,
        members: [
          {
            id: 1,
            clientAddress: node.address,
            peerAddress: welcome.topology!.members[0]!.peerAddress,
            connected: true,
          },
        ],
      },
    })
    stream.close()
  })

  it('gets a topology without learners, to which clients must not go', async () => {
    const stream = await RawStream.attach(node.client)
    const stranger = { id: 7, peerAddress: '127.0.0.1:1', clientAddress: '127.0.0.1:2' }
    using operator = new Operator([node.address])
    await operator.change('addMember', stranger, () => false)
    const late = await RawStream.attach(node.client)
    const topologies = [...stream.frames, ...late.frames].flatMap(({ welcome, topology }) => [
      welcome?.topology,
      topology,
    ])
    const { topology } = await node.call('getStatus', {})
    assert.deepEqual(
      topology?.members.map(({ id }) => id),
      [1, 7],
    )
    for (const each of topologies) assert.deepEqual(each?.members.map(({ id }) => id) ?? [1], [1])
    await operator.change('removeMember', { id: 7 }, () => false)
    stream.close()
    late.close()
  })

  it('finds the same session if it is repeated with the same key, as after a lost welcome', async () => {
    const key = newKey()
    const first = await RawStream.attach(node.client, { id: 0, key })
    const second = await RawStream.attach(node.client, { id: 0, key })
    assert.deepEqual(second.session, first.session)
    first.close()
    second.close()
  })

  it('resumes a session on a second stream while the first is open, and both serve it', async () => {
    const first = await RawStream.attach(node.client)
    const token = tokenOf(await first.answerTo(1, 1, acquire('moving')))
    const second = await RawStream.attach(node.client, first.session)
    assert.deepEqual(second.session, first.session)
    assert.equal(await second.answerTo(1, 1, acquire('moving')), `granted ${token}`, 'the claim is the same')
    assert.equal(await first.answerTo(0, 1, KEEP_ALIVE), 'renewed')
    first.close()
    assert.equal(await second.answerTo(2, 1, release(token)), 'released')
    second.close()
  })

  it('ends the oldest stream of its session if there are many: all of them get every notice', async () => {
    const first = await RawStream.attach(node.client)
    const others: RawStream[] = []
    for (let k = 0; k < 2; k++) others.push(await RawStream.attach(node.client, first.session))
    assert.equal((await first.end()).status, 'UNAVAILABLE')
    for (const [k, stream] of others.entries())
      assert.equal(await stream.answerTo(k, 1, KEEP_ALIVE), 'renewed')
    for (const stream of others) stream.close()
  })

  it('of a closed session is refused, after all its streams have received the reason', async () => {
    const first = await RawStream.attach(node.client)
    const second = await RawStream.attach(node.client, first.session)
    assert.equal(await first.answerTo(0, 1, CLOSE), 'closed', 'the answer comes before the end')
    for (const stream of [first, second]) {
      assert.equal((await stream.end()).status, 'OK')
      assert.deepEqual(stream.frames.at(-1)?.sessionEnded, { reason: SessionEndReason.CLOSED })
    }
    assert.equal(await refusalOf(helloOf(first.session)), 'FAILED_PRECONDITION SESSION_EXPIRED')
  })

  it('of an expired session is refused, after its stream has received the reason', async () => {
    const stream = new RawStream(node.client)
    stream.send(helloOf({ id: 0, key: newKey() }, { ttlMs: 200 }))
    await stream.welcome()
    assert.equal((await stream.end()).status, 'OK')
    assert.deepEqual(stream.frames.at(-1)?.sessionEnded, { reason: SessionEndReason.EXPIRED })
    assert.equal(await refusalOf(helloOf(stream.session)), 'FAILED_PRECONDITION SESSION_EXPIRED')
  })

  it('of an unknown session, or with another key, is refused', async () => {
    const { id, key } = await node.openSession()
    assert.equal(await refusalOf(helloOf({ id: 2 ** 40, key })), 'NOT_FOUND SESSION_UNKNOWN')
    assert.equal(await refusalOf(helloOf({ id, key: key - 1 })), 'PERMISSION_DENIED SESSION_FOREIGN')
    await node.call('keepAlive', { session: { id, key } })
  })

  it('for another cluster is refused with the names of both', async () => {
    const session = { id: 0, key: newKey() }
    const foreign = new RawStream(node.client)
    foreign.send(helloOf(session, { clusterId: 'other' }))
    const wrong = await foreign.end()
    assert.deepEqual([wrong.status, wrong.code], ['FAILED_PRECONDITION', 'WRONG_CLUSTER'])
    assert.match(wrong.message, /'test'.*'other'.*check the addresses/)
    const right = new RawStream(node.client)
    right.send(helloOf(session, { clusterId: 'test' }))
    await right.welcome()
    right.close()
  })

  it('for another founding is refused by a node that is alone, without a word about the session', async () => {
    const session = await node.openSession()
    const { foundingId } = (await node.call('getStatus', {})).topology!
    const foreign = helloOf({ id: 2 ** 40, key: newKey() }, { foundingId: foundingId! + 1 })
    assert.equal(await refusalOf(foreign), 'FAILED_PRECONDITION WRONG_CLUSTER')
    const right = new RawStream(node.client)
    right.send(helloOf(session, { foundingId }))
    await right.welcome()
    right.close()
  })

  it('with a very long cluster id is refused like any other', async () => {
    const hello = helloOf({ id: 0, key: newKey() }, { clusterId: 'x'.repeat(60_000) })
    assert.equal(await refusalOf(hello), 'FAILED_PRECONDITION WRONG_CLUSTER')
  })

  it('is refused unless it comes first, alone, and with a key', async () => {
    const hello = helloOf({ id: 0, key: newKey() })
    const request = { slot: 1, seq: 1, operation: KEEP_ALIVE }
    const invalid = 'INVALID_ARGUMENT INVALID'
    assert.equal(await refusalOf({ hello: undefined, requests: [] }), invalid, 'nothing said')
    assert.equal(await refusalOf({ hello: undefined, requests: [request] }), invalid, 'no hello')
    assert.equal(
      await refusalOf({ ...hello, requests: [request] }),
      invalid,
      'a request along with the hello',
    )
    assert.equal(await refusalOf(helloOf({ id: 0, key: 0 })), invalid, 'no key for a new session')
    assert.equal(await refusalOf(helloOf({ id: 5, key: 0 })), invalid, 'no key for an old session')
  })

  it('is refused if requests follow before the welcome', async () => {
    const stream = new RawStream(node.client)
    stream.send({
      ...helloOf({ id: 0, key: newKey() }),
      requests: [{ slot: 1, seq: 1, operation: acquire('too-soon') }],
    })
    const { status, code } = await stream.end()
    assert.deepEqual([status, code], ['INVALID_ARGUMENT', 'INVALID'])
    const { name } = await node.call('getName', { name: 'too-soon' })
    assert.deepEqual(name?.holders, [], 'the request had no effect')
  })

  it('is refused with a TTL outside the limits', async () => {
    for (const ttlMs of [0, 99, 24 * 60 * 60 * 1000 + 1, Number.MAX_SAFE_INTEGER]) {
      const stream = new RawStream(node.client)
      stream.send(helloOf({ id: 0, key: newKey() }, { ttlMs }))
      const { status, code, message } = await stream.end()
      assert.deepEqual([status, code], ['INVALID_ARGUMENT', 'INVALID'], `a TTL of ${ttlMs} ms`)
      assert.match(message, /ttl_ms must be a whole number from 100 to 86400000/)
    }
  })
})
