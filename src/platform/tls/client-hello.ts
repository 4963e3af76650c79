import { HandshakeError, type WireReader } from './wire-reader.js'

export const CERTIFICATE_AUTHORITIES = 47
/** Extensions whose content is DER, by number: RFC 6066, section 8, and RFC 8446, section 4.2.4. */
const WITH_DER: ReadonlyMap<number, string> = new Map([
  [5, 'status_request'],
  [CERTIFICATE_AUTHORITIES, 'certificate_authorities'],
])
/** OpenSSL decodes them to up to 45 times their size, and keeps that until the connection closes. */
const DER_BYTES_MAX = 512
const VERSION_AND_RANDOM_BYTES = 34

/** `hello`: the body of a `ClientHello`, RFC 8446, section 4.1.2. @throws HandshakeError */
export function checkHello(hello: WireReader): void {
  hello.bytes(VERSION_AND_RANDOM_BYTES)
  // The session, the ciphers and the methods of compression.
  for (const lengthBytes of [1, 2, 1]) hello.vector(lengthBytes)
  if (hello.rest.length === 0) return
  const extensions = hello.vector(2)
  while (extensions.rest.length > 0) {
    const [name, content] = [WITH_DER.get(extensions.number(2)), extensions.vector(2)]
    if (name !== undefined && content.rest.length > DER_BYTES_MAX)
      throw new HandshakeError(
        `the extension ${name} has more than ${DER_BYTES_MAX} bytes; configure the client not to send it`,
      )
  }
}
