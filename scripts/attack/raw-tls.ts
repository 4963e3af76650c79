import { createCipheriv, createHmac } from 'node:crypto'
import { once } from 'node:events'
import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { connect } from 'node:tls'
import { openSocket } from './raw-http2.js'

/** The message KeyUpdate, and the type of its record: RFC 8446, sections 4.6.3 and 5.2. */
const KEY_UPDATE = Buffer.from([24, 0, 0, 1, 0, 22])
const TAG_BYTES = 16
const RECORD_HEAD = Buffer.from([23, 3, 3, 0, KEY_UPDATE.length + TAG_BYTES])

/**
 * Makes a handshake of TLS 1.3 without a certificate. Resolves with the socket below TLS, and with `count` records that it
 * can send next. Each changes the keys, which is work for TLS that never reaches the protocol above it.
 */
export async function keyUpdates(
  address: string,
  count: number,
): Promise<{ socket: Socket; records: Buffer }> {
  const socket = (await openSocket(address)).on('error', () => undefined)
  const below = new Duplex({ read() {}, write: (bytes, _, done) => socket.write(bytes, done) })
  socket.on('data', (bytes) => below.push(bytes))
  const tls = connect({ socket: below, rejectUnauthorized: false, ciphers: 'TLS_AES_128_GCM_SHA256' })
  let secret: Buffer = Buffer.alloc(0)
  tls.on('error', () => undefined)
  tls.on('keylog', (line) => {
    const [name, , hex] = String(line).trim().split(' ')
    if (name === 'CLIENT_TRAFFIC_SECRET_0') secret = Buffer.from(hex!, 'hex')
  })
  // The server sends a session once it has the end of the handshake.
  await once(tls.resume(), 'session')
  const records = Array.from({ length: count }, () => {
    const cipher = createCipheriv('aes-128-gcm', expand(secret, 'key', 16), expand(secret, 'iv', 12))
    secret = expand(secret, 'traffic upd', 32)
    cipher.setAAD(RECORD_HEAD)
    return Buffer.concat([RECORD_HEAD, cipher.update(KEY_UPDATE), cipher.final(), cipher.getAuthTag()])
  })
  return { socket, records: Buffer.concat(records) }
}

/** HKDF-Expand-Label of section 7.1, for one block. */
function expand(secret: Buffer, name: string, bytes: number): Buffer {
  const label = Buffer.from(`tls13 ${name}`)
  const info = Buffer.from([0, bytes, label.length, ...label, 0, 1])
  return createHmac('sha256', secret).update(info).digest().subarray(0, bytes)
}
