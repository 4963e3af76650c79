import assert from 'node:assert/strict'
import { once } from 'node:events'
import { rm } from 'node:fs/promises'
import { connect } from 'node:net'
import { describe, it } from 'node:test'
import { connect as connectTls } from 'node:tls'
import { freeAddresses } from '../../../src/cli/local-cluster/free-ports.js'
import { Listener } from '../../../src/platform/net/listener.js'
import { CredentialFiles } from '../../../src/platform/tls/credential-files.js'
import { FakeClock } from '../../support/fake-clock.js'
import { until } from '../service/one-node.js'
import { TestCertificates } from './tls/certificates.js'

const LIMITS = {
  connectionsMax: 3,
  connectionsPerAddressMax: 3,
  bufferedBytesMax: 100_000_000,
  bufferedBytesPerConnectionMax: 60_000_000,
  silentMsMax: 5_000,
  idleMsMax: 60_000,
  writeMsMax: 30_000,
}

async function listening(t, limits = {}, tls = undefined) {
  const clock = new FakeClock()
  const [accepted, reasons, addresses] = [[], [], []]
  const listener = new Listener({
    listensFor: 'tests',
    limits: { ...LIMITS, ...limits },
    tls,
    clock,
    logger: { warn: ({ reason, address }) => reasons.push(reason) && addresses.push(address) },
    onConnection: (connection) => accepted.push(connection),
  })
  const [address] = await freeAddresses(1)
  await listener.listen(address)
  t.after(() => listener.close())
  const port = Number(address.split(':')[1])
  /** Resolves with the connection, or with undefined if it is refused. */
  const dial = async (credentials = undefined) => {
    const before = accepted.length
    const target = { port, host: '127.0.0.1' }
    const socket = credentials ? connectTls({ ...target, ...credentials }) : connect(target)
    socket.on('error', () => undefined).once('readable', () => socket.read(0))
    t.after(() => socket.destroy())
    await until(() => accepted.length > before || socket.destroyed)
    await clock.pass(1)
    return accepted[before]
  }
  return { clock, listener, reasons, addresses, port, dial }
}

const closed = (connections) => connections.map(({ socket }) => socket.destroyed)

describe('a listener', () => {
  for (const [limits, reason] of [
    [{ connectionsPerAddressMax: 9 }, 'more than 3 connections'],
    [{ connectionsMax: 9 }, 'more than 3 connections from one address'],
  ])
    it(`replaces the connection that is unused for longest, and never one in use, at ${reason}`, async (t) => {
      const { clock, listener, reasons, dial } = await listening(t, limits)
      const all = [await dial(), await dial(), await dial()]
      all[0].retain()
      all.push(await dial())
      assert.deepEqual(closed(all), [false, true, false, false])
      for (const connection of all.slice(2)) connection.retain()
      assert.equal(await dial(), undefined)
      await clock.pass(1_000)
      const { connections, connectionsClosed, connectionsRefused } = listener.figures
      assert.deepEqual([connections, connectionsClosed, connectionsRefused, reasons], [3, 1, 1, [reason]])
    })

  it('shares its places, its buffers and its figures with another port', async (t) => {
    const limits = { connectionsPerAddressMax: 9 }
    const [one, other] = [await listening(t, limits), await listening(t, limits)]
    other.listener.shareLimitsWith(one.listener)
    const all = [await other.dial(), await other.dial(), await one.dial()]
    for (const connection of all.slice(1)) connection.retain()
    all.push(await one.dial())
    assert.deepEqual(closed(all), [true, false, false, false])
    all[3].retain()
    assert.equal(await other.dial(), undefined)
    all[1].heldBytes = 55e6
    all[2].heldBytes = 50e6
    await one.clock.pass(1_000)
    assert.deepEqual(closed(all), [true, true, false, false])
    const { connections, connectionsClosed, connectionsRefused, bufferedBytes } = one.listener.figures
    assert.deepEqual([connections, connectionsClosed, connectionsRefused, bufferedBytes], [2, 2, 1, 50e6])
  })

  it('closes a silent connection soon, an idle one later, and one in use never', async (t) => {
    const { clock, dial } = await listening(t)
    const all = [await dial(), await dial(), await dial()]
    for (const connection of all.slice(1)) connection.retain()
    all[1].release()
    await clock.pass(7_000)
    assert.deepEqual(closed(all), [true, false, false])
    await clock.pass(60_000)
    assert.deepEqual(closed(all), [true, true, false])
  })

  it('closes a connection with too large a buffer, and the largest ones if all are too much together', async (t) => {
    const { clock, reasons, dial } = await listening(t, { connectionsMax: 4, connectionsPerAddressMax: 4 })
    const all = []
    for (const heldBytes of [70e6, 40e6, 50e6, 30e6]) all.push(Object.assign(await dial(), { heldBytes }))
    // Long before the regular sweep.
    await clock.pass(1)
    assert.deepEqual(closed(all), [true, false, true, false])
    assert.match(reasons.join(), /more than 60000000 bytes.*all 100000000 bytes/)
  })

  it('closes the connection of a slow consumer at the write deadline', async (t) => {
    const { clock, reasons, dial } = await listening(t)
    const connection = await dial()
    connection.retain()
    connection.socket.write(Buffer.alloc(50_000_000))
    await clock.pass(29_000)
    assert.deepEqual(reasons, [])
    await clock.pass(4_000)
    assert.deepEqual([connection.socket.destroyed, reasons], [true, ['nothing was read for 30000 ms']])
  })

  it('asks its connections to end when it drains, and closes those that stay', async (t) => {
    const { clock, listener, dial } = await listening(t)
    const [leaving, staying] = [await dial(), await dial()]
    staying.onDrain = () => undefined
    const drained = listener.drain(500)
    await once(leaving.socket, 'close')
    assert.deepEqual([await dial(), staying.socket.destroyed], [undefined, false])
    await clock.pass(500)
    await drained
  })

  it('does not warn of a client that leaves during its handshake, and names the address of one that it refuses', {
    skip: process.platform !== 'linux' && 'only Linux has several loopback addresses',
  }, async (t) => {
    const certificates = await TestCertificates.create()
    t.after(() => rm(certificates.root, { recursive: true }))
    const files = new CredentialFiles(await certificates.issue())
    const { clock, listener, reasons, addresses, port } = await listening(
      t,
      {},
      { files, isCertificateOptional: false },
    )
    const { ca } = files.current()
    const { cert, key } = new CredentialFiles(
      await certificates.issue(await certificates.otherAuthority()),
    ).current()
    const from = (last) => ({ port, host: '127.0.0.1', localAddress: `127.0.0.${last}` })
    const clients = [
      () => connect(from(2)).end(Buffer.of(0x16, 3, 1)),
      () => connectTls({ ...from(3), ca, cert, key }),
      () => connectTls({ ...from(4), ca }),
      () => connect(from(5)).end('this is not TLS'),
    ]
    for (const open of clients) {
      const socket = open()
        .on('error', () => undefined)
        .resume()
      await until(() => socket.destroyed && listener.figures.connections === 0)
      await clock.pass(1_000)
    }
    assert.deepEqual(addresses, ['127.0.0.3', '127.0.0.4', '127.0.0.5'], reasons.join())
  })

  it('knows the owner of a trusted certificate, refuses others, and ends a connection with its certificate', async (t) => {
    const certificates = await TestCertificates.create()
    t.after(() => rm(certificates.root, { recursive: true }))
    const files = new CredentialFiles(await certificates.issue(undefined, 'anna', ['pay']))
    const { clock, reasons, dial } = await listening(t, {}, { files, isCertificateOptional: true })
    const { ca, cert, key, chain } = files.current()
    const stranger = new CredentialFiles(
      await certificates.issue(await certificates.otherAuthority()),
    ).current()
    const [known, anonymous] = [await dial({ ca, cert, key }), await dial({ ca })]
    assert.deepEqual([known.owner, anonymous.owner], [{ name: 'anna', roles: ['pay'] }, undefined])
    assert.equal(await dial({ ca, cert: stranger.cert, key: stranger.key }), undefined)
    t.mock.method(Date, 'now', () => chain.expiresMs + 400 * 86_400_000)
    assert.equal(known.owner, undefined)
    await clock.pass(1_000)
    assert.deepEqual(closed([known, anonymous]), [true, false])
    assert.match(reasons.join(), /^TLS: .*its certificate has expired$/)
  })
})
