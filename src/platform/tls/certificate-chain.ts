/**
 * Checks a process's own certificate chain at load time, because a failed handshake would not explain the
 * problem.
 */
import type { X509Certificate } from 'node:crypto'

const USAGES = { server: '1.3.6.1.5.5.7.3.1', client: '1.3.6.1.5.5.7.3.2' } as const

export interface CertificateChain {
  /** The leaf certificate, followed by its known issuers. */
  readonly certificates: readonly X509Certificate[]
  /** True if the chain ends at a root in `ca.crt`. */
  readonly isComplete: boolean
  /** The earliest expiry in the chain, as wall-clock time. */
  readonly expiresMs: number
}

/**
 * Builds the chain for `sent`, the certificates in `tls.crt`. If several chains exist, as with a cross-signed
 * authority, it prefers a complete one, then a valid one, then the last to expire.
 */
export function chainOf(
  sent: readonly X509Certificate[],
  authorities: readonly X509Certificate[],
): CertificateChain {
  const candidates = [...authorities, ...sent.slice(1)]
  const chainsFrom = (path: readonly X509Certificate[]): CertificateChain[] => {
    const last = path.at(-1)!
    const isRoot = last.subject === last.issuer && last.verify(last.publicKey)
    const issuers = isRoot ? [] : candidates.filter((each) => !path.includes(each) && isIssuer(each, last))
    if (issuers.length > 0) return issuers.flatMap((issuer) => chainsFrom([...path, issuer]))
    const isComplete = isRoot && authorities.some(({ raw }) => raw.equals(last.raw))
    const expiresMs = Math.min(...path.map(({ validTo }) => Date.parse(validTo)))
    return [{ certificates: path, isComplete, expiresMs }]
  }
  const rank = ({ isComplete, certificates }: CertificateChain): number =>
    2 * Number(isComplete) + Number(certificates.every((each) => dateProblem(each) === undefined))
  return chainsFrom([sent[0]!]).sort((a, b) => rank(b) - rank(a) || b.expiresMs - a.expiresMs)[0]!
}

function isIssuer(issuer: X509Certificate, certificate: X509Certificate): boolean {
  return certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey)
}

/**
 * Returns why the other side would refuse the chain, with a remedy. In an incomplete chain only the leaf is
 * checked, because the other side may know other authorities.
 */
export function chainProblem(
  { certificates, isComplete }: CertificateChain,
  authorities: readonly X509Certificate[],
): string | undefined {
  const [own, ...issuers] = certificates
  const ownProblem = dateProblem(own!)
  if (ownProblem !== undefined)
    return `tls.crt ${ownProblem}; check the clock, or renew it, as "lockkeeper certs renew" does`
  if (!isComplete) return undefined
  for (const [k, issuer] of issuers.entries()) {
    const name = `the authority "${oneLine(issuer.subject)}"`
    const problem = dateProblem(issuer)
    if (problem !== undefined)
      return `${name} ${problem}; check the clock, or replace it, as "lockkeeper certs rotate" does`
    if (!issuer.ca && k < issuers.length - 1) return `${name} may not issue certificates; it needs CA:TRUE`
    if (isShadowed(certificates[k]!, authorities))
      return `ca.crt has two of ${name}, and no key identifier tells them apart; remove the newer one, and use "lockkeeper certs rotate"`
  }
  return undefined
}

/**
 * True if OpenSSL would pick the wrong issuer. It takes the first valid authority whose name and key
 * identifier match, even if the signature does not.
 */
function isShadowed(certificate: X509Certificate, authorities: readonly X509Certificate[]): boolean {
  const first = authorities.find((each) => certificate.checkIssued(each) && dateProblem(each) === undefined)
  return first !== undefined && !certificate.verify(first.publicKey)
}

/** Returns why a peer with the same `ca.crt` would not trust the chain. */
export function trustProblem({ certificates, isComplete }: CertificateChain): string | undefined {
  if (isComplete) return undefined
  const issuer = oneLine(certificates.at(-1)!.issuer)
  return `tls.crt does not lead to a root in ca.crt: its authority "${issuer}" is not there, or has another key; add the root to ca.crt, and intermediate authorities to tls.crt`
}

/**
 * Returns a problem if the extended key usages forbid `usage`. A certificate without any allows everything.
 */
export function usageProblem(
  { certificates }: CertificateChain,
  usage: keyof typeof USAGES,
): string | undefined {
  // The legacy object is used because Deno's `keyUsage` lists the plain key usages, not the extended ones.
  const limited = certificates.find(
    (each) => each.toLegacyObject().ext_key_usage?.includes(USAGES[usage]) === false,
  )
  if (limited === undefined) return undefined
  return `"${oneLine(limited.subject)}" is not valid for a ${usage}; issue it with the extended key usage ${usage}Auth`
}

function dateProblem({ validFrom, validTo }: X509Certificate): string | undefined {
  if (Date.parse(validFrom) > Date.now()) return `is valid from ${validFrom} on`
  return Date.parse(validTo) < Date.now() ? `expired on ${validTo}` : undefined
}

/** Formats a subject or issuer as one line. Node.js reports an empty name as undefined. */
export function oneLine(name = ''): string {
  return name.replaceAll('\n', ', ')
}
