/**
 * Checks the size and the keys of the certificates of the other side before OpenSSL reads them. OpenSSL would compute with any curve that a certificate
 * defines, before it asks who has signed it: 370 ms for 400 bytes. A library that reads BER might find another key than OpenSSL does.
 */

import { HandshakeError, WireReader } from './wire-reader.js'

/** OpenSSL verifies every certificate of a chain, even if it trusts none of them. */
export const CHAIN_LENGTH_MAX = 5
/** ASN.1 values in a chain; a public root certificate has 50 to 84. Each is an allocation in OpenSSL, and one garbage collection frees those of many chains. */
const CHAIN_VALUES_MAX = 600
/** Enough for all public authorities. */
const AUTHORITIES_MAX = 256
const AUTHORITY_VALUES_MAX = 3_000
const RSA_BITS_MAX = 8_192
/** The usual exponent, 65,537, takes three bytes. */
const RSA_EXPONENT_BYTES_MAX = 5

const TAG = { integer: 0x02, bitString: 0x03, oid: 0x06, sequence: 0x30, set: 0x31, version: 0xa0 } as const
/** X.690, section 8.1.2. `constructed`: the content is a list of values. `longNumber`: the tag continues in further bytes. */
const TAG_BITS = { constructed: 0x20, longNumber: 0x1f } as const
/** Object identifiers of RSA and RSA-PSS, as hexadecimal DER. */
const RSA = ['2a864886f70d010101', '2a864886f70d01010a']
/** Algorithms with their parameters: P-256, P-384, P-521, Ed25519 and Ed448. */
const CURVES = [
  '06072a8648ce3d020106082a8648ce3d030107',
  '06072a8648ce3d020106052b81040022',
  '06072a8648ce3d020106052b81040023',
  '06032b6570',
  '06032b6571',
]

/** `chain`: certificates in DER. @throws HandshakeError */
export function checkChainLimits(chain: readonly Buffer[]): void {
  if (chain.length > CHAIN_LENGTH_MAX)
    throw new HandshakeError(`more than ${CHAIN_LENGTH_MAX} certificates in a chain`)
  if (!chain.every(hasUsualKey))
    throw new HandshakeError(
      `a certificate has an unsupported key; use P-256, P-384, P-521, Ed25519, Ed448, or RSA of up to ${RSA_BITS_MAX} bits`,
    )
  if (hasMoreValues(chain, CHAIN_VALUES_MAX))
    throw new HandshakeError(
      `more than ${CHAIN_VALUES_MAX} values in a chain; use fewer extensions, or names with fewer attributes`,
    )
}

/** `names`: those that a server lists as its authorities, in DER. OpenSSL keeps them until the connection closes. @throws HandshakeError */
export function checkAuthorityNames(names: readonly Buffer[]): void {
  if (names.length > AUTHORITIES_MAX || hasMoreValues(names, AUTHORITY_VALUES_MAX))
    throw new HandshakeError(
      `the peer lists more than ${AUTHORITIES_MAX} authorities, or ${AUTHORITY_VALUES_MAX} values in their names; remove some from its ca.crt`,
    )
}

/** The content of an extension is one value: OpenSSL reads it only later, see `checkSignatures`. */
function hasMoreValues(ders: readonly Buffer[], valuesMax: number): boolean {
  const readers = ders.map((der) => new WireReader(der))
  let values = 0
  for (const reader of readers)
    while (reader.rest.length > 0) {
      if (++values > valuesMax) return true
      const tag = reader.rest[0]!
      const content = next(reader, tag)
      if ((tag & TAG_BITS.constructed) !== 0) readers.push(content)
    }
  return false
}

/** RFC 5280, section 4.1. */
function hasUsualKey(certificate: Buffer): boolean {
  const fields = next(next(new WireReader(certificate), TAG.sequence), TAG.sequence)
  if (fields.rest[0] === TAG.version) next(fields, TAG.version)
  next(fields, TAG.integer)
  for (const _ of ['signature', 'issuer', 'validity', 'subject']) next(fields, TAG.sequence)
  const keyInfo = next(fields, TAG.sequence)
  const algorithm = next(keyInfo, TAG.sequence)
  if (CURVES.includes(algorithm.rest.toString('hex'))) return true
  return (
    RSA.includes(next(algorithm, TAG.oid).rest.toString('hex')) && isUsualRsa(next(keyInfo, TAG.bitString))
  )
}

/** RFC 8017, appendix A.1.1. The bit string begins with the number of unused bits, and the modulus with a zero. */
function isUsualRsa(bits: WireReader): boolean {
  bits.bytes(1)
  const key = next(bits, TAG.sequence)
  const [modulus, exponent] = [next(key, TAG.integer), next(key, TAG.integer)]
  return modulus.rest.length <= 1 + RSA_BITS_MAX / 8 && exponent.rest.length <= RSA_EXPONENT_BYTES_MAX
}

/** The content of the next value of DER, which must have this tag. */
function next(reader: WireReader, tag: number): WireReader {
  const [found, length] = [reader.number(1), reader.number(1)]
  // Above 0x80, the byte says how many bytes the length has. 0x80 is the indefinite length of BER.
  if (found !== tag || hidesValues(found) || length === 0x80 || length > 0x83)
    throw new HandshakeError('a certificate is not valid DER')
  return length < 0x80 ? new WireReader(reader.bytes(length)) : reader.vector(length - 0x80)
}

/** A tag of several bytes, or a list that is not marked as constructed: OpenSSL would still read its elements. */
function hidesValues(tag: number): boolean {
  const { constructed, longNumber } = TAG_BITS
  return (
    (tag & longNumber) === longNumber || tag === TAG.sequence - constructed || tag === TAG.set - constructed
  )
}
