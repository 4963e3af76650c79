import { createPrivateKey, X509Certificate } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { createSecureContext, type SecureContext } from 'node:tls'
import { checkChainLimits } from './certificate-limits.js'
import { Reloaded } from './reloaded.js'

/** As cert-manager and Kubernetes name them. `ca.crt` may have several certificates, such as an old and a new one. */
export const CREDENTIAL_FILES = { ca: 'ca.crt', cert: 'tls.crt', key: 'tls.key' } as const

/** With TLS 1.3, all clients of the last ten years can connect; 1.2 is for older ones. */
export const MIN_VERSION = 'TLSv1.2'
const PEM_BEGIN = '-----BEGIN CERTIFICATE-----'
const PEM_CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g

/** One side of a TLS connection: its certificate and key, and the authorities whose certificates it accepts. All in PEM. */
export interface Credentials {
  readonly ca: string
  readonly cert: string
  readonly key: string
  readonly certificate: X509Certificate
  /** Those in `ca`. */
  readonly authorities: readonly X509Certificate[]
  /** Made of the three. */
  readonly context: SecureContext
}

/** Returns why the certificate is not the one that belongs here, or undefined. */
type CertificateCheck = (certificate: X509Certificate) => string | undefined

export interface CredentialOptions {
  readonly check?: CertificateCheck
  /** Called once for each reason why newer files are not used, if it lasts for a second. */
  readonly onInvalid?: (error: Error) => void
}

/** The files of a directory can't be used for TLS. The message says which, why, and what to do. */
export class CredentialsError extends Error {
  override readonly name = 'CredentialsError'
}

/**
 * The credentials in a directory. They can be replaced at any time: each new connection uses the newest files, so a
 * rotation needs no restart.
 */
export class CredentialFiles {
  readonly directory: string
  readonly #files: Reloaded<Credentials>

  /** Throws a `CredentialsError`. */
  constructor(directory: string, { check, onInvalid = () => undefined }: CredentialOptions = {}) {
    this.directory = resolve(directory)
    this.#files = new Reloaded((before) => read(this.directory, check, before), onInvalid)
  }

  /** The same object until the files change. */
  current(): Credentials {
    return this.#files.current()
  }
}

/** What a client needs to connect. */
export interface ClientCredentials {
  /** The same object until the files change. */
  current(): Pick<Credentials, 'context'>
}

/** If the directory has no certificate, the client shows none: it has a token. Throws a `CredentialsError`. */
export function clientCredentials(directory: string): ClientCredentials {
  if (existsSync(join(directory, CREDENTIAL_FILES.cert))) return new CredentialFiles(directory)
  const path = resolve(directory, CREDENTIAL_FILES.ca)
  return new Reloaded(
    (before: { ca: string; context: SecureContext } | undefined) => {
      const ca = readText(path)
      if (ca === before?.ca) return before
      return attempt(directory, () => ({
        ca,
        context: createSecureContext({ ca: authoritiesIn(ca).map(String), minVersion: MIN_VERSION }),
      }))
    },
    () => undefined,
  )
}

/** Returns `before` if the files are the same. */
function read(
  directory: string,
  check: CertificateCheck = () => undefined,
  before?: Credentials,
): Credentials {
  const [ca, cert, key] = [CREDENTIAL_FILES.ca, CREDENTIAL_FILES.cert, CREDENTIAL_FILES.key].map((name) =>
    readText(join(directory, name)),
  ) as [string, string, string]
  if (before?.ca === ca && before.cert === cert && before.key === key) return before
  const authorities = attempt(directory, () => authoritiesIn(ca))
  const certificate = attempt(directory, () => {
    const parsed = new X509Certificate(cert)
    if (!parsed.checkPrivateKey(createPrivateKey(key))) throw new Error('tls.key does not belong to tls.crt')
    if (Date.parse(parsed.validFrom) > Date.now())
      throw new Error(`tls.crt is valid from ${parsed.validFrom} on`)
    if (Date.parse(parsed.validTo) < Date.now()) throw new Error(`tls.crt expired on ${parsed.validTo}`)
    // Nodes would close the connection, and only their logs would say why.
    checkChainLimits((cert.match(PEM_CERTIFICATE) ?? []).map((pem) => new X509Certificate(pem).raw))
    const problem = check(parsed)
    if (problem !== undefined) throw new Error(problem)
    return parsed
  })
  const context = attempt(directory, () => createSecureContext({ ca, cert, key, minVersion: MIN_VERSION }))
  return { ca, cert, key, certificate, authorities, context }
}

/** Node.js ignores what is not a certificate. Without any, nobody would be trusted. */
function authoritiesIn(ca: string): X509Certificate[] {
  // OpenSSL would accept what these sign, but `checkSignatures` would not.
  if (ca.includes('-----BEGIN TRUSTED CERTIFICATE-----'))
    throw new Error('ca.crt has a TRUSTED CERTIFICATE; convert it with "openssl x509"')
  const authorities = ca.match(PEM_CERTIFICATE) ?? []
  if (authorities.length === 0) throw new Error('ca.crt has no certificate')
  if (authorities.length < ca.split(PEM_BEGIN).length - 1)
    throw new Error('a certificate in ca.crt is incomplete')
  return authorities.map((pem) => new X509Certificate(pem))
}

function readText(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch (error) {
    throw new CredentialsError(
      `can't read ${path} (${(error as Error).message}): "lockkeeper certs" makes such files`,
      { cause: error },
    )
  }
}

function attempt<T>(directory: string, action: () => T): T {
  try {
    return action()
  } catch (cause) {
    const reason = (cause as Error).message
    throw new CredentialsError(
      `the certificates in ${directory} can't be used (${reason}): replace ca.crt, tls.crt and tls.key together`,
      { cause },
    )
  }
}
