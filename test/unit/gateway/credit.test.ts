import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { splitFrame } from '../../../src/gateway/admission/attach-frames.js'
import { ClientConnection } from '../../../src/gateway/admission/client-connection.js'
import { CoreLink } from '../../../src/gateway/admission/core-link.js'
import { CallRelay } from '../../../src/gateway/admission/relay.js'
import { purposeOf } from '../../../src/protocol/call-purpose.js'
import {
  AttachRequest,
  AttachResponse,
  NumberedRequest,
} from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { CEILING_BYTES, gatewayLimitsOf, NODE_LIMITS } from '../../../src/protocol/node-limits.js'
import { OPERATIONS } from '../../../src/protocol/operations.js'
import { codeOf } from '../../../src/protocol/refusal.js'
import { CallTable } from '../../../src/service/calls/call-table.js'
import { CallDispatcher } from '../../../src/service/link/call-dispatcher.js'
import { GatewayLink } from '../../../src/service/link/gateway-link.js'
import { OPERATION_NAMES } from '../../../src/service/messages/operations.js'
import { NO_PORTS } from '../../../src/testing/simulated/serving.js'
import { HandDrivenNode } from '../replica/hand-driven.js'
import { operation, PLAIN_CLAIM } from '../service/plain.js'
import { acquire, CANCEL, helloOf, KEEP_ALIVE, newKey } from '../service/raw-stream.js'

const MIB = 1024 * 1024
const LARGE = operation('update', { token: 1, data: 'x'.repeat(16_000) })

function frameOf(operations, firstSlot = 1): Uint8Array {
  const requests = operations.map((operation, k) => ({ slot: firstSlot + k, seq: 1, operation }))
  return AttachRequest.encode({ hello: undefined, requests }).finish()
}

/** A leader whose clock and disk the test controls, behind the admission of the smallest gateway. */
async function admitting() {
  const node = await HandDrivenNode.leading()
  const { clock, servedClients } = node
  const service = new CallTable(servedClients, newKey, NO_PORTS)
  const server = new CallDispatcher({ servedClients, service, credentialRules: {} })
  const core = new GatewayLink({
    clock,
    write: (bytes) => gateway.receive(bytes) ?? true,
    server: () => server,
  })
  const gateway = new CoreLink({ clock, write: (bytes) => core.receive(bytes), onControl() {} })
  const relay = new CallRelay(gateway, () => ['none'], gatewayLimitsOf(CEILING_BYTES.min))
  const connect = () => {
    const socket = { key: 'host:1', heldBytes: 0, isPaused: false, retain() {}, release() {} }
    const onPaused = (isPaused) => Object.assign(socket, { isPaused })
    return new ClientConnection(relay, socket, { callsMax: 4_096, onPaused })
  }
  const attach = async (connection = connect()) => {
    const results: string[] = []
    const onResponse = (bytes) => {
      for (const { result } of AttachResponse.decode(bytes).replies)
        results.push(result.$case === 'refusal' ? codeOf(result.value) : result.$case)
    }
    const request = AttachRequest.encode(helloOf({ id: 0, key: newKey() })).finish()
    const call = connection.open({ method: 'attach', request, timeoutMs: 0 }, { onResponse, onEnd() {} })
    await clock.pass(5)
    let slot = 1
    const send = (count: number, operation) => {
      call.send(frameOf(Array(count).fill(operation), slot))
      slot += count
    }
    return { connection, call, results, send }
  }
  const until = async (isDone: () => boolean) => {
    for (let syncs = 0; !isDone(); syncs++) {
      assert.ok(syncs < 2_000, `still false: ${isDone}`)
      await node.sync()
      await clock.pass(1)
    }
  }
  /** A small remainder of credit comes with the next frame. */
  const untilCredited = () =>
    until(() => core.sendControl({}) ?? Object.values(relay.pools).every(({ bytes }) => bytes === 0))
  return { node, relay, connect, attach, until, untilCredited }
}

describe('a connection that sends more than the log takes', () => {
  it('gets no more into the core than its credit, and every reply without BUSY', async (t) => {
    const { node, attach, until, untilCredited } = await admitting()
    const { send, results } = await attach()
    const submit = t.mock.method(node.proposals, 'submit')
    node.diskStalled = true
    for (const _ of [1, 2]) send(200, LARGE)
    await node.clock.pass(20)
    assert.equal(submit.mock.callCount(), 127, 'these weigh 2 MiB')
    await until(() => results.length === 400)
    assert.ok(!results.includes('BUSY'))
    await untilCredited()
  })

  it('delays neither its renewals, nor its other sessions, nor other connections by its backlog', async () => {
    const { node, attach, until } = await admitting()
    const greedy = await attach()
    const others = [await attach(greedy.connection), await attach()]
    node.diskStalled = true
    for (const _ of [1, 2]) greedy.send(200, LARGE)
    greedy.send(1, KEEP_ALIVE)
    for (const { send } of others) send(1, CANCEL)
    await until(
      () => greedy.results.includes('keepAlive') && others.every(({ results }) => results.length === 1),
    )
    assert.ok(greedy.results.length < 128, `after ${greedy.results.length} others`)
  })

  it('gets BUSY for what takes when its backlog is full, is still read, and can release', async () => {
    const { node, attach, until } = await admitting()
    const { send, results, connection } = await attach()
    node.diskStalled = true
    for (const _ of [1, 2, 3]) send(200, LARGE)
    send(1, CANCEL)
    await assert.rejects(connection.call('getStatus', {}, ''), { code: 'BUSY' })
    assert.deepEqual([new Set(results), connection.socket.isPaused], [new Set(['BUSY']), false])
    assert.equal(Math.round(connection.socket.heldBytes / MIB), 7)
    await until(() => results.length === 601)
    assert.equal(results.at(-1), 'cancel')
  })

  it('is paused if it does not read its refusals, until its backlog has room', async () => {
    const { node, attach, until } = await admitting()
    const { send, call, connection } = await attach()
    node.diskStalled = true
    call.pause()
    for (const _ of [1, 2, 3]) send(200, LARGE)
    await node.clock.turn()
    assert.equal(connection.socket.isPaused, true)
    await until(() => !connection.socket.isPaused)
  })

  it('leaves a small request of another connection room, however many of its kind there are', async () => {
    const { node, relay, attach, connect } = await admitting()
    const greedy = []
    for (let k = 0; k < 20; k++) greedy.push(await attach())
    node.diskStalled = true
    for (const { send } of greedy) send(200, LARGE)
    assert.ok(
      relay.pools.takes.isExhausted && relay.pools.takes.bytes < NODE_LIMITS.credit.takes.totalBytes + MIB,
    )
    const status = connect().call('getStatus', {}, '')
    await node.clock.pass(20)
    assert.equal((await status).sessionCount, 20)
  })
})

it('welcomes a stream and answers its renewal while requests that take get no turn', async (t) => {
  const { node, attach } = await admitting()
  t.mock.method(node.servedClients.context.workQueue, 'add', () => undefined)
  const { send, results } = await attach()
  send(1, acquire('a'))
  send(1, KEEP_ALIVE)
  await node.clock.pass(5)
  assert.deepEqual(results, ['keepAlive'])
})

describe('all credit is returned', () => {
  it('when requests have entered a queue, from a stream and from calls', async () => {
    const { node, attach, untilCredited } = await admitting()
    const { send, results, connection } = await attach()
    send(5_000, acquire('a'))
    await untilCredited()
    const { id, key } = node.machine.sessions.get(1)
    void connection.call(
      'acquire',
      { ...PLAIN_CLAIM, session: { id, key }, slot: 6_000, seq: 1, names: ['a'] },
      '',
    )
    await untilCredited()
    assert.deepEqual([results, node.machine.claims.queues.get('a').waiting.count], [['acquire'], 5_000])
  })

  for (const turns of [0, 1, 20])
    it(`when a connection closes ${turns} turns after its requests`, async () => {
      const { node, relay, attach, untilCredited } = await admitting()
      const { send, connection } = await attach()
      node.diskStalled = true
      send(200, LARGE)
      send(20, KEEP_ALIVE)
      for (let k = 0; k < turns; k++) await node.clock.nextTurn()
      connection.close()
      await untilCredited()
      assert.deepEqual([relay.link.connections.all(), connection.socket.heldBytes], [[], 0])
    })
})

describe('a frame of Attach', () => {
  function split(frame: Uint8Array, refusesTakes = false) {
    const pieces = []
    const refused = splitFrame(frame, { refusesTakes, forward: (...piece) => pieces.push(piece) })
    return {
      refused,
      pieces: pieces.map(([purpose, , count]) => `${count} ${purpose}`),
      bytes: Buffer.concat(pieces.map(([, bytes]) => bytes)),
    }
  }

  it('is cut into small pieces, around its renewals', () => {
    const frame = frameOf([...Array(72).fill(CANCEL), KEEP_ALIVE, LARGE, LARGE])
    assert.deepEqual(split(frame).pieces, ['64 takes', '8 takes', '1 keeps', '1 takes', '1 takes'])
  })

  it('gets no reserve for an acquire that ends with a number in the field of a renewal', () => {
    const frame = Buffer.from([...frameOf([acquire('a')]), 6 << 3, 0])
    frame[1] += 2
    assert.equal(AttachRequest.decode(frame).requests[0].operation.$case, 'acquire')
    assert.deepEqual(split(frame).pieces, ['1 takes'])
  })

  it('loses no byte, however it is damaged', () => {
    const frame = frameOf([acquire('a'), KEEP_ALIVE, CANCEL])
    for (const at of frame.keys())
      for (const damaged of [frame.subarray(0, at), frame.with(at, 0xff), frame.with(at, 0x7b)])
        assert.deepEqual(split(damaged).bytes, Buffer.from(damaged))
  })

  it('has each operation in the field that its row says', () => {
    for (const name of OPERATION_NAMES) {
      const [tag] = NumberedRequest.encode({ slot: 0, seq: 0, operation: operation(name, {}) }).finish()
      assert.equal(tag >> 3, OPERATIONS[name].field, name)
    }
  })

  it('has exactly those operations refused that take', () => {
    for (const name of OPERATION_NAMES)
      assert.deepEqual(
        split(frameOf([operation(name, {})], 7), true).refused,
        purposeOf(name) === 'takes' ? [{ slot: 7, seq: 1 }] : [],
        name,
      )
  })
})
