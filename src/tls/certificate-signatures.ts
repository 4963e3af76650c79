/**
 * Checks who has signed the certificates of a client, before OpenSSL does. OpenSSL would first evaluate their extensions, whose
 * cost can be the product of two counts: 200 ms and 20 MiB for 5 KiB of distribution points, or 50 ms for name constraints.
 */

import { X509Certificate } from 'node:crypto'
import { HandshakeError } from './wire-reader.js'

/**
 * The first certificate must be signed by one of `authorities`, directly or through others of the chain, and so must all that OpenSSL
 * might take for its issuers. All further rules are left to OpenSSL. `chain`: in DER, with keys that are fast to read. @throws HandshakeError
 */
export function checkSignatures(chain: readonly Buffer[], authorities: readonly X509Certificate[]): void {
  let isAccepted: boolean
  try {
    // Given DER, Node.js would prefer any PEM that it finds within it.
    isAccepted = isSigned(
      chain.map((der) => new X509Certificate(toPem(der))),
      authorities,
    )
  } catch (cause) {
    throw new HandshakeError("a certificate can't be read", { cause })
  }
  if (!isAccepted) throw new HandshakeError('a certificate is not signed by an authority in ca.crt')
}

/** OpenSSL looks for an issuer among the authorities first, and only then among the certificates of the chain that have its name. */
function isSigned(chain: readonly X509Certificate[], authorities: readonly X509Certificate[]): boolean {
  if (chain.length === 0) return true
  const issuers = issuersOf(chain, authorities)
  if (!issuers.has(chain[0]!)) return false
  if (authorities.includes(issuers.get(chain[0]!)!)) return true
  const intermediates = [...issuers.values()].filter((issuer) => chain.includes(issuer))
  const hasNameOf = (others: readonly X509Certificate[], { subject }: X509Certificate): boolean =>
    others.some((other) => isSameName(other.subject, subject))
  // The exception is for an authority that is cross-signed.
  return chain.every(
    (each) => issuers.has(each) || (hasNameOf(authorities, each) && !hasNameOf(intermediates, each)),
  )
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
      if (!certificate.verify(issuer.publicKey)) continue
      issuers.set(certificate, issuer)
      if (certificate.ca) trusted.push(certificate)
    }
  return issuers
}

export function toPem(der: Buffer): string {
  return `-----BEGIN CERTIFICATE-----\n${der.toString('base64').replace(/.{1,64}/g, '$&\n')}-----END CERTIFICATE-----\n`
}

/** Case and spaces don't count: RFC 5280, section 7.1. Node.js has undefined for an empty name. */
function isSameName(a = '', b = ''): boolean {
  const plain = (name: string): string => name.replace(/\\? /g, '').toLowerCase()
  return plain(a) === plain(b)
}
