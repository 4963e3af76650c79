import assert from 'node:assert/strict'
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { once } from 'node:events'
import { rm } from 'node:fs/promises'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { Server, type Socket } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { describe, it, type TestContext } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import { connect as connectTls } from 'node:tls'
import { pino } from 'pino'
import { Registry } from 'prom-client'
import { adminCall, rawSocket } from '../../../scripts/attack/raw-http1.js'
import { keyUpdates, rawTls } from '../../../scripts/attack/raw-tls.js'
import { freeAddresses } from '../../../src/cli/local-cluster/free-ports.js'
import { connect } from '../../../src/client/index.js'
import { bodyOf, httpClient, REQUEST_BYTES_MAX } from '../../../src/gateway/admin/requests.js'
import { systemClock } from '../../../src/platform/clock.js'
import type { HttpInput } from '../../../src/platform/port/http-input.js'
import { BUFFERED_BYTES_MAX, HttpPort, KEPT_ALIVE_BYTES_MAX } from '../../../src/platform/port/http-port.js'
import { READ_BYTES_MAX } from '../../../src/platform/port/limits.js'
import { CredentialFiles } from '../../../src/platform/tls/credential-files.js'
import { AcquireRequest, LockkeeperService } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { heapBytes } from '../../heap-bytes.js'
import { OneNode, until } from '../../service/one-node.js'
import { TestCertificates } from '../../tls/certificates.js'
import { ask } from './operator.js'

/** Of a node with 2,048 descriptors or more. */
const SERVED_MAX = 224
const SERVED_PER_ADDRESS_MAX = 192
const PLAIN_ACQUIRE = AcquireRequest.decode(new Uint8Array())

async function send(t: TestContext, address: string, request: Buffer, from?: string): Promise<Socket> {
  const socket = await rawSocket(address, from)
  t.after(() => socket.destroy())
  socket.write(request)
  return socket
}

/** A port without a node. The test responds to its requests. */
async function startPort(t: TestContext, credentials?: CredentialFiles) {
  const [address = ''] = await freeAddresses(1)
  const received: [IncomingMessage, ServerResponse][] = []
  const port = new HttpPort({
    credentials,
    connectionsMax: 256,
    clock: systemClock,
    logger: pino({ level: 'silent' }),
    listensFor: 'operators',
    onRequest: (request, response) => received.push([request, response]),
  })
  await port.listen(address)
  t.after(() => port.close())
  const get = async (connection = 'close') => {
    const head = `GET / HTTP/1.1\r\nhost: localhost\r\nconnection: ${connection}\r\n\r\n`
    const socket = await send(t, address, Buffer.from(head))
    await until(() => received.length > 0)
    const [request, response] = received.pop()!
    return { socket, request, response }
  }
  return { port, address, get, received }
}

async function startSecurePort(t: TestContext) {
  const certificates = await TestCertificates.create()
  t.after(() => rm(certificates.root, { recursive: true }))
  return await startPort(t, new CredentialFiles(await certificates.issue()))
}

describe('the port for operators', { timeout: 120_000 }, () => {
  it('responds to few scrapes in one turn, however many have waited for the same metrics', async (t) => {
    const SCRAPES = 100
    const node = await OneNode.start()
    t.after(() => node.stop())
    let collect!: (metrics: string) => void
    t.mock.method(Registry.prototype, 'metrics', () => new Promise((resolve) => (collect = resolve)))
    const responses = t.mock.method(HttpPort.prototype, 'respond')
    for (let k = 0; k < SCRAPES; k++) {
      await send(t, node.adminAddress, Buffer.from('GET /metrics HTTP/1.1\r\nhost: localhost\r\n\r\n'))
      // It takes the same way as the scrape before it.
      await ask(node.adminAddress, '/other-nodes')
    }
    responses.mock.resetCalls()
    collect('up 1\n')
    for (let before = 0; before < SCRAPES; before = responses.mock.callCount()) {
      await turn()
      assert.ok(
        responses.mock.callCount() - before <= 16,
        `${responses.mock.callCount() - before} in one turn`,
      )
    }
  })

  it('has room for other addresses, renewals, health checks and metrics while calls wait', async (t) => {
    const node = await OneNode.start()
    const keeper = await connect(node.address, { ttlMs: 60_000 })
    t.after(() => keeper.close().then(() => node.stop()))
    await keeper.lock('held')
    const { session } = await node.call('openSession', { ttlMs: 60_000, label: '', key: 0 })
    let slot = 0
    const wait = (from: string) =>
      send(
        t,
        node.adminAddress,
        adminCall('Acquire', { session, slot: slot++, seq: 1, names: ['held'] }),
        from,
      )
    for (const [from, count] of [
      ['127.0.0.1', SERVED_PER_ADDRESS_MAX],
      ['127.0.0.2', SERVED_MAX - SERVED_PER_ADDRESS_MAX],
    ] as const) {
      const before = (await keeper.get('held')).waiterCount
      for (let k = 0; k < count; k++) await wait(from)
      await until(async () => (await keeper.get('held')).waiterCount === before + count)
      assert.match(String(await once(await wait(from), 'data')), /^HTTP\/1.1 503 .*too many calls/s)
    }
    const renewal = await send(t, node.adminAddress, adminCall('KeepAlive', { session }))
    assert.match(String(await once(renewal, 'data')), /^HTTP\/1.1 200 /)
    for (const path of ['/livez', '/readyz', '/metrics'])
      assert.equal((await ask(node.adminAddress, path)).status, 200)
  })

  it('does not close an essential request for new connections, even if no other may wait', async (t) => {
    const { port, address, get } = await startPort(t)
    const serveNext = async (isEssential: boolean) => {
      const { socket, request, response } = await get()
      return { socket, request, response, isServed: port.serve(request, response, isEssential) }
    }
    for (let k = 0; k < SERVED_PER_ADDRESS_MAX; k++) await serveNext(false)
    const [essential, other] = [await serveNext(true), await serveNext(false)]
    assert.deepEqual([essential.isServed, other.isServed], [true, false])
    const closed = once(other.socket.resume(), 'close')
    for (let k = 0; k < 100; k++) await send(t, address, Buffer.alloc(0))
    await closed
    port.respond(essential.request, essential.response, 'renewed')
    assert.match(String(await buffer(essential.socket)), /renewed$/)
  })

  it('has room for another request, however many essential ones wait', async (t) => {
    const { port, get } = await startPort(t)
    for (let k = 0; k < 300; k++) {
      const { request, response } = await get()
      assert.equal(port.serve(request, response, true), true)
    }
  })

  it('closes connections when too much is unread, and serves the others', async (t) => {
    const { port, get } = await startPort(t)
    const large = Buffer.alloc(BUFFERED_BYTES_MAX / 2 - 1)
    const sockets: Socket[] = []
    for (const body of [large, large, large, large, large, 'x']) {
      const { socket, request, response } = await get()
      port.respond(request, response, body)
      sockets.push(socket)
    }
    const received = await Promise.all(sockets.map((socket) => buffer(socket).catch(() => '')))
    assert.equal(received.filter(({ length }) => length > large.length).length, 2)
    assert.match(String(received.at(-1)), /\r\n\r\nx$/)
  })

  it('counts the requests of waiting calls, encoded and decoded, and closes connections beyond the limit', async (t) => {
    const node = await OneNode.start()
    t.after(() => node.stop())
    const { session } = await node.call('openSession', { ttlMs: 60_000, label: '', key: 0 })
    const acquire = (slot: number) => ({ ...PLAIN_ACQUIRE, session, slot, seq: 1, names: ['held'] })
    await node.call('acquire', acquire(0))
    const waiters = async () => (await node.call('getName', { name: 'held' })).name!.waiterCount
    const fingerprint = '€'.padEnd(REQUEST_BYTES_MAX - 100)
    const fitting = Math.floor(BUFFERED_BYTES_MAX / (3 * REQUEST_BYTES_MAX))
    let closed = 0
    for (let slot = 1; slot <= fitting + 1; slot++) {
      assert.equal(closed, 0)
      const body = LockkeeperService.acquire.requestSerialize({ ...acquire(slot), fingerprint })
      const socket = await send(t, node.adminAddress, adminCall('Acquire', body))
      socket.resume().on('close', () => closed++)
      await until(async () => closed > 0 || (await waiters()) === slot)
    }
    await until(() => closed > 0)
    await ask(node.adminAddress, '/livez')
    assert.equal(closed, 1)
  })

  it('counts requests that are incomplete', async (t) => {
    const { address, received } = await startPort(t)
    await send(t, address, adminCall('Acquire', Buffer.alloc(REQUEST_BYTES_MAX)).subarray(0, -1))
    await until(() => received.length === 1)
    let counted = 0
    void bodyOf(received[0]![0], (bytes) => (counted += bytes))
    await until(() => counted >= REQUEST_BYTES_MAX - 1)
    assert.ok(counted <= REQUEST_BYTES_MAX, `${counted} bytes`)
  })

  it('does not count requests that were answered', async (t) => {
    const node = await OneNode.start()
    t.after(() => node.stop())
    const socket = await send(t, node.adminAddress, Buffer.alloc(0))
    const closed = new Promise((resolve) => socket.on('close', resolve))
    const request = adminCall('GetStatus', Buffer.alloc(REQUEST_BYTES_MAX))
    for (let bytes = 0; bytes < BUFFERED_BYTES_MAX; bytes += 2 * REQUEST_BYTES_MAX) {
      socket.write(request)
      assert.match(String(await Promise.race([once(socket, 'data'), closed])), /^HTTP\/1.1 400 /)
    }
  })

  it('decrypts in many turns what clients have sent at once', async (t) => {
    const accepted: Socket[] = []
    const onAccepted = (message: unknown) => void accepted.push((message as { socket: Socket }).socket)
    subscribe('net.server.socket', onAccepted)
    t.after(() => unsubscribe('net.server.socket', onAccepted))
    const { address } = await startSecurePort(t)
    const clients = await Promise.all(Array.from({ length: 8 }, () => keyUpdates(address, 2_000)))
    for (const { socket, records } of clients) socket.write(records)
    const all = clients.length * clients[0]!.records.length
    const read = (): number => accepted.reduce((bytes, { bytesRead }) => bytes + bytesRead, 0)
    for (let before = read(); before < all; before = read()) {
      await new Promise(setImmediate)
      assert.ok(read() - before < all / 2, `${read() - before} of ${all} bytes in one turn`)
    }
  })

  it('does not count responses that were read', async (t) => {
    const { port, get } = await startPort(t)
    const [slow, large] = [await get(), Buffer.alloc(BUFFERED_BYTES_MAX / 2)]
    port.respond(slow.request, slow.response, large)
    for (let k = 0; k < 3; k++) {
      const { socket, request, response } = await get('keep-alive')
      port.respond(request, response, large)
      socket.resume()
      await once(request.socket, 'close')
    }
    assert.ok((await buffer(slow.socket)).length > large.length)
  })

  it('handles a request when the response before it is written', async (t) => {
    const { port, get, received } = await startPort(t)
    const { socket, request, response } = await get('keep-alive')
    const { socket: accepted } = (request.socket as unknown as HttpInput).connection
    accepted.cork()
    port.respond(request, response, 'x')
    let isParsed = false
    const onRequest = (): void => {
      isParsed = true
    }
    subscribe('http.server.request.start', onRequest)
    t.after(() => unsubscribe('http.server.request.start', onRequest))
    socket.write('GET / HTTP/1.1\r\nhost: localhost\r\nexpect: more\r\n\r\n')
    await until(() => isParsed)
    assert.equal(received.length, 0)
    accepted.uncork()
    await until(() => received.length === 1)
  })

  it('ends a connection after many responses, which the kernel may still have', async (t) => {
    const { port, get, received } = await startPort(t)
    const { socket, request, response } = await get('keep-alive')
    const body = Buffer.alloc(0.6 * KEPT_ALIVE_BYTES_MAX)
    port.respond(request, response, body)
    socket.write('GET / HTTP/1.1\r\nhost: localhost\r\n\r\n')
    await until(() => received.length === 1)
    port.respond(...received[0]!, body)
    const headers = String(await buffer(socket)).match(/^connection: .*/gim)
    assert.deepEqual(headers, ['Connection: keep-alive', 'Connection: close'])
  })

  it('does not handle a request that follows the last response of its connection', async (t) => {
    const { port, get, received } = await startPort(t)
    const { socket, request, response } = await get('keep-alive')
    port.respond(request, response, Buffer.alloc(KEPT_ALIVE_BYTES_MAX + 1))
    socket.allowHalfOpen = true
    await once(socket.resume(), 'end')
    socket.write('GET / HTTP/1.1\r\nhost: localhost\r\n\r\n')
    await once(request.socket, 'data')
    assert.equal(received.length, 0)
  })

  it('gives a slow client time for what the kernel has, and no longer counts that if it is little', async (t) => {
    const { port, get } = await startPort(t)
    const { socket, request, response } = await get('keep-alive')
    const { connection } = request.socket as unknown as HttpInput
    port.respond(request, response, Buffer.alloc(160_000))
    socket.resume()
    await once(response, 'close')
    assert.ok(connection.socket.timeout! >= 20_000, `${connection.socket.timeout} ms`)
    assert.equal(connection.waitingBytes, 0)
  })

  it('counts a large response until its client closes the connection, and drops it with a reset', async (t) => {
    const { port, get } = await startPort(t)
    const resets: unknown[] = []
    for (let k = 0; k < 3; k++) {
      const { socket, request, response } = await get()
      socket.allowHalfOpen = true
      const { socket: accepted } = (request.socket as unknown as HttpInput).connection
      accepted.on('close', () => resets.push('resetAndClosing' in accepted))
      port.respond(request, response, Buffer.alloc(0.4 * BUFFERED_BYTES_MAX))
      if (k < 2) await once(socket.resume(), 'end')
    }
    await until(() => resets.length > 0)
    assert.equal(resets[0], true)
  })

  it('closes a connection that sends requests without a host, and does not wait for responses', async (t) => {
    const { address, received } = await startPort(t)
    const socket = await send(t, address, Buffer.from('GET / HTTP/1.1\r\n\r\n'.repeat(3)))
    await once(socket.resume(), 'close')
    assert.equal(received.length, 1)
  })

  it('closes a connection after an invalid record of TLS', async (t) => {
    const { address, received } = await startSecurePort(t)
    const below = await rawSocket(address)
    const tls = connectTls({ socket: below, rejectUnauthorized: false }).on('error', () => undefined)
    t.after(() => tls.destroy())
    tls.write('GET / HTTP/1.1\r\nhost: localhost\r\n\r\n')
    await until(() => received.length === 1)
    const { connection } = received[0]![0].socket as unknown as HttpInput
    connection.socket.setTimeout(0)
    tls.pause()
    connection.socket.push(Buffer.concat([Buffer.from([23, 3, 3, 0, 32]), Buffer.alloc(32)]))
    await until(() => connection.socket.destroyed)
  })

  it('closes a connection that goes on sending after it has closed TLS', async (t) => {
    const { port, address, received } = await startSecurePort(t)
    const { socket, tls } = await rawTls(address)
    t.after(() => socket.destroy())
    tls.write('GET / HTTP/1.1\r\nhost: localhost\r\n\r\n')
    await until(() => received.length === 1)
    const [request, response] = received[0]!
    const { socket: accepted } = (request.socket as unknown as HttpInput).connection
    // A response that is not sent keeps the connection open.
    accepted.cork()
    port.respond(request, response, 'x')
    accepted.setTimeout(0)
    tls.end()
    await once(request.socket, 'end')
    assert.equal(accepted.destroyed, false)
    socket.write('x')
    await until(() => accepted.destroyed)
  })

  it('keeps no object for each piece of a request', async (t) => {
    const { address, received } = await startPort(t)
    const head = 'POST / HTTP/1.1\r\nhost: localhost\r\ncontent-length: 20001\r\n\r\n'
    await send(t, address, Buffer.from(head))
    await until(() => received.length === 1)
    const [request] = received[0]!
    const body = bodyOf(request, () => undefined)
    const before = heapBytes()
    for (let k = 0; k < 20_000; k++) {
      request.push(Buffer.from('x'))
      await turn()
    }
    // The test runner has an entry for each promise until the turn after its collection.
    heapBytes()
    await turn()
    const more = heapBytes() - before
    request.push(null)
    assert.equal((await body)?.toString(), 'x'.repeat(20_000))
    assert.ok(more < 1_000_000, `${more} bytes`)
  })

  it('allocates no memory for a body that is only announced', async (t) => {
    const { address, received } = await startPort(t)
    await send(
      t,
      address,
      Buffer.from('POST / HTTP/1.1\r\nhost: localhost\r\ncontent-length: 190000\r\n\r\n'),
    )
    await until(() => received.length === 1)
    const [request] = received[0]!
    const before = process.memoryUsage().arrayBuffers
    const body = bodyOf(request, () => undefined)
    assert.ok(process.memoryUsage().arrayBuffers - before < 100_000)
    request.destroy()
    assert.equal(await body, undefined)
  })

  it('stops reading a request that nobody reads', async (t) => {
    const { address, received } = await startPort(t)
    const head = 'POST / HTTP/1.1\r\nhost: localhost\r\ntransfer-encoding: chunked\r\n\r\n'
    await send(t, address, Buffer.from(head + '1\r\nx\r\n'.repeat(20_000)))
    await until(() => received.length === 1)
    for (let turns = 0; turns < 100; turns++) await new Promise(setImmediate)
    const [{ readableLength: pieces, socket }] = received[0]!
    assert.ok(pieces < 1_000, `${pieces} pieces`)
    const { readableLength: bytes } = (socket as unknown as HttpInput).connection.socket
    assert.ok(bytes <= READ_BYTES_MAX, `${bytes} bytes were read ahead`)
  })

  it('goes on if the system fails to accept a connection', async (t) => {
    const listen = t.mock.method(Server.prototype, 'listen')
    const { get } = await startPort(t)
    ;(listen.mock.calls.at(-1)!.this as Server).emit('error', new Error('accept ENOBUFS'))
    assert.equal((await get()).request.method, 'GET')
  })

  it('ends a call whose client has left before the call began to wait', async (t) => {
    const { socket, request, response } = await (await startPort(t)).get()
    const client = httpClient(request, response)
    socket.destroy()
    await once(response, 'close')
    await new Promise<void>((resolve) => client.onGone(resolve))
  })
})
