import { createHash } from 'node:crypto'
import { checkHello } from './client-hello.js'
import {
  type CertificatesCheck,
  RECORD,
  recordBytes,
  renegotiation,
  Tls12Handshake,
  Tls13Handshake,
} from './handshake.js'
import { MESSAGE, MessageAssembler } from './message-assembler.js'
import { RECORD_HEAD_BYTES, type RecordDecryptor } from './record-decryptor.js'
import { HandshakeError } from './wire-reader.js'

/** The `random` of a `ServerHello` that asks for another `ClientHello`, and its place in the record: RFC 8446, section 4.1.3. */
const RETRY = { random: createHash('sha256').update('HelloRetryRequest').digest(), at: 11 } as const
const NOTHING = Buffer.alloc(0)

/**
 * Follows the TLS records of a client before OpenSSL gets them, and refuses those with which it would block the event loop or take much memory:
 * hellos that fail `checkHello`, certificates that fail `checkChain`, and renegotiations of TLS 1.2, of which one record holds 4,000. OpenSSL acts only on complete records
 * and messages, so incomplete ones are passed on unchecked.
 */
export class RecordFilter {
  readonly #checkChain: CertificatesCheck
  /** Of the current record: its head, and during the handshake also its body. */
  #record: Buffer = NOTHING
  /** The rest of a body that is not kept. */
  #skippedBytes = 0
  /** Until the server shows that it has chosen TLS 1.3. */
  #handshake: Tls12Handshake | Tls13Handshake
  /** Until the server has accepted a hello. It may ask for a second one, which can begin before it has asked. */
  #hellos: MessageAssembler | undefined = new MessageAssembler()
  #hasReplied = false
  #isSecure = false

  constructor(checkChain: CertificatesCheck) {
    this.#checkChain = checkChain
    this.#handshake = new Tls12Handshake(checkChain)
  }

  /** For all data of the client, in order. The caller limits its size until `onSecure`. @throws HandshakeError */
  check(data: Buffer): void {
    if (this.#isSecure && this.#handshake instanceof Tls13Handshake) return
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
    const random = data.subarray(RETRY.at, RETRY.at + RETRY.random.length)
    if (random.equals(RETRY.random)) this.#handshake = new Tls13Handshake(this.#checkChain)
    else this.#hellos = undefined
  }

  /** The client encrypts the rest of its handshake in TLS 1.3. It can't know the secret earlier than the server. */
  onSecret(decryptor: RecordDecryptor): void {
    this.#hellos = undefined
    this.#handshake = new Tls13Handshake(this.#checkChain, decryptor)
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
    else if (missingBytes === 0) this.#checkRecord(record)
    this.#record = isSkipped || missingBytes === 0 ? NOTHING : record
    return taken.length
  }

  #checkRecord(record: Buffer): void {
    if (this.#hellos !== undefined && record[0] === RECORD.handshake)
      for (const { type, body } of this.#hellos.add(record.subarray(RECORD_HEAD_BYTES)))
        if (type === MESSAGE.clientHello) checkHello(body)
    this.#handshake.check(record)
  }
}
