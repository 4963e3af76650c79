import { X509Certificate } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { createSecureContext, type SecureContext } from 'node:tls'
import { InputError } from '../input/input-error.js'
import { expandPath } from '../input/paths.js'
import { foundInstead, privateKeyIn, toPem } from '../input/pem.js'
import { type CertificateChain, chainOf, chainProblem, usageProblem } from './certificate-chain.js'
import { Reloaded } from './reloaded.js'

/** The file names that cert-manager and Kubernetes use. `ca.crt` may contain several certificates. */
export const CREDENTIAL_FILES = { ca: 'ca.crt', cert: 'tls.crt', key: 'tls.key' } as const

/** TLS 1.2 is allowed for older clients. */
export const MIN_VERSION = 'TLSv1.2'
/** The time allowed for another process to replace both `tls.key` and `tls.crt`. */
const REPLACEMENT_MS = 200
const PEM_BEGIN = '-----BEGIN CERTIFICATE-----'
const PEM_CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g

/** One side's TLS certificate, key and trusted authorities. The strings are PEM. */
export interface Credentials {
  readonly ca: string
  readonly cert: string
  readonly key: string
  readonly certificate: X509Certificate
  readonly chain: CertificateChain
  readonly authorities: readonly X509Certificate[]
  readonly context: SecureContext
  /** The raw files, kept to detect changes. */
  readonly texts: string
}

/** Returns why the certificate is unsuitable, or undefined. */
type CertificateCheck = (certificate: X509Certificate, chain: CertificateChain) => string | undefined

export interface CredentialOptions {
  readonly check?: CertificateCheck
  /** Called once per distinct problem if changed files stay invalid for a second. */
  readonly onInvalid?: (error: Error) => void
}

/** The TLS files in a directory are unusable. The message says why, and what to do. */
export class CredentialsError extends Error {
  override readonly name = 'CredentialsError'
}

/**
 * The TLS credentials in a directory. They are reloaded when the files change, so rotation needs no restart.
 */
export class CredentialFiles {
  readonly directory: string
  readonly #files: Reloaded<Credentials>

  /** Throws a `CredentialsError`. */
  constructor(directory: string, { check, onInvalid = () => undefined }: CredentialOptions = {}) {
    this.directory = resolve(directory)
    this.#files = new Reloaded(
      (before) =>
        before === undefined ? readFirst(this.directory, check) : read(this.directory, check, before),
      onInvalid,
    )
  }

  /** Returns the same object until the files change. */
  current(ageMsMax?: number): Credentials {
    return this.#files.current(ageMsMax)
  }
}

export interface ClientCredentials {
  /** Returns the same object until the files change. */
  current(ageMsMax?: number): Pick<Credentials, 'context'> & Partial<Pick<Credentials, 'chain'>>
}

/**
 * Loads a client's TLS files. The certificate is optional, because a client may use a token instead. Throws a
 * `CredentialsError`.
 */
export function clientCredentials(written: string): ClientCredentials {
  const directory = attempt(written, () => expandPath(written))
  if (existsSync(join(directory, CREDENTIAL_FILES.cert)))
    return new CredentialFiles(directory, { check: (_, chain) => usageProblem(chain, 'client') })
  const path = resolve(directory, CREDENTIAL_FILES.ca)
  return new Reloaded(
    (before: { ca: string; context: SecureContext } | undefined) => {
      const ca = readText(path)
      if (ca === before?.ca) return before
      return attempt(directory, () => ({
        ca,
        context: createSecureContext({
          ca: pemOf(certificatesIn(ca, CREDENTIAL_FILES.ca)),
          minVersion: MIN_VERSION,
        }),
      }))
    },
    () => undefined,
  )
}

/**
 * Reads the files at startup. If the key does not match, it retries once, because the files may be in the
 * middle of a rotation.
 */
function readFirst(directory: string, check: CertificateCheck | undefined): Credentials {
  try {
    return read(directory, check)
  } catch (error) {
    if (!((error as Error).cause instanceof OtherKeyError)) throw error
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, REPLACEMENT_MS)
    return read(directory, check)
  }
}

class OtherKeyError extends Error {}

/** Returns `before` if the files are unchanged. */
function read(directory: string, check: CertificateCheck | undefined, before?: Credentials): Credentials {
  const [caText, certText, key] = [CREDENTIAL_FILES.ca, CREDENTIAL_FILES.cert, CREDENTIAL_FILES.key].map(
    (name) => readText(join(directory, name)),
  ) as [string, string, string]
  const texts = [caText, certText, key].join('\0')
  if (before?.texts === texts) return before
  return attempt(directory, () => {
    const authorities = certificatesIn(caText, CREDENTIAL_FILES.ca)
    const sent = certificatesIn(certText, CREDENTIAL_FILES.cert)
    const certificate = sent[0]!
    const privateKey = privateKeyIn(key, CREDENTIAL_FILES.key)
    if (sent.findIndex((each) => each.checkPrivateKey(privateKey)) > 0)
      throw new InputError('tls.crt has its certificates in the wrong order; put the one of tls.key first')
    if (!certificate.checkPrivateKey(privateKey))
      throw new OtherKeyError('tls.key does not belong to tls.crt')
    const chain = chainOf(sent, authorities)
    const problem = chainProblem(chain, authorities) ?? check?.(certificate, chain)
    if (problem !== undefined) throw new Error(problem)
    const [ca, cert] = [pemOf(authorities), pemOf(sent)]
    const context = createSecureContext({ ca, cert, key, minVersion: MIN_VERSION })
    return { ca, cert, key, certificate, chain, authorities, context, texts }
  })
}

/**
 * Parses the certificates in a PEM text, and throws if there are none. Give OpenSSL `pemOf` the result rather
 * than the original text, because it silently ignores blocks that have no newline between them.
 */
export function certificatesIn(text: string, file: string): X509Certificate[] {
  // Reject this format explicitly, because `PEM_CERTIFICATE` would silently skip it.
  if (text.includes('-----BEGIN TRUSTED CERTIFICATE-----'))
    throw new Error(`${file} has a TRUSTED CERTIFICATE; convert it with "openssl x509"`)
  const found = text.match(PEM_CERTIFICATE) ?? []
  if (found.length < text.split(PEM_BEGIN).length - 1)
    throw new Error(`a certificate in ${file} is incomplete`)
  if (found.length === 0) throw new Error(`${file} has no certificate${foundInstead(text)}`)
  return found.map((pem) => new X509Certificate(pem))
}

export function pemOf(certificates: readonly X509Certificate[]): string {
  return certificates.join('')
}

function readText(path: string): string {
  try {
    return toPem(readFileSync(path))
  } catch (error) {
    const isFile = (error as NodeJS.ErrnoException).code === 'ENOTDIR'
    const remedy = isFile ? 'name the directory of ca.crt, not a file' : '"lockkeeper certs" makes such files'
    throw new CredentialsError(`can't read ${path} (${(error as Error).message}): ${remedy}`, {
      cause: error,
    })
  }
}

function attempt<T>(directory: string, action: () => T): T {
  try {
    return action()
  } catch (cause) {
    const reason = (cause as Error).message
    const remedy = cause instanceof InputError ? '' : ': replace ca.crt, tls.crt and tls.key together'
    throw new CredentialsError(`the certificates in ${directory} can't be used (${reason})${remedy}`, {
      cause,
    })
  }
}
