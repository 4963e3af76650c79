import assert from 'node:assert/strict'
import { createCipheriv, createHash, generateKeyPairSync, type KeyObject, X509Certificate } from 'node:crypto'
import { rm } from 'node:fs/promises'
import { connect as connectHttp2 } from 'node:http2'
import { Duplex } from 'node:stream'
import { after, before, describe, it } from 'node:test'
import { type ConnectionOptions, connect as connectTls, rootCertificates, type TLSSocket } from 'node:tls'
import { openSocket } from '../../../scripts/attack/raw-http2.js'
import { der, hex, sequence, unsignedCertificate } from '../../../scripts/attack/raw-tls.js'
import { PortConnection } from '../../../src/platform/port/connection.js'
import { CHAIN_LENGTH_MAX, checkChainLimits } from '../../../src/platform/tls/certificate-limits.js'
import { toPem } from '../../../src/platform/tls/certificate-signatures.js'
import { CredentialFiles, type Credentials } from '../../../src/platform/tls/credential-files.js'
import { expandLabel, RECORDS_MAX, RecordDecryptor } from '../../../src/platform/tls/record-decryptor.js'
import { RecordFilter } from '../../../src/platform/tls/record-filter.js'
import { until } from '../../service/one-node.js'
import { TestCertificates } from '../../tls/certificates.js'
import { portsForTests, RawClient, type TestPort } from './test-port.js'

const portWith = portsForTests()
const withKey = ({ publicKey }: { publicKey: KeyObject }): Buffer =>
  unsignedCertificate(publicKey.export({ type: 'spki', format: 'der' }))
const onCurve = (namedCurve: string, paramEncoding: 'named' | 'explicit' = 'named'): Buffer =>
  withKey(generateKeyPairSync('ec', { namedCurve, paramEncoding }))
const EXPLICIT_CURVE = onCurve('P-256', 'explicit')

const HANDSHAKES: Readonly<Record<string, ConnectionOptions>> = {
  'AES-128': { ciphers: 'TLS_AES_128_GCM_SHA256' },
  'AES-256': { ciphers: 'TLS_AES_256_GCM_SHA384' },
  ChaCha20: { ciphers: 'TLS_CHACHA20_POLY1305_SHA256' },
  'a second hello': { ecdhCurve: 'ffdhe8192:P-256' },
  'TLS 1.2': { maxVersion: 'TLSv1.2' },
  'TLS 1.2 and CBC': { maxVersion: 'TLSv1.2', ciphers: 'ECDHE-ECDSA-AES128-SHA' },
}

describe('a port with TLS', { timeout: 60_000 }, () => {
  let certificates: TestCertificates
  let own: Credentials
  const start = async (): Promise<TestPort> =>
    await portWith({}, { credentials: new CredentialFiles(await certificates.issue()) })

  before(async () => {
    certificates = await TestCertificates.create()
    own = new CredentialFiles(await certificates.issue()).current()
  })

  after(() => rm(certificates.root, { recursive: true }))

  /** Its records are small, and arrive in pieces that ignore their ends. */
  async function open(port: TestPort, options: ConnectionOptions): Promise<TLSSocket> {
    const below = (await openSocket(port.address)).setNoDelay().on('error', () => undefined)
    const write = async (bytes: Buffer, _: unknown, done: () => void): Promise<void> => {
      for (let at = 0; at < bytes.length; at += 37) {
        below.write(bytes.subarray(at, at + 37))
        await new Promise(setImmediate)
      }
      done()
    }
    const pieces = new Duplex({ read() {}, write })
    below.on('data', (bytes) => pieces.push(bytes)).on('close', () => pieces.destroy())
    const { ca, cert, key } = own
    const socket = connectTls({
      socket: pieces,
      host: '127.0.0.1',
      ALPNProtocols: ['h2'],
      ca,
      cert,
      key,
      ...options,
    })
    socket.setMaxSendFragment(512)
    return socket.on('error', () => undefined).on('close', () => below.destroy())
  }

  async function assertServed(port: TestPort, socket: TLSSocket): Promise<void> {
    const session = connectHttp2(`https://${port.address}`, { createConnection: () => socket })
    const client = new RawClient(session.on('error', () => undefined))
    const request = Buffer.from('1'.padStart(3_000))
    assert.equal(await client.call('Bytes').send(request).end().read().status, 'OK OK')
  }

  async function assertRefused(port: TestPort, socket: TLSSocket, reason: RegExp): Promise<void> {
    await until(() => socket.resume().destroyed)
    await port.clock.pass(1_000)
    assert.match(port.logged.join(), reason)
  }

  for (const [how, options] of Object.entries(HANDSHAKES)) {
    it(`serves a client with ${how}, also when it resumes its session`, async () => {
      const port = await start()
      const first = await open(port, options)
      const session = new Promise<Buffer>((resolve) => first.once('session', resolve))
      await assertServed(port, first)
      const second = await open(port, { ...options, session: await session })
      await assertServed(port, second)
      assert.equal(second.isSessionReused(), true)
    })

    it(`refuses a certificate that defines its own curve, with ${how}`, async () => {
      const port = await start()
      const socket = await open(port, { ...options, cert: `${own.cert}\n${toPem(EXPLICIT_CURVE)}` })
      await assertRefused(port, socket, /TLS: a certificate has an unsupported key/)
    })

    it(`refuses a certificate that no authority has signed before OpenSSL does, with ${how}`, async () => {
      const port = await start()
      const { cert, key } = new CredentialFiles(
        await certificates.issue(await certificates.otherAuthority()),
      ).current()
      const socket = await open(port, { ...options, cert, key })
      await assertRefused(port, socket, /TLS: the certificate is not signed by a valid authority/)
    })
  }

  it('keeps the certificate of a client, but not the others of its chain', async (t) => {
    const port = await start()
    const { mock } = t.mock.method(PortConnection.prototype, 'identify')
    await assertServed(port, await open(port, { cert: `${own.cert}\n${toPem(onCurve('P-256'))}` }))
    const certificate = mock.calls[0]!.arguments[0]!
    assert.deepEqual(certificate.raw, new X509Certificate(own.cert).raw)
    assert.equal(certificate.issuerCertificate, undefined)
  })

  it('closes a connection that renegotiates', async () => {
    const port = await start()
    const socket = await open(port, { maxVersion: 'TLSv1.2' })
    socket.once('secureConnect', () => socket.renegotiate({}, () => undefined))
    await assertRefused(port, socket, /TLS: renegotiation is not supported/)
  })
})

describe('the records of TLS 1.2', () => {
  const record = (type: number, bytes: number): Buffer =>
    Buffer.concat([Buffer.from([type, 3, 3, bytes >> 8, bytes & 0xff]), Buffer.alloc(bytes)])
  const check =
    (...records: Buffer[]) =>
    (): void =>
      new RecordFilter(checkChainLimits).check(Buffer.concat(records))

  it('may have one small record of the handshake after the change of cipher', () => {
    check(record(20, 1), record(22, 40), record(23, 500))()
    assert.throws(check(record(20, 1), record(22, 4_000)), /renegotiation/)
    assert.throws(check(record(20, 1), record(22, 40), record(20, 1), record(22, 40)), /renegotiation/)
  })

  it('must not begin with the hello of SSL 2', () => {
    assert.throws(check(hex('802e010303')), /does not use TLS/)
  })
})

describe('the hello of a client', () => {
  const vector = (lengthBytes: number, ...parts: Buffer[]): Buffer => {
    const content = Buffer.concat(parts)
    return Buffer.concat([hex(content.length.toString(16).padStart(2 * lengthBytes, '0')), content])
  }
  const record = (content: Buffer): Buffer => Buffer.concat([hex('160303'), vector(2, content)])
  const hello = (extension: string, bytes: number): Buffer => {
    const extensions = vector(2, hex('00000000'), hex(extension), vector(2, Buffer.alloc(bytes)))
    return Buffer.concat([hex('01'), vector(3, Buffer.alloc(34), hex('00000213010100'), extensions)])
  }
  const check = (message: Buffer): void => new RecordFilter(checkChainLimits).check(record(message))

  it('must not have long lists in DER, which OpenSSL would keep for each connection', () => {
    check(hello('0015', 5_000))
    for (const extension of ['0005', '002f']) {
      check(hello(extension, 512))
      assert.throws(() => check(hello(extension, 513)), /more than 512 bytes/)
    }
  })

  it('must not be followed by an empty ChangeCipherSpec, after which a certificate would pass unchecked', () => {
    const followedBy = (changeCipher: string): void =>
      new RecordFilter(checkChainLimits).check(Buffer.concat([record(hello('0015', 0)), hex(changeCipher)]))
    followedBy('140303000101')
    assert.throws(() => followedBy('1403030000'), /is empty/)
  })

  it('is checked also if it is the second one, and begins before the server asks for it', () => {
    const [filter, second] = [new RecordFilter(checkChainLimits), hello('002f', 5_000)]
    filter.check(Buffer.concat([hello('0015', 0), second.subarray(0, 10)].map(record)))
    filter.onSent(
      Buffer.concat([Buffer.alloc(11), createHash('sha256').update('HelloRetryRequest').digest()]),
    )
    assert.throws(() => filter.check(record(second.subarray(10))), /certificate_authorities/)
  })
})

describe('the encrypted records of a handshake', () => {
  /** Each of `plaintexts` is a record: its content, and then its type. */
  function check(...plaintexts: string[]): void {
    const secret = Buffer.alloc(32, 1)
    const filter = new RecordFilter(checkChainLimits)
    filter.onSecret(new RecordDecryptor('TLS_AES_128_GCM_SHA256', secret))
    for (const [sequenceNumber, plaintext] of plaintexts.map(hex).entries()) {
      const nonce = expandLabel('sha256', secret, 'iv', 12)
      nonce[11]! ^= sequenceNumber
      const head = Buffer.from([23, 3, 3, 0, plaintext.length + 16])
      const cipher = createCipheriv('aes-128-gcm', expandLabel('sha256', secret, 'key', 16), nonce).setAAD(
        head,
      )
      filter.check(Buffer.concat([head, cipher.update(plaintext), cipher.final(), cipher.getAuthTag()]))
    }
  }

  it('must not be empty, because OpenSSL may skip those and then decrypts others than the filter', () => {
    assert.throws(() => check('', '1400000016'), /is empty/)
  })

  it('must be few', () => {
    const piecesOfMessage = Array<string>(RECORDS_MAX).fill('0f16')
    check(...piecesOfMessage)
    assert.throws(() => check(...piecesOfMessage, '0f16'), /more than 32 records/)
  })

  it('must not have certificates twice, because each check takes time', () => {
    const noCertificates = '0b0000040000000016'
    check(noCertificates)
    assert.throws(() => check(noCertificates, noCertificates), /twice/)
  })

  it('must not have a compressed certificate', () => {
    assert.throws(() => check('1900000016'), /compressed/)
  })
})

describe('the certificates of a client', () => {
  const rsa = (modulusBytes: number, exponentBytes: number): Buffer => {
    const numbers = [modulusBytes, exponentBytes].map((bytes) => der(2, Buffer.alloc(bytes, 1)))
    const algorithm = sequence(hex('06092a864886f70d0101010500'))
    return unsignedCertificate(sequence(algorithm, der(3, hex('00'), sequence(...numbers))))
  }

  it('may have the usual kinds of keys', () => {
    checkChainLimits(['P-256', 'P-384', 'P-521'].map((curve) => onCurve(curve)))
    checkChainLimits([withKey(generateKeyPairSync('ed25519')), withKey(generateKeyPairSync('ed448'))])
    checkChainLimits([withKey(generateKeyPairSync('rsa', { modulusLength: 2_048 })), rsa(1_025, 3)])
    checkChainLimits([withKey(generateKeyPairSync('rsa-pss', { modulusLength: 1_024 }))])
  })

  it('must not have keys that are slow to read or to use, or be too many', () => {
    for (const slow of [EXPLICIT_CURVE, onCurve('P-224'), rsa(1_026, 3), rsa(384, 384)])
      assert.throws(() => checkChainLimits([onCurve('P-256'), slow]), /unsupported key/)
    assert.throws(() => checkChainLimits(Array(CHAIN_LENGTH_MAX + 1).fill(onCurve('P-256'))), /more than 5/)
  })

  it('may be five copies of any public root certificate', () => {
    for (const pem of rootCertificates)
      checkChainLimits(Array(CHAIN_LENGTH_MAX).fill(new X509Certificate(pem).raw))
  })

  it('must not have hundreds of extensions or attributes, also not together', () => {
    const key = generateKeyPairSync('ed25519').publicKey.export({ type: 'spki', format: 'der' })
    const extensions = (count: number) =>
      unsignedCertificate(key, sequence(), ...Array(count).fill(hex('300506012a0400')))
    const attributes = unsignedCertificate(
      key,
      sequence(der(0x31, ...Array(200).fill(hex('300506012a0c00')))),
    )
    checkChainLimits([extensions(100)])
    for (const chain of [[extensions(200)], [attributes], [extensions(100), extensions(100)]])
      assert.throws(() => checkChainLimits(chain), /more than 600 values/)
  })

  it('must not hide values behind a tag of several bytes, or in a list that is not marked as one', () => {
    for (const value of ['1f020100', '10020500', '11020500'])
      assert.throws(() => checkChainLimits([Buffer.concat([onCurve('P-256'), hex(value)])]), /not valid DER/)
  })

  it('must be complete, and give the length of each value', () => {
    const certificate = onCurve('P-256')
    assert.throws(() => checkChainLimits([certificate.subarray(0, -1)]), /incomplete/)
    assert.throws(() => checkChainLimits([Buffer.concat([hex('3080'), certificate])]), /not valid DER/)
  })
})
