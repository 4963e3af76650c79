import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { connect as connectHttp2 } from 'node:http2'
import { type AddressInfo, connect as connectTcp, createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import { after, before, describe, it, mock } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import { connect as connectTls, type TLSSocket } from 'node:tls'
import { READ_BYTES_MAX } from '../../../src/platform/port/limits.js'
import { SLICE_BYTES } from '../../../src/platform/port/paced-output.js'
import { HANDSHAKE_BYTES_MAX, TlsInput } from '../../../src/platform/port/tls-input.js'
import { CredentialFiles } from '../../../src/platform/tls/credential-files.js'
import { RecordFilter } from '../../../src/platform/tls/record-filter.js'
import { heapBytes } from '../../heap-bytes.js'
import { until } from '../../service/one-node.js'
import { TestCertificates } from '../../tls/certificates.js'
import { RawClient, TestPort } from './test-port.js'

const DAY_MS = 24 * 60 * 60 * 1_000
const CLIENT_HELLO_BEGUN = Buffer.from([22, 3, 1, 2, 0, 1, 0])
/** The head of a record of 16 KiB, and of a hello in it. */
const LONG_HELLO_BEGUN = Buffer.from([22, 3, 1, 64, 0, 1, 0, 63, 252])
const MANY = { connectionsMax: 600, connectionsPerAddressMax: 600 }

/** Resolves when it is closed, also after an error. */
function closed(socket: Socket): Promise<void> {
  socket.on('error', () => undefined)
  return new Promise((resolve) => {
    if (socket.destroyed) resolve()
    else socket.once('close', () => resolve())
  })
}

describe('a port with TLS', { timeout: 30_000 }, () => {
  let certificates: TestCertificates
  let port: TestPort

  before(async () => {
    certificates = await TestCertificates.create()
    port = await TestPort.start({}, { credentials: new CredentialFiles(await certificates.issue()) })
  })

  after(async () => {
    await port.stop()
    await rm(certificates.root, { recursive: true })
  })

  /** `directory`: the credentials of the client. */
  async function open(
    directory: string,
    number = Number(port.address.split(':')[1]),
    { context: secureContext } = new CredentialFiles(directory).current(),
  ): Promise<TLSSocket> {
    const [host] = port.address.split(':')
    const socket = connectTls({ host: host!, port: number, secureContext, ALPNProtocols: ['h2'] })
    await Promise.race([
      once(socket, 'secureConnect'),
      closed(socket).then(() => assert.fail('it was closed during the handshake')),
    ])
    return socket
  }

  async function portForMany(): Promise<TestPort> {
    return await TestPort.start(MANY, { credentials: new CredentialFiles(await certificates.issue()) })
  }

  async function client(directory: string): Promise<RawClient> {
    const socket = await open(directory)
    const session = connectHttp2(`https://${port.address}`, { createConnection: () => socket })
    session.on('error', () => undefined)
    return new RawClient(session)
  }

  it('serves clients with a certificate of its authority, in large and small pieces', async () => {
    const raw = await client(await certificates.issue())
    const call = raw.call('Bytes').send(Buffer.from('100000')).end().read()
    assert.equal(await call.status, 'OK OK')
    const large = raw
      .call('Bytes')
      .send(Buffer.from('1'.padStart(400_000)))
      .end()
      .read()
    assert.equal(await large.status, 'OK OK')
    raw.destroy()
    await until(() => port.figures.connections === 0)
    assert.equal(port.figures.bufferedBytes, 0)
  })

  it('encrypts a large reply in slices, because TLS keeps a buffer as large as its largest write', async (t) => {
    const raw = await client(await certificates.issue())
    const sent = t.mock.method(RecordFilter.prototype, 'onSent').mock
    assert.equal(await raw.call('Bytes').send(Buffer.from('900000')).end().read().status, 'OK OK')
    raw.destroy()
    const lengths = sent.calls.map(({ arguments: [bytes] }) => bytes!.length)
    assert.ok(lengths.reduce((sum, length) => sum + length, 0) > 900_000)
    assert.ok(Math.max(...lengths) < 1.1 * SLICE_BYTES, `${lengths}`)
  })

  it('closes the connections of clients with a certificate of another authority, or with none', async () => {
    const other = await certificates.issue(await certificates.otherAuthority())
    const [host, number] = port.address.split(':')
    const { cert, key } = new CredentialFiles(other).current()
    for (const own of [{ cert, key }, {}]) {
      const socket = connectTls({ host: host!, port: Number(number), rejectUnauthorized: false, ...own })
      await closed(socket)
    }
    await port.clock.pass(1_000)
    assert.match(port.logged.join(), /TLS: /)
    assert.equal(port.figures.calls, 0)
  })

  it('closes the connections of clients whose certificate has expired, or is not valid yet', async () => {
    const [host, number] = port.address.split(':')
    for (const days of [-400, 2]) {
      mock.timers.enable({ apis: ['Date'], now: Date.now() + days * DAY_MS })
      const directory = await certificates.issue()
      mock.timers.reset()
      const [cert, key] = ['tls.crt', 'tls.key'].map((file) => readFileSync(join(directory, file)))
      const socket = connectTls({ host: host!, port: Number(number), rejectUnauthorized: false, cert, key })
      await closed(socket)
    }
    const valid = await client(await certificates.issue())
    assert.equal(await valid.call('Bytes').send(Buffer.from('1')).end().read().status, 'OK OK')
    valid.destroy()
  })

  it('performs nothing if the bytes of another connection are sent again', async () => {
    const [host, number] = port.address.split(':')
    const recorded: Buffer[] = []
    const proxy = createServer((socket) => {
      const target = connectTcp(Number(number), host)
      socket.on('data', (bytes) => recorded.push(bytes))
      socket.on('error', () => target.destroy())
      socket.pipe(target).pipe(socket)
    }).listen(0, '127.0.0.1')
    await once(proxy, 'listening')
    let performed = 0
    port.onBytes = () => performed++
    const own = await certificates.issue()
    const socket = await open(own, (proxy.address() as AddressInfo).port)
    const session = connectHttp2(`https://${port.address}`, { createConnection: () => socket })
    const raw = new RawClient(session)
    assert.equal(await raw.call('Bytes').send(Buffer.from('1')).end().read().status, 'OK OK')
    raw.destroy()
    proxy.close()
    const again = connectTcp(Number(number), host)
    again.write(Buffer.concat(recorded))
    again.resume()
    await closed(again)
    assert.equal(performed, 1)
  })

  it('closes connections without TLS, and those that begin no handshake or do not finish it', async () => {
    const plain = await port.silent()
    plain.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n')
    await closed(plain)
    const [silent, begun] = [await port.silent(), await port.silent()]
    begun.write(CLIENT_HELLO_BEGUN)
    await until(() => port.figures.connections === 2)
    await port.clock.pass(11_000)
    await Promise.all([silent, begun].map(closed))
  })

  it('closes a connection that sends too much before the end of its handshake', async () => {
    const socket = await port.silent()
    socket.write(Buffer.concat([LONG_HELLO_BEGUN], HANDSHAKE_BYTES_MAX + 1))
    await closed(socket)
    await port.clock.pass(1_000)
    assert.match(port.logged.join(), /bytes before the end of the handshake/)
  })

  it('reads in small pieces during the handshake too, because the last one also has what follows it', async (t) => {
    const checked = t.mock.method(RecordFilter.prototype, 'check')
    const socket = await port.silent()
    socket.write(Buffer.concat([Buffer.from([22, 3, 1, 64, 0])], 16 * READ_BYTES_MAX))
    await closed(socket)
    assert.equal(
      Math.max(...checked.mock.calls.map(({ arguments: [piece] }) => piece!.length)),
      READ_BYTES_MAX,
    )
  })

  it('does not keep a closed connection whose handshake was waiting for others', async (t) => {
    const crowded = await portForMany()
    t.after(() => crowded.stop())
    const checked = t.mock.method(RecordFilter.prototype, 'check').mock
    const begin = async (): Promise<Socket> => {
      const socket = await crowded.silent()
      socket.write(CLIENT_HELLO_BEGUN)
      return socket
    }
    await Promise.all(Array.from({ length: 256 }, begin))
    await until(() => checked.callCount() === 256)
    const waiting = await begin()
    await until(() => checked.callCount() === 257)
    const filter = new WeakRef(checked.calls.at(-1)!.this as object)
    checked.resetCalls()
    waiting.resetAndDestroy()
    await until(() => crowded.figures.connections === 256)
    for (let turns = 0; turns < 5; turns++) await turn().then(heapBytes)
    assert.equal(filter.deref(), undefined)
  })

  it('lets handshakes that begin together wait for each other, and ends none of them', async () => {
    const crowded = await portForMany()
    // The first replies are late, and arrive all at once.
    let late: (() => void)[] | undefined = []
    const proxy = createServer((socket) => {
      const target = connectTcp(Number(crowded.address.split(':')[1]), '127.0.0.1')
      socket.pipe(target)
      const pass = (): unknown => target.pipe(socket)
      target.once('readable', () => late?.push(pass) ?? pass())
      for (const end of [socket, target])
        end.on('error', () => undefined).on('close', () => [socket, target].map((each) => each.destroy()))
    }).listen(0, '127.0.0.1')
    await once(proxy, 'listening')
    const { port: number } = proxy.address() as AddressInfo
    const own = await certificates.issue()
    const credentials = new CredentialFiles(own).current()
    const opened = Promise.all(Array.from({ length: 300 }, () => open(own, number, credentials)))
    await until(() => late!.length >= 256 && crowded.figures.connections === 300)
    const replies = late
    late = undefined
    for (const reply of replies) reply()
    for (const socket of await opened) socket.destroy()
    proxy.close()
    await crowded.stop()
  })

  it('ends the handshakes of silent clients while others wait', async () => {
    const crowded = await portForMany()
    const silent = await Promise.all(Array.from({ length: 256 }, () => crowded.silent()))
    for (const socket of silent) socket.write(CLIENT_HELLO_BEGUN)
    await until(() => crowded.figures.connections === 256)
    const opened = open(await certificates.issue(), Number(crowded.address.split(':')[1]))
    await until(() => crowded.figures.connections === 257)
    const isOpen = opened.then(() => true)
    await until(async () => {
      await crowded.clock.pass(1_000)
      return await Promise.race([isOpen, new Promise<boolean>((resolve) => setTimeout(resolve, 10, false))])
    })
    await Promise.all(silent.map(closed))
    ;(await opened).destroy()
    await crowded.stop()
  })

  it('frees the place of a handshake that is refused just when it gets one', async (t) => {
    const crowded = await portForMany()
    t.after(() => crowded.stop())
    crowded.stepMs = 0
    const checked = t.mock.method(RecordFilter.prototype, 'check').mock
    const checkedBytes = (): number =>
      checked.calls.reduce((sum, { arguments: [piece] }) => sum + piece!.length, 0)
    const begin = async (count: number): Promise<Socket> => {
      const sockets = await Promise.all(Array.from({ length: count }, () => crowded.silent()))
      const allBytes = checkedBytes() + count * HANDSHAKE_BYTES_MAX
      for (const socket of sockets) socket.write(Buffer.concat([LONG_HELLO_BEGUN], HANDSHAKE_BYTES_MAX))
      await until(() => checkedBytes() === allBytes)
      return sockets[0]!
    }
    const refused = [await begin(256), await begin(1)]
    for (const socket of refused) socket.write('x')
    await Promise.all(refused.map(closed))
    const next = await open(await certificates.issue(), Number(crowded.address.split(':')[1]))
    // It did not have to wait until the others time out.
    assert.equal(crowded.figures.connections, 256)
    next.destroy()
  })

  const ENDINGS: Record<string, (crowded: TestPort, sockets: readonly Socket[]) => unknown> = {
    'are reset': (_, sockets) => sockets.map((socket) => socket.resetAndDestroy()),
    'are ended': (_, sockets) => sockets.map((socket) => socket.end()),
    'are silent': async (crowded) => {
      for (let checks = 0; checks < 2; checks++) await crowded.clock.pass(1_000)
    },
  }
  for (const [how, end] of Object.entries(ENDINGS))
    it(`frees the handshakes of many connections in many turns if they ${how}`, async (t) => {
      const crowded = await portForMany()
      t.after(() => crowded.stop())
      const checked = t.mock.method(RecordFilter.prototype, 'check').mock
      const sockets = await Promise.all(Array.from({ length: 257 }, () => crowded.silent()))
      for (const socket of sockets) socket.write(CLIENT_HELLO_BEGUN)
      await until(() => checked.callCount() === sockets.length)
      const freed = t.mock.method(TlsInput.prototype, '_destroy').mock
      // It takes no time to read the end of a connection, and the work follows later.
      crowded.stepMs = 0
      const ending = end(crowded, sockets)
      let mostInTurn = 0
      while (freed.callCount() < 256 && !t.signal.aborted) {
        const before = freed.callCount()
        await turn()
        mostInTurn = Math.max(mostInTurn, freed.callCount() - before)
      }
      await ending
      assert.ok(mostInTurn <= 4, `${mostInTurn} in one turn`)
    })

  it('closes a connection when the certificate of its client expires', async () => {
    const raw = await client(await certificates.issue())
    assert.equal(await raw.call('Bytes').send(Buffer.from('1')).end().read().status, 'OK OK')
    mock.timers.enable({ apis: ['Date'], now: Date.now() + 400 * DAY_MS })
    await port.clock.pass(1_000)
    await raw.closed
    mock.timers.reset()
    await port.clock.pass(1_000)
    assert.match(port.logged.join(), /its certificate has expired/)
  })
})
