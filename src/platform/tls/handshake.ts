/** What the other side may send in the handshake of each version of TLS. All methods throw a `HandshakeError` if it sends something else. */

import type { X509Certificate } from 'node:crypto'
import { checkAuthorityNames, checkChainLimits } from './certificate-limits.js'
import { checkSignatures } from './certificate-signatures.js'
import { CERTIFICATE_AUTHORITIES } from './client-hello.js'
import { MESSAGE, MessageAssembler } from './message-assembler.js'
import { RECORD_HEAD_BYTES, type RecordDecryptor } from './record-decryptor.js'
import { HandshakeError, type WireReader } from './wire-reader.js'

/** RFC 8446, section 5.1. */
export const RECORD = { changeCipher: 20, handshake: 22, data: 23 } as const
/** The encrypted `Finished` of TLS 1.2, with any cipher. */
const FINISHED_BYTES_MAX = 128

/** `chain`: certificates in DER, that of the sender first. @throws HandshakeError */
export type CertificatesCheck = (chain: readonly Buffer[]) => void

/** Accepts the chains that OpenSSL can read quickly, and that one of `authorities` has signed. */
export function chainCheckOf(authorities: readonly X509Certificate[]): CertificatesCheck {
  return (chain) => {
    checkChainLimits(chain)
    checkSignatures(chain, authorities)
  }
}

/** Of a client. Its messages are not encrypted, except for the last one. Also for the first `ClientHello` of any version. */
export class Tls12Handshake {
  readonly #messages: HandshakeMessages
  #expected: 'messages' | 'finished' | 'nothing' = 'messages'

  constructor(checkChain: CertificatesCheck) {
    this.#messages = new HandshakeMessages('1.2', checkChain)
  }

  /** `record`: complete, with its head. */
  check(record: Buffer): void {
    const [type, body] = [record[0], record.subarray(RECORD_HEAD_BYTES)]
    if (type === RECORD.changeCipher && this.#expected === 'messages') this.#changeCipher(body)
    if (type !== RECORD.handshake) return
    if (this.#expected === 'messages') return this.#messages.check(body)
    if (this.#expected === 'nothing' || body.length > FINISHED_BYTES_MAX) throw renegotiation()
    this.#expected = 'nothing'
  }

  /** OpenSSL skips an empty record, and would read the next one as plain text, which this does not check. */
  #changeCipher(body: Buffer): void {
    if (body.length === 0) throw new HandshakeError('a record of the handshake is empty')
    this.#expected = 'finished'
  }
}

/** Of a client or a server. Its messages are encrypted, except for the hello. */
export class Tls13Handshake {
  readonly #messages: HandshakeMessages
  readonly #decryptor: RecordDecryptor | undefined

  /** There is no `decryptor` while the server waits for a second `ClientHello`. */
  constructor(checkChain: CertificatesCheck, decryptor?: RecordDecryptor) {
    this.#messages = new HandshakeMessages('1.3', checkChain)
    this.#decryptor = decryptor
  }

  /** The sender has sent its last message. */
  get isFinished(): boolean {
    return this.#messages.isFinished
  }

  /** `record`: complete, with its head. */
  check(record: Buffer): void {
    if (record[0] !== RECORD.data || this.#decryptor === undefined || this.isFinished) return
    const { type, content } = this.#decryptor.decrypt(record)
    if (type === RECORD.handshake) this.#messages.check(content)
  }
}

/** Of a record with its head, as far as its beginning shows it. */
export function recordBytes(start: Buffer): number {
  return RECORD_HEAD_BYTES + (start.length < RECORD_HEAD_BYTES ? 0 : start.readUInt16BE(3))
}

export function renegotiation(): HandshakeError {
  return new HandshakeError('renegotiation is not supported')
}

/** Checks the certificates among the messages of one side. */
class HandshakeMessages {
  /** It has sent its `Finished`. */
  isFinished = false
  #hasCertificates = false
  readonly #assembler = new MessageAssembler()

  constructor(
    readonly version: '1.2' | '1.3',
    readonly checkChain: CertificatesCheck,
  ) {}

  check(content: Buffer): void {
    for (const { type, body } of this.#assembler.add(content)) {
      if (type === MESSAGE.certificate) this.#checkCertificates(body)
      else if (type === MESSAGE.certificateRequest) checkAuthorityNames(authoritiesIn(body))
      else if (type === MESSAGE.compressedCertificate)
        throw new HandshakeError('compressed certificates are not supported')
      else if (type === MESSAGE.finished) this.isFinished = true
    }
  }

  #checkCertificates(message: WireReader): void {
    if (this.#hasCertificates) throw new HandshakeError('the certificates are sent twice')
    this.#hasCertificates = true
    this.checkChain(this.#chainIn(message))
  }

  /** RFC 8446, section 4.4.2. TLS 1.2 has neither a context nor extensions. */
  #chainIn(message: WireReader): Buffer[] {
    if (this.version === '1.3') message.vector(1)
    const list = message.vector(3)
    const chain: Buffer[] = []
    while (list.rest.length > 0) {
      chain.push(list.vector(3).rest)
      if (this.version === '1.3') list.vector(2)
    }
    return chain
  }
}

/** RFC 8446, sections 4.3.2 and 4.2.4. */
function authoritiesIn(request: WireReader): Buffer[] {
  request.vector(1)
  const names: Buffer[] = []
  for (const extensions = request.vector(2); extensions.rest.length > 0; ) {
    const [type, content] = [extensions.number(2), extensions.vector(2)]
    if (type !== CERTIFICATE_AUTHORITIES) continue
    for (const list = content.vector(2); list.rest.length > 0; ) names.push(list.vector(2).rest)
  }
  return names
}
