/**
 * Checks who has signed the certificates of the other side, before OpenSSL does. OpenSSL would first evaluate their extensions, whose
 * cost can be the product of two counts: 200 ms and 20 MiB for 5 KiB of distribution points, or 50 ms for name constraints.
 */

import { X509Certificate } from 'node:crypto'
import { HandshakeError } from './wire-reader.js'

/**
 * The first certificate must be signed by one of `authorities`, directly or through others of the chain. A certificate that does not lead to an
 * authority must come after all issuers that do: OpenSSL takes the first issuer that fits. All further rules are left to OpenSSL.
 *
 * `chain`: in DER, with keys that are fast to read. @throws HandshakeError
 */
export function checkSignatures(chain: readonly Buffer[], authorities: readonly X509Certificate[]): void {
  const { unsignedAt, lastIssuerAt } = examine(chain, authorities)
  if (unsignedAt === 0)
    throw new HandshakeError(
      'the certificate is not signed by a valid authority that leads to ca.crt; check ca.crt and the validity dates of the certificates',
    )
  if (unsignedAt !== -1 && unsignedAt < lastIssuerAt)
    throw new HandshakeError(
      `certificate ${unsignedAt + 1} of the chain does not lead to ca.crt; remove it from tls.crt`,
    )
}

/** The indexes of the first certificate without an issuer, and of the last one that is an issuer; -1 if there is none. */
function examine(chain: readonly Buffer[], authorities: readonly X509Certificate[]) {
  try {
    // Given DER, Node.js would prefer any PEM that it finds within it.
    const certificates = chain.map((der) => new X509Certificate(toPem(der)))
    const issuers = issuersOf(certificates, authorities)
    return {
      unsignedAt: certificates.findIndex((each) => !issuers.has(each)),
      lastIssuerAt: Math.max(-1, ...[...issuers.values()].map((issuer) => certificates.indexOf(issuer))),
    }
  } catch (cause) {
    throw new HandshakeError("a certificate can't be read", { cause })
  }
}

/** By certificate, for those whose signatures lead to an authority. */
function issuersOf(
  chain: readonly X509Certificate[],
  authorities: readonly X509Certificate[],
): Map<X509Certificate, X509Certificate> {
  const issuers = new Map<X509Certificate, X509Certificate>()
  const trusted = [...authorities]
  for (const issuer of trusted)
    for (const certificate of chain) {
      if (issuers.has(certificate) || !isSameName(certificate.issuer, issuer.subject)) continue
      // `checkIssued` and `ca` evaluate the extensions, so they come after the signature.
      if (!certificate.verify(issuer.publicKey) || !certificate.checkIssued(issuer)) continue
      issuers.set(certificate, issuer)
      // OpenSSL skips an issuer that has expired or is not valid yet.
      if (certificate.ca && isValidNow(certificate)) trusted.push(certificate)
    }
  return issuers
}

function isValidNow({ validFrom, validTo }: X509Certificate): boolean {
  return Date.parse(validFrom) <= Date.now() && Date.now() < Date.parse(validTo)
}

export function toPem(der: Buffer): string {
  return `-----BEGIN CERTIFICATE-----\n${der.toString('base64').replace(/.{1,64}/g, '$&\n')}-----END CERTIFICATE-----\n`
}

/** Case and spaces don't count: RFC 5280, section 7.1. Node.js has undefined for an empty name. */
function isSameName(a = '', b = ''): boolean {
  const plain = (name: string): string => name.replace(/\\? /g, '').toLowerCase()
  return plain(a) === plain(b)
}
