import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { ClientConnection } from '../../../src/gateway/admission/client-connection.js'
import { CoreLink } from '../../../src/gateway/admission/core-link.js'
import { CallRelay } from '../../../src/gateway/admission/relay.js'
import { WorkQueue } from '../../../src/platform/work-queue.js'
import { CEILING_BYTES, gatewayLimitsOf, NODE_LIMITS } from '../../../src/protocol/node-limits.js'
import { RefusalError } from '../../../src/protocol/refusal.js'
import { GatewayLink } from '../../../src/service/link/gateway-link.js'
import { FakeClock } from '../../support/fake-clock.js'

const EMPTY = new Uint8Array()

/** Both ends of a link. The core reads only in `read`, and the test serves the calls. */
function linked({ callsMax = 16_384, readCredential = () => ['none'] } = {}) {
  const clock = new FakeClock()
  const unread: Buffer[] = []
  const calls = []
  const [keeps, takes, reads] = [1, 2, 3].map(() => new WorkQueue(clock))
  const state = { isGatewayReading: true }
  const core = new GatewayLink({
    clock,
    write: (bytes) => {
      gateway.receive(bytes)
      return state.isGatewayReading
    },
    server: () => ({
      queues: { keeps, takes, reads },
      open: (call, [address, credential, method]) => {
        const served = { call, address, credential, method, received: [], isGone: false }
        call.receiver = { receive: (request) => served.received.push(request) }
        call.onGone(() => Object.assign(served, { isGone: true }))
        calls.push(served)
      },
    }),
  })
  const gateway = new CoreLink({ clock, write: (bytes) => unread.push(bytes) })
  const relay = new CallRelay(gateway, readCredential, { ...gatewayLimitsOf(CEILING_BYTES.max), callsMax })
  const read = async () => {
    await clock.turn()
    for (const bytes of unread.splice(0)) core.receive(bytes)
    await clock.turn()
  }
  const connect = (address: string, callsMax = 4_096) => {
    const socket = { key: `${address}:1`, address, heldBytes: 0, retain() {}, release() {} }
    const client = { socket, isPaused: false, endings: [] }
    const onPaused = (isPaused) => Object.assign(client, { isPaused })
    const connection = new ClientConnection(relay, socket, { callsMax, onPaused })
    const onEnd = (refusal) => client.endings.push(refusal?.code ?? 'OK')
    const open = (method = 'attach', request = EMPTY) =>
      connection.open({ method, request, authorization: '', timeoutMs: 0 }, { onResponse() {}, onEnd })
    return Object.assign(client, { connection, open })
  }
  return { clock, core, gateway, relay, calls, state, read, reads, connect }
}

describe('the link between the gateway and the core', () => {
  it('asks for no further response while a client or the gateway does not read', async () => {
    const { core, calls, state, read, connect } = linked()
    const stream = connect('a').open()
    stream.pause()
    await read()
    let written = 0
    calls[0].call.send(EMPTY, () => written++)
    state.isGatewayReading = false
    stream.resume()
    await read()
    assert.equal(written, 0)
    core.onDrained()
    assert.equal(written, 1)
  })

  it('makes no pages while the gateway does not read, but begins other calls', async () => {
    const { core, calls, state, read, reads, connect } = linked()
    const client = connect('a')
    client.open('listNames')
    await read()
    state.isGatewayReading = false
    calls[0].call.send(EMPTY)
    let pages = 0
    reads.add(client, () => ++pages < 1)
    client.open('keepAlive')
    await read()
    assert.deepEqual([pages, calls.length], [0, 2])
    core.onDrained()
    await read()
    assert.equal(pages, 1)
  })

  it('keeps the order of requests that come while a token is verified, and drops a call that is cancelled meanwhile', async () => {
    const { promise, resolve } = deferred()
    const { calls, read, connect } = linked({ readCredential: () => promise })
    const client = connect('a')
    const [kept, cancelled] = [client.open(), client.open()]
    for (const stream of [kept, cancelled]) for (const byte of [1, 2]) stream.send(Uint8Array.of(byte))
    cancelled.cancel()
    resolve(['jwt', 'anna', [], 1])
    await read()
    assert.deepEqual(
      calls.map(({ credential, received }) => [credential[1], [...Buffer.concat(received)]]),
      [['anna', [1, 2]]],
    )
    kept.cancel()
    await read()
    assert.equal(client.socket.heldBytes, 0)
  })

  it('cancels the calls of a closed connection, and all when the gateway has ended', async () => {
    const { clock, core, relay, calls, read, connect } = linked()
    const [first, second] = [connect('a'), connect('b')]
    for (const client of [first, second]) client.open()
    first.connection.close()
    await read()
    assert.deepEqual([relay.calls, ...calls.map(({ isGone }) => isGone)], [1, true, false])
    core.close()
    await clock.pass(10)
    assert.ok(calls[1].isGone)
  })

  it('ends all calls while the core is hung, and cancels them there afterwards', async () => {
    const { gateway, calls, read, connect } = linked()
    const client = connect('a')
    client.open()
    gateway.refuseAll(new RefusalError('NO_LEADER', 'hung'))
    client.open()
    await read()
    assert.deepEqual(
      [client.endings, calls.map(({ isGone }) => isGone)],
      [['NO_LEADER', 'NO_LEADER'], [true]],
    )
  })
})

describe('the limits on calls', () => {
  it('leave a full connection room for renewals', async () => {
    const { calls, read, connect } = linked()
    const client = connect('a', 2)
    for (const method of ['acquire', 'acquire', 'acquire', 'keepAlive']) client.open(method)
    await read()
    assert.deepEqual(client.endings, ['BUSY'])
    assert.equal(calls.at(-1).method, 'keepAlive')
  })

  it('keep the last quarter for connections with few calls', async () => {
    const { relay, read, connect } = linked({ callsMax: 100 })
    const [greedy, modest] = [connect('a'), connect('b')]
    for (let k = 0; k < 100; k++) greedy.open('acquire')
    for (let k = 0; k < NODE_LIMITS.callParts.fewCalls; k++) modest.open('acquire')
    await read()
    assert.deepEqual([greedy.endings.length, modest.endings.length, relay.callsRefused], [25, 0, 25])
  })

  it('pass no request to the core that is larger than its call allows', async () => {
    const { calls, read, connect } = linked()
    const client = connect('a')
    for (const method of ['acquire', 'setAccessPolicy']) client.open(method, new Uint8Array(100_000))
    await read()
    assert.deepEqual([client.endings, calls.map(({ method }) => method)], [['LIMIT'], ['setAccessPolicy']])
  })
})

function deferred() {
  let resolve: (value: unknown) => void
  const promise = new Promise((settle) => {
    resolve = settle
  })
  return { promise, resolve }
}
