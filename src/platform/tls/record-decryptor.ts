import { createDecipheriv, createHmac, type DecipherGCM } from 'node:crypto'
import type { TLSSocket } from 'node:tls'
import { HandshakeError } from './wire-reader.js'

export const RECORD_HEAD_BYTES = 5
const TAG_BYTES = 16
const NONCE_BYTES = 12
/** To decrypt a record takes some 0.1 ms. A handshake in records of 512 bytes needs half as many. */
export const RECORDS_MAX = 32

/** The cipher suites that Node.js enables. */
const SUITES: Readonly<Record<string, { cipher: string; keyBytes: number; hash: string }>> = {
  TLS_AES_128_GCM_SHA256: { cipher: 'aes-128-gcm', keyBytes: 16, hash: 'sha256' },
  TLS_AES_256_GCM_SHA384: { cipher: 'aes-256-gcm', keyBytes: 32, hash: 'sha384' },
  TLS_CHACHA20_POLY1305_SHA256: { cipher: 'chacha20-poly1305', keyBytes: 32, hash: 'sha256' },
}

/** Decrypts the records of TLS 1.3 that were sent with one traffic secret, in their order. RFC 8446, sections 5.2 and 5.3. */
export class RecordDecryptor {
  readonly #suite: string
  readonly #secret: Buffer
  #sequence = 0

  constructor(suite: string, secret: Buffer) {
    this.#suite = suite
    this.#secret = secret
  }

  /** `record`: with its head. @throws HandshakeError */
  decrypt(record: Buffer): { readonly type: number; readonly content: Buffer } {
    if (this.#sequence === RECORDS_MAX)
      throw new HandshakeError(`more than ${RECORDS_MAX} records in a handshake`)
    const padded = this.#open(record)
    let end = padded.length - 1
    while (end > 0 && padded[end] === 0) end--
    // After a hello that announces early data, OpenSSL skips an empty record without counting it.
    if (end <= 0) throw new HandshakeError('a record of the handshake is empty')
    return { type: padded[end]!, content: padded.subarray(0, end) }
  }

  #open(record: Buffer): Buffer {
    const suite = SUITES[this.#suite]
    if (suite === undefined) throw new HandshakeError(`the cipher suite ${this.#suite} is not supported`)
    const key = expandLabel(suite.hash, this.#secret, 'key', suite.keyBytes)
    const nonce = expandLabel(suite.hash, this.#secret, 'iv', NONCE_BYTES)
    nonce.writeInt32BE(nonce.readInt32BE(NONCE_BYTES - 4) ^ this.#sequence++, NONCE_BYTES - 4)
    try {
      const decipher = createDecipheriv(suite.cipher, key, nonce) as DecipherGCM
      decipher.setAAD(record.subarray(0, RECORD_HEAD_BYTES)).setAuthTag(record.subarray(-TAG_BYTES))
      return Buffer.concat([
        decipher.update(record.subarray(RECORD_HEAD_BYTES, -TAG_BYTES)),
        decipher.final(),
      ])
    } catch {
      throw new HandshakeError("a record of the handshake can't be decrypted")
    }
  }
}

/** For the handshake of `sender`, if this line of the event `keylog` has its secret. The line is in the format of RFC 9850. */
export function decryptorOf(
  sender: 'CLIENT' | 'SERVER',
  line: Buffer,
  socket: TLSSocket,
): RecordDecryptor | undefined {
  const [label, , secret] = line.toString().trim().split(' ')
  if (label !== `${sender}_HANDSHAKE_TRAFFIC_SECRET`) return undefined
  return new RecordDecryptor(socket.getCipher().standardName, Buffer.from(secret!, 'hex'))
}

/** HKDF-Expand-Label of section 7.1, for at most one block of the hash. `hkdf` of Node.js can't skip the extraction. */
export function expandLabel(hash: string, secret: Buffer, name: string, bytes: number): Buffer {
  const label = Buffer.from(`tls13 ${name}`)
  const info = Buffer.from([0, bytes, label.length, ...label, 0, 1])
  return createHmac(hash, secret).update(info).digest().subarray(0, bytes)
}
