import assert from 'node:assert/strict'
import { randomBytes, X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { rm } from 'node:fs/promises'
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { after, afterEach, before, describe, it } from 'node:test'
import { createServer as createTlsServer, rootCertificates, type TLSSocket, type TlsOptions } from 'node:tls'
import { der, hex, sequence, unsignedCertificate } from '../../scripts/attack/raw-tls.js'
import { TlsDialer } from '../../src/cluster/transport/tls-dialer.js'
import { checkAuthorityNames } from '../../src/platform/tls/certificate-limits.js'
import { toPem } from '../../src/platform/tls/certificate-signatures.js'
import { CredentialFiles } from '../../src/platform/tls/credential-files.js'
import { STEPS_PER_TURN_MAX } from '../../src/platform/work-queue.js'
import { TestCertificates } from '../tls/certificates.js'

describe('a node that connects with TLS', { timeout: 30_000 }, () => {
  let certificates: TestCertificates
  let dialer: TlsDialer
  let trusted: { ca: string; cert: string; key: string }
  const closing: (() => unknown)[] = []

  before(async () => {
    certificates = await TestCertificates.create()
    dialer = new TlsDialer(new CredentialFiles(await certificates.issue()))
    const { ca, cert, key } = new CredentialFiles(await certificates.issue()).current()
    trusted = { ca, cert, key }
  })
  afterEach(() => {
    for (const close of closing.splice(0)) close()
  })
  after(() => rm(certificates.root, { recursive: true }))

  async function socketTo(server: Server): Promise<Socket> {
    server.on('connection', (socket) => closing.push(() => socket.destroy()))
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const socket = connect((server.address() as AddressInfo).port, '127.0.0.1')
    closing.push(
      () => server.close(),
      () => socket.destroy(),
    )
    return socket
  }

  const secure = (socket: Socket): TLSSocket => dialer.secure(socket, { host: '127.0.0.1' })
  const echoing = (options: TlsOptions): Server =>
    createTlsServer({ ...trusted, requestCert: true, ...options }, (socket) => socket.pipe(socket))
  const answering = (bytes: Buffer): Server =>
    createServer((socket) => socket.on('error', () => undefined).once('data', () => socket.write(bytes)))

  async function assertRefuses(server: Server, reason: RegExp): Promise<void> {
    await assert.rejects(once(secure(await socketTo(server)), 'secureConnect'), reason)
  }

  const servers: Readonly<Record<string, TlsOptions>> = {
    'AES-128': { ciphers: 'TLS_AES_128_GCM_SHA256' },
    ChaCha20: { ciphers: 'TLS_CHACHA20_POLY1305_SHA256' },
    'all public authorities in ca.crt': { ca: [...rootCertificates], rejectUnauthorized: false },
    'a second hello': { ecdhCurve: 'P-384' },
  }
  for (const [which, options] of Object.entries(servers))
    it(`exchanges megabytes up to their end, with ${which}`, async () => {
      const sent = randomBytes(4 * 1024 * 1024)
      assert.ok(sent.equals(await buffer(secure(await socketTo(echoing(options))).end(sent))))
    })

  it('follows a handshake that arrives byte by byte', async () => {
    const [far, relay] = [await socketTo(echoing({})), createServer({ allowHalfOpen: true })]
    const accepted = once(relay, 'connection') as Promise<[Socket]>
    const echo = buffer(secure(await socketTo(relay)).end('hello'))
    const [near] = await accepted
    near.setNoDelay().pipe(far)
    for await (const piece of far)
      for (const byte of piece) {
        near.write(Buffer.of(byte))
        await new Promise(setImmediate)
      }
    near.end()
    assert.equal(`${await echo}`, 'hello')
  })

  it('refuses a chain before OpenSSL reads it', async () => {
    const other = new CredentialFiles(await certificates.issue(await certificates.otherAuthority())).current()
    await assertRefuses(echoing({ cert: other.cert, key: other.key }), /not signed by a valid authority/)
    const key = other.certificate.publicKey.export({ type: 'spki', format: 'der' })
    const cert = `${trusted.cert}\n${toPem(unsignedCertificate(key)).repeat(5)}`
    await assertRefuses(echoing({ cert }), /more than 5 certificates/)
  })

  it('refuses a list of authorities that would take much memory', async () => {
    const key = new X509Certificate(trusted.cert).publicKey.export({ type: 'spki', format: 'der' })
    const ca = Array<string>(257).fill(toPem(unsignedCertificate(key)))
    await assertRefuses(echoing({ ca }), /more than 256 authorities/)
    const attributeOfFourValues = der(0x31, sequence(hex('0603550403'), hex('0c0161')))
    const nameWith = (count: number): Buffer => sequence(...Array<Buffer>(count).fill(attributeOfFourValues))
    checkAuthorityNames([nameWith(749)])
    assert.throws(() => checkAuthorityNames([nameWith(750)]), /3000 values/)
  })

  it('refuses TLS 1.2, whose certificates it does not check', () =>
    assertRefuses(echoing({ maxVersion: 'TLSv1.2' }), /protocol version/))

  it('refuses a long handshake, records that it could not check, and other protocols', async () => {
    await assertRefuses(answering(hex('1603038000')), /more than 32768 bytes/)
    await assertRefuses(answering(hex('170303000100')), /encrypted record comes before the hello/)
    await assertRefuses(answering(Buffer.from('HTTP/1.1 400')), /does not use TLS/)
  })

  it('passes on the records of a handshake in several turns', async () => {
    // The beginning of a long hello, with a record for each byte. What follows is refused as soon as it is reached.
    const hello = Buffer.concat([hex('02002000'), Buffer.alloc(4 * STEPS_PER_TURN_MAX)])
    const records = Array.from(hello, (byte) => Buffer.of(22, 3, 3, 0, 1, byte))
    const socket = await socketTo(answering(Buffer.concat([...records, Buffer.from('other')])))
    const refused = assert.rejects(once(secure(socket), 'secureConnect'), /does not use TLS/)
    await once(socket, 'data')
    await new Promise(setImmediate)
    assert.equal(socket.destroyed, false)
    await refused
  })

  it('reports why the connection has failed', async () => {
    await assert.rejects(once(secure(connect(1, '127.0.0.1')), 'secureConnect'), { code: 'ECONNREFUSED' })
    await assertRefuses(
      createServer((socket) => socket.resume().end()),
      /disconnected before secure/,
    )
  })
})
