import { createHash } from 'node:crypto'
import { checkKeys } from './certificate-keys.js'
import { RECORD_HEAD_BYTES, RecordDecryptor } from './record-decryptor.js'
import { HandshakeError, WireReader } from './wire-reader.js'

/** RFC 8446, sections 5.1 and 4, and RFC 8879. */
const RECORD = { changeCipher: 20, handshake: 22, data: 23 } as const
const MESSAGE = { certificate: 11, finished: 20, compressedCertificate: 25 } as const
const MESSAGE_HEAD_BYTES = 4
/** The encrypted `Finished` of TLS 1.2, with any cipher. */
const FINISHED_BYTES_MAX = 128
/** The `random` of a `ServerHello` that asks for another `ClientHello`, and its place in the record: section 4.1.3. */
const RETRY = { random: createHash('sha256').update('HelloRetryRequest').digest(), at: 11 } as const
const NOTHING = Buffer.alloc(0)

/**
 * Follows the TLS records of a client before OpenSSL gets them, and refuses those with which it would block the event loop:
 * certificates with unusual keys, and renegotiations of TLS 1.2, of which one record holds 4,000. OpenSSL acts only on complete records
 * and messages, so incomplete ones are passed on unchecked.
 */
export class RecordFilter {
  /** Of the current record: its head, and during the handshake also its body. */
  #record: Buffer = NOTHING
  /** The rest of a body that is not kept. */
  #skippedBytes = 0
  /** The beginning of a message of the handshake. */
  #message: Buffer = NOTHING
  #isTls13 = false
  #hasReplied = false
  /** From the secret of the client's handshake to its `Finished`. */
  #decryptor: RecordDecryptor | undefined
  /** What a client of TLS 1.2 may send as a record of the handshake. */
  #expected: 'messages' | 'finished' | 'nothing' = 'messages'
  #isSecure = false

  /** For all data of the client, in order. The caller limits its size until `onSecure`. @throws HandshakeError */
  check(data: Buffer): void {
    if (this.#isSecure && this.#isTls13) return
    for (let at = 0; at < data.length; ) {
      const skipped = Math.min(this.#skippedBytes, data.length - at)
      this.#skippedBytes -= skipped
      at += skipped
      if (at < data.length) at += this.#read(data.subarray(at))
    }
  }

  /** For all data of the server. */
  onSent(data: Buffer): void {
    if (this.#hasReplied) return
    this.#hasReplied = true
    this.#isTls13 ||= data.subarray(RETRY.at, RETRY.at + RETRY.random.length).equals(RETRY.random)
  }

  /** The client encrypts the rest of its handshake with this secret, in TLS 1.3. It can't know it earlier than the server. */
  onSecret(suite: string, secret: Buffer): void {
    this.#isTls13 = true
    this.#decryptor = new RecordDecryptor(suite, secret)
    this.#message = NOTHING
  }

  onSecure(): void {
    this.#isSecure = true
  }

  /** Reads up to the end of a head or a record, and returns the number of bytes. */
  #read(data: Buffer): number {
    const taken = data.subarray(0, recordBytes(this.#record) - this.#record.length)
    const record = Buffer.concat([this.#record, taken])
    const type = record[0]!
    // This includes the hello of SSL 2. OpenSSL accepts that, and would then divide the data into other records than we do.
    if (type < RECORD.changeCipher || type > RECORD.data)
      throw new HandshakeError('the client does not use TLS')
    if (this.#isSecure && type === RECORD.handshake) throw renegotiation()
    const missingBytes = recordBytes(record) - record.length
    const isSkipped = this.#isSecure && record.length >= RECORD_HEAD_BYTES
    if (isSkipped) this.#skippedBytes = missingBytes
    else if (missingBytes === 0) this.#checkRecord(type, record)
    this.#record = isSkipped || missingBytes === 0 ? NOTHING : record
    return taken.length
  }

  #checkRecord(type: number, record: Buffer): void {
    if (!this.#isTls13) this.#checkOlderRecord(type, record.subarray(RECORD_HEAD_BYTES))
    else if (type === RECORD.data && this.#decryptor !== undefined) {
      const inner = this.#decryptor.decrypt(record)
      if (inner.type === RECORD.handshake) this.#checkMessages(inner.content)
    }
  }

  /** Of TLS 1.2, or the first `ClientHello` of any version. */
  #checkOlderRecord(type: number, body: Buffer): void {
    if (type === RECORD.changeCipher && this.#expected === 'messages') this.#expected = 'finished'
    if (type !== RECORD.handshake) return
    if (this.#expected === 'messages') return this.#checkMessages(body)
    if (this.#expected === 'nothing' || body.length > FINISHED_BYTES_MAX) throw renegotiation()
    this.#expected = 'nothing'
  }

  #checkMessages(data: Buffer): void {
    const reader = new WireReader(Buffer.concat([this.#message, data]))
    while (hasMessage(reader.rest)) {
      const [type, body] = [reader.number(1), reader.vector(3)]
      if (type === MESSAGE.certificate) checkKeys(this.#chainIn(body))
      else if (type === MESSAGE.compressedCertificate)
        throw new HandshakeError('compressed certificates are not supported')
      else if (type === MESSAGE.finished) this.#decryptor = undefined
    }
    this.#message = reader.rest
  }

  /** RFC 8446, section 4.4.2. TLS 1.2 has neither a context nor extensions. */
  #chainIn(message: WireReader): Buffer[] {
    if (this.#isTls13) message.vector(1)
    const list = message.vector(3)
    const chain: Buffer[] = []
    while (list.rest.length > 0) {
      chain.push(list.vector(3).rest)
      if (this.#isTls13) list.vector(2)
    }
    return chain
  }
}

/** With its head, as far as this beginning of a record shows it. */
function recordBytes(start: Buffer): number {
  return RECORD_HEAD_BYTES + (start.length < RECORD_HEAD_BYTES ? 0 : start.readUInt16BE(3))
}

function hasMessage(data: Buffer): boolean {
  return data.length >= MESSAGE_HEAD_BYTES && data.length >= MESSAGE_HEAD_BYTES + data.readUIntBE(1, 3)
}

function renegotiation(): HandshakeError {
  return new HandshakeError('renegotiation is not supported')
}
