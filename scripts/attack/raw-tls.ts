import { createCipheriv } from 'node:crypto'
import { once } from 'node:events'
import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { connect, type TLSSocket } from 'node:tls'
import { expandLabel } from '../../src/platform/tls/record-decryptor.js'
import { openSocket } from './raw-http2.js'

/** The message KeyUpdate, and the types of records: RFC 8446, sections 4.6.3 and 5.2. */
const KEY_UPDATE = [24, 0, 0, 1, 0]
const [HANDSHAKE, DATA] = [22, 23]
const TAG_BYTES = 16

/** Begins a handshake of TLS 1.3 without a certificate. `socket` is the one below TLS, and stays open when TLS ends. */
export async function rawTls(address: string): Promise<{ socket: Socket; tls: TLSSocket }> {
  const socket = (await openSocket(address)).on('error', () => undefined)
  const below = new Duplex({ read() {}, write: (bytes, _, done) => socket.write(bytes, done) })
  socket.on('data', (bytes) => below.push(bytes))
  const tls = connect({
    socket: below,
    rejectUnauthorized: false,
    ciphers: 'TLS_AES_128_GCM_SHA256',
    ALPNProtocols: ['h2', 'http/1.1'],
  })
  return { socket, tls: tls.on('error', () => undefined) }
}

/** The socket of `rawTls` after its handshake, and records that it can send next. */
export interface ForgedRecords {
  readonly socket: Socket
  /** Only for reading. */
  readonly tls: TLSSocket
  readonly records: Buffer
}

/** Each of the `count` records changes the keys, which is work for TLS that never reaches the protocol above it. */
export async function keyUpdates(address: string, count: number): Promise<ForgedRecords> {
  let { socket, tls, secret } = await withSecret(address)
  const records = Array.from({ length: count }, () => {
    const record = encryptorOf(secret)([...KEY_UPDATE, HANDSHAKE])
    secret = expandLabel('sha256', secret, 'traffic upd', 32)
    return record
  })
  return { socket, tls, records: Buffer.concat(records) }
}

/** Each byte of `data` has a record of its own. */
export async function tinyRecords(address: string, data: Buffer): Promise<ForgedRecords> {
  const { socket, tls, secret } = await withSecret(address)
  const encrypt = encryptorOf(secret)
  return { socket, tls, records: Buffer.concat(Array.from(data, (byte) => encrypt([byte, DATA]))) }
}

async function withSecret(address: string): Promise<{ socket: Socket; tls: TLSSocket; secret: Buffer }> {
  const { socket, tls } = await rawTls(address)
  let secret: Buffer = Buffer.alloc(0)
  tls.on('keylog', (line) => {
    const [name, , hex] = String(line).trim().split(' ')
    if (name === 'CLIENT_TRAFFIC_SECRET_0') secret = Buffer.from(hex!, 'hex')
  })
  // The server sends a session once it has the end of the handshake.
  await once(tls.resume(), 'session')
  return { socket, tls, secret }
}

/** Returns a function that encrypts the next record, from less than 240 bytes that end with their type. */
function encryptorOf(secret: Buffer): (content: number[]) => Buffer {
  const key = expandLabel('sha256', secret, 'key', 16)
  const iv = expandLabel('sha256', secret, 'iv', 12)
  let sequenceNumber = 0
  return (content) => {
    const nonce = Buffer.from(iv)
    nonce.writeInt32BE(iv.readInt32BE(8) ^ sequenceNumber++, 8)
    const head = Buffer.from([DATA, 3, 3, 0, content.length + TAG_BYTES])
    const cipher = createCipheriv('aes-128-gcm', key, nonce).setAAD(head)
    return Buffer.concat([head, cipher.update(Buffer.from(content)), cipher.final(), cipher.getAuthTag()])
  }
}

/** A value of DER, of less than 64 KiB. */
export function der(tag: number, ...parts: Buffer[]): Buffer {
  const { length } = Buffer.concat(parts)
  const long = length < 256 ? [0x81, length] : [0x82, length >> 8, length & 0xff]
  return Buffer.concat([Buffer.from([tag, ...(length < 128 ? [length] : long)]), ...parts])
}

export const sequence = (...parts: Buffer[]): Buffer => der(0x30, ...parts)
export const hex = (digits: string): Buffer => Buffer.from(digits, 'hex')

/** A certificate in DER that nobody has signed. `key`: a SubjectPublicKeyInfo. `issuer`: a Name. */
export function unsignedCertificate(key: Buffer, issuer = sequence(), ...extensions: Buffer[]): Buffer {
  const ed25519 = sequence(hex('06032b6570'))
  const time = der(0x17, Buffer.from('260101000000Z'))
  const last = extensions.length === 0 ? [] : [der(0xa3, sequence(...extensions))]
  const fields = sequence(
    hex('a003020102020101'),
    ed25519,
    issuer,
    sequence(time, time),
    sequence(),
    key,
    ...last,
  )
  return sequence(fields, ed25519, hex('03020000'))
}
