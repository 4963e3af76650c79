// runner: own-process

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { rm } from 'node:fs/promises'
import { createServer, type Socket } from 'node:net'
import { after, describe, it, type TestContext } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import { createServer as createTlsServer } from 'node:tls'
import { createConnector } from '../../../src/client/connection/connector.js'
import { type ConnectOptions, connect } from '../../../src/client/index.js'
import { FrameSocket } from '../../../src/cluster/transport/frame-socket.js'
import { PEER_PROTOCOL } from '../../../src/cluster/transport/peer-identity.js'
import { systemClock } from '../../../src/platform/clock.js'
import { CredentialFiles } from '../../../src/platform/tls/credential-files.js'
import { CallFrameReader, CallFrameWriter, FRAME, PREFACE } from '../../../src/protocol/frames.js'
import { WatchResponse } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { TestCertificates } from '../platform/tls/certificates.js'
import { http2Proxy, listening, tcpProxy } from './proxies.js'
import { Served, until } from './served.js'

const certificates = await TestCertificates.create()
after(() => rm(certificates.root, { recursive: true }))
const tls = await certificates.issue()
const { cert, key } = new CredentialFiles(tls).current()

function statusAt(t: TestContext, address: string, directory = '', timeoutMs = 20_000) {
  const connector = createConnector(directory)
  t.after(() => connector.close())
  return connector.call(address, 'getStatus', {}, timeoutMs)
}

describe('the protocol of the client', () => {
  const served = new Served()

  async function lockOnce(address: string, options: ConnectOptions = {}): Promise<void> {
    await using keeper = await connect(address, { connectTimeoutMs: 20_000, ...options })
    await keeper.withLock('a', async () => assert.equal((await keeper.get('a')).holderCount, 1))
  }

  it('is the native one, and sessions that follow each other share a connection, which closes later', async (t) => {
    const proxy = await tcpProxy(t, served.address)
    for (let k = 0; k < 3; k++) await lockOnce(proxy.address)
    assert.deepEqual(proxy.protocols, ['native'])
    await until(() => proxy.sockets[0]!.destroyed)
  })

  it('is gRPC if the option or the environment says so', async (t) => {
    const [byOption, byEnvironment] = [await tcpProxy(t, served.address), await tcpProxy(t, served.address)]
    await lockOnce(byOption.address, { protocol: 'grpc', maxStallMs: 60_000 })
    t.after(() => delete process.env.LOCKKEEPER_PROTOCOL)
    process.env.LOCKKEEPER_PROTOCOL = 'gRPC'
    await lockOnce(byEnvironment.address.replace('127.0.0.1', 'localhost'))
    assert.deepEqual([...new Set([...byOption.protocols, ...byEnvironment.protocols])], ['grpc'])
    process.env.LOCKKEEPER_PROTOCOL = 'http'
    await assert.rejects(connect(served.address), {
      code: 'INVALID',
      message: /LOCKKEEPER_PROTOCOL is "http"/,
    })
  })

  for (const isSecure of [false, true])
    it(`is gRPC behind an HTTP/2 proxy ${isSecure ? 'with' : 'without'} TLS, which gets each call once`, async (t) => {
      const proxy = await http2Proxy(t, served.address, isSecure ? { cert, key } : undefined)
      await lockOnce(proxy.address, { tls: isSecure ? tls : '' })
      const connector = createConnector(isSecure ? tls : '')
      t.after(() => connector.close())
      const signal = new AbortController().signal
      for await (const _ of connector.watch(proxy.address, { name: 'a' }, signal)) break
      let offset = 0
      for await (const { data } of connector.backup(proxy.address)) offset += data.length
      assert.ok(offset > 0)
      await assert.rejects(connector.call(proxy.address, 'getName', { name: '' }, 20_000), {
        code: 'INVALID',
      })
      assert.deepEqual(proxy.calls, ['Attach', 'GetName', 'Watch', 'Backup', 'GetName'])
    })

  const refusals: Record<string, (client: Socket) => unknown> = {
    'closes the connection': (client) => client.end(),
    'resets it': (client) => client.resetAndDestroy(),
    'replies in HTTP/1': (client) => client.write('HTTP/1.1 400 Bad Request\r\n\r\n'),
  }
  for (const [what, refuse] of Object.entries(refusals))
    it(`is gRPC if the server ${what}, and only for that connection`, async (t) => {
      let isUpgraded = false
      const proxy = await tcpProxy(t, served.address, (protocol, client) => {
        if (protocol === 'native' && !isUpgraded) refuse(client)
        return protocol === 'grpc' || isUpgraded
      })
      await statusAt(t, proxy.address)
      isUpgraded = true
      await statusAt(t, proxy.address)
      assert.deepEqual(proxy.protocols, ['native', 'grpc', 'native'])
    })

  it('keeps the shared connection if a request is too large, or cannot be encoded', async (t) => {
    const proxy = await tcpProxy(t, served.address)
    await using keeper = await connect(proxy.address)
    const connector = createConnector()
    const name = 'x'.repeat(5 * 2 ** 20)
    await assert.rejects(connector.call(proxy.address, 'getName', { name }, 20_000), { code: 'LIMIT' })
    const page = { after: 0.5, pageSize: 0 }
    await assert.rejects(connector.call(proxy.address, 'listSessions', page, 20_000), { code: 'INVALID' })
    await keeper.withLock('a', () => {})
    assert.deepEqual(proxy.protocols, ['native'])
  })

  it('says if only one end uses TLS', async (t) => {
    await assert.rejects(statusAt(t, served.address, tls), /this client uses TLS, and that port does not/)
    const { address } = await listening(t, createTlsServer({ cert, key }))
    await assert.rejects(statusAt(t, address), /uses TLS.* give the directory of the certificates/)
  })

  it('says that an address is that for peers', async (t) => {
    const handlers = { onFrame: () => undefined, onEnd: () => undefined }
    const plain = await listening(
      t,
      createServer((socket) => new FrameSocket(socket, systemClock, handlers)),
    )
    await assert.rejects(statusAt(t, plain.address), /address for clients, not that for peers/)
    const secure = await listening(t, createTlsServer({ cert, key, ALPNProtocols: [PEER_PROTOCOL] }))
    await assert.rejects(statusAt(t, secure.address, tls), /address for clients, not that for peers/)
  })
})

describe('a native connection', () => {
  /** A server that sends its preface in two pieces, and after that only what the test tells it to. */
  async function scripted(t: TestContext) {
    const received: number[] = []
    const server = await listening(
      t,
      createServer({ noDelay: true }, async (socket) => {
        await once(socket, 'data')
        const reader = new CallFrameReader(1024, (type) => received.push(type))
        socket.on('data', (piece: Buffer) => reader.read(piece)).write(PREFACE.slice(0, 5))
        setTimeout(() => socket.write(PREFACE.slice(5)), 5)
      }),
    )
    const writer = new CallFrameWriter(systemClock, (bytes) => server.sockets[0]!.write(bytes))
    const connector = createConnector()
    t.after(() => connector.close())
    return { ...server, received, writer, connector }
  }

  it('is given up if a ping gets no reply, and not because this process was too busy to read that', async (t) => {
    const ticks: (() => void)[] = []
    const { setInterval } = globalThis
    t.mock.method(globalThis, 'setInterval', (tick: () => void) => {
      ticks.push(tick)
      return setInterval(() => undefined, 60_000)
    })
    const { address, received, writer, connector } = await scripted(t)
    const problems: string[] = []
    connector.attach(address, { onFrame: () => undefined, onClosed: ({ message }) => problems.push(message) })
    await until(() => received.length === 1)
    const pass = (seconds: number) => Array.from({ length: seconds }, ticks[0]!)
    pass(5)
    await until(() => received.at(-1) === FRAME.ping)
    writer.add(FRAME.pong, 0)
    writer.flush()
    // However long the event loop is blocked, one tick comes before the socket is read.
    pass(1)
    await turn()
    await turn()
    pass(6)
    assert.deepEqual(problems, [])
    pass(1)
    assert.deepEqual(problems, ['no reply to a ping within 2000 ms'])
  })

  it('asks for one response of a watch more than has been read', async (t) => {
    const { address, received, writer, connector } = await scripted(t)
    const watch = connector.watch(address, { name: 'a' }, new AbortController().signal)
    const respond = (revision: number) =>
      writer.add(
        FRAME.message,
        1,
        WatchResponse.encode({ ...WatchResponse.decode(new Uint8Array()), revision }).finish(),
      )
    const first = watch.next()
    await until(() => received.length === 1)
    respond(1)
    assert.equal((await first).value?.revision, 1)
    respond(2)
    await assert.rejects(connector.call(address, 'getStatus', {}, 50), /no reply within 50 ms/)
    await until(() => received.at(-1) === FRAME.end)
    assert.deepEqual(received, [FRAME.open, FRAME.resume, FRAME.open, FRAME.end])
    assert.equal((await watch.next()).value?.revision, 2)
    await until(() => received.at(-1) === FRAME.resume)
  })

  it('fails a call with a malformed response, and all calls with a frame that is too large', async (t) => {
    const { address, received, sockets, writer, connector } = await scripted(t)
    const [first, second] = [1, 2].map(() => connector.call(address, 'getStatus', {}, 20_000))
    await until(() => received.length === 2)
    writer.add(FRAME.message, 1, Buffer.from([0x0f]))
    await assert.rejects(first!, { code: 'UNREACHABLE', message: /malformed response/ })
    sockets[0]!.write(Buffer.alloc(9, 0xff))
    await assert.rejects(second!, { code: 'UNREACHABLE', message: /the limit is 33554432 bytes/ })
  })
})
