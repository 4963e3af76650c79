import 'reflect-metadata'
import { createPrivateKey, type KeyObject, X509Certificate as NodeCertificate, webcrypto } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import {
  AuthorityKeyIdentifierExtension,
  BasicConstraintsExtension,
  ExtendedKeyUsage,
  ExtendedKeyUsageExtension,
  type Extension,
  type JsonGeneralNames,
  KeyUsageFlags,
  KeyUsagesExtension,
  Name,
  SubjectAlternativeNameExtension,
  SubjectKeyIdentifierExtension,
  X509Certificate,
  X509CertificateGenerator,
} from '@peculiar/x509'
import { COMMON_NAME_MAX } from '../../platform/tls/certificate-names.js'
import { CREDENTIAL_FILES, pemOf } from '../../platform/tls/credential-files.js'
import { CliError, EXIT } from '../exit-codes.js'
import { readCertificates, readPrivateKey, replaceFiles } from './credential-directory.js'
import { keepAsReplaced } from './replaced-certificates.js'

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' } as const
const DAY_MS = 24 * 60 * 60 * 1_000
const AUTHORITY_DAYS = 3_650
/** Some systems refuse client and server certificates that are valid for longer. */
const CERTIFICATE_DAYS = 365
/** Certificates are backdated by this much, for machines whose clocks are behind. */
const EARLY_MS = 60 * 60 * 1_000
const CERTIFICATE = 'ca.crt'
const KEY = 'ca.key'
const KEY_ID_DIGITS = 12

export type Names = JsonGeneralNames

export interface Owner {
  /** The common name (CN). Nodes identify a client by it. A node's own CN is only for display. */
  readonly name: string
  /** The roles, which are stored as organizations (O): see `ownerOf`. */
  readonly roles?: readonly string[]
  /** Alternative names: URIs, host names and IP addresses. */
  readonly names: Names
  /** True if the owner also accepts connections. */
  readonly isServer: boolean
}

/** A certificate authority whose certificate and key are in a directory of its own. */
export class Authority {
  readonly certificate: NodeCertificate
  readonly #parsed: X509Certificate
  readonly #key: webcrypto.CryptoKey
  /** This authority's certificate and, during a rotation, that of its predecessor or successor. */
  readonly #trusted: readonly NodeCertificate[]

  private constructor(
    certificate: NodeCertificate,
    key: webcrypto.CryptoKey,
    others: readonly NodeCertificate[] = [],
  ) {
    this.certificate = certificate
    this.#parsed = new X509Certificate(certificate.toString())
    this.#key = key
    this.#trusted = [certificate, ...others]
  }

  /** Rejects if the directory already contains an authority. */
  static async create(directory: string, name: string): Promise<Authority> {
    const keys = await webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify'])
    const identifier = await SubjectKeyIdentifierExtension.create(keys.publicKey)
    const made = await X509CertificateGenerator.createSelfSigned({
      // The subject must be unique. An issued certificate with the same subject would look self-signed, and a
      // certificate without key identifiers finds its issuer by subject alone.
      name: nameOf([
        ['O', 'Lockkeeper authority'],
        ['OU', identifier.keyId.slice(0, KEY_ID_DIGITS)],
        ['CN', name.slice(-COMMON_NAME_MAX)],
      ]),
      keys,
      signingAlgorithm: ALGORITHM,
      ...validFor(AUTHORITY_DAYS),
      extensions: [
        new BasicConstraintsExtension(true, 0, true),
        new KeyUsagesExtension(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign, true),
        identifier,
      ],
    })
    const certificate = new NodeCertificate(made.toString('pem'))
    await writeNew(directory, { [CERTIFICATE]: pemOf([certificate]), [KEY]: await keyPemOf(keys.privateKey) })
    return new Authority(certificate, keys.privateKey)
  }

  /**
   * Opens the authority in `directory`. The `.next` and `.previous` directories exist during a rotation: see
   * `rotation.ts`.
   */
  static async open(directory: string): Promise<Authority> {
    const key = readPrivateKey(directory, KEY)
    const [certificate, ...others] = [directory, `${directory}.next`, `${directory}.previous`]
      .filter(existsSync)
      .map((each) => readCertificates(each, CERTIFICATE)[0]!)
    return new Authority(certificate!, await signingKey(key), others)
  }

  get name(): string {
    return this.#parsed.subjectName.getField('CN')[0] ?? 'Lockkeeper'
  }

  hasIssued(certificate: NodeCertificate): boolean {
    return certificate.verify(this.certificate.publicKey)
  }

  /**
   * Writes a new certificate, its key and the trusted authorities to `directory`. Rejects if one of the files
   * exists.
   */
  async issue(directory: string, { name, roles = [], names, isServer }: Owner): Promise<void> {
    const files = await this.#certificateFor(
      nameOf([...roles.map((role) => ['O', role] as const), ['CN', name]]),
      [
        ...(names.length > 0 ? [new SubjectAlternativeNameExtension(names)] : []),
        new ExtendedKeyUsageExtension([
          ExtendedKeyUsage.clientAuth,
          ...(isServer ? [ExtendedKeyUsage.serverAuth] : []),
        ]),
      ],
    )
    await writeNew(directory, { [CREDENTIAL_FILES.ca]: pemOf(this.#trusted), ...files })
  }

  /**
   * Replaces the certificate and key in `directory` with new ones from this authority, keeping the names and
   * roles.
   */
  async reissue(directory: string): Promise<void> {
    const current = readCertificates(directory, CREDENTIAL_FILES.cert)[0]!
    const old = new X509Certificate(current.toString())
    const extensions = old.extensions.filter(
      (each) => each instanceof SubjectAlternativeNameExtension || each instanceof ExtendedKeyUsageExtension,
    )
    const files = await this.#certificateFor(old.subjectName, extensions)
    keepAsReplaced(directory, current)
    replaceFiles(directory, files)
  }

  /**
   * Returns the files for a new key and certificate. The key comes first, so that an interrupted replacement
   * can be recognized by its old certificate.
   */
  async #certificateFor(subject: Name, extensions: readonly Extension[]): Promise<Record<string, string>> {
    const issuer = this.#parsed
    if (issuer.notAfter.getTime() < Date.now())
      throw new CliError(
        EXIT.noInput,
        `the authority "${this.name}" expired on ${this.certificate.validTo}: replace it with "lockkeeper certs rotate"`,
      )
    const keys = await webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify'])
    const { keyId } =
      issuer.getExtension(SubjectKeyIdentifierExtension) ??
      (await SubjectKeyIdentifierExtension.create(issuer.publicKey))
    const certificate = await X509CertificateGenerator.create({
      subject,
      issuer: issuer.subjectName,
      publicKey: keys.publicKey,
      signingKey: this.#key,
      signingAlgorithm: ALGORITHM,
      ...validFor(CERTIFICATE_DAYS),
      extensions: [
        new BasicConstraintsExtension(false),
        new KeyUsagesExtension(KeyUsageFlags.digitalSignature, true),
        await SubjectKeyIdentifierExtension.create(keys.publicKey),
        new AuthorityKeyIdentifierExtension(keyId),
        ...extensions,
      ],
    })
    return {
      [CREDENTIAL_FILES.key]: await keyPemOf(keys.privateKey),
      [CREDENTIAL_FILES.cert]: `${certificate.toString('pem')}\n`,
    }
  }
}

/**
 * Passes the values as `utf8String`, because the library interprets quotes, backslashes and a leading `#` in
 * plain strings.
 */
function nameOf(attributes: readonly (readonly [type: string, value: string])[]): Name {
  return new Name(attributes.map(([type, utf8String]) => ({ [type]: [{ utf8String }] })))
}

function validFor(days: number) {
  const nowMs = Date.now()
  return { notBefore: new Date(nowMs - EARLY_MS), notAfter: new Date(nowMs + days * DAY_MS) }
}

async function writeNew(directory: string, files: Readonly<Record<string, string>>): Promise<void> {
  await mkdir(directory, { recursive: true, mode: 0o700 })
  for (const [name, text] of Object.entries(files))
    await writeFile(join(directory, name), text, { mode: 0o600, flag: 'wx' })
}

async function keyPemOf(key: webcrypto.CryptoKey): Promise<string> {
  const der = Buffer.from(await webcrypto.subtle.exportKey('pkcs8', key))
  return createPrivateKey({ key: der, format: 'der', type: 'pkcs8' })
    .export({ format: 'pem', type: 'pkcs8' })
    .toString()
}

function signingKey(key: KeyObject): Promise<webcrypto.CryptoKey> {
  const der = key.export({ format: 'der', type: 'pkcs8' })
  return webcrypto.subtle.importKey('pkcs8', der, ALGORITHM, true, ['sign'])
}
