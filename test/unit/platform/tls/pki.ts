import 'reflect-metadata'
import { KeyObject, webcrypto } from 'node:crypto'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import * as x509 from '@peculiar/x509'

export const DAY_MS = 86_400_000
const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' }

export interface TestCertificate {
  readonly subject: string
  readonly keys: webcrypto.CryptoKeyPair
  readonly pem: string
  readonly key: string
  readonly expiresMs: number
}

interface TestCertificateOptions {
  /** Undefined: a root. */
  readonly issuer?: TestCertificate
  readonly isAuthority?: boolean
  /** Negative: it has expired. */
  readonly days?: number
  readonly keys?: webcrypto.CryptoKeyPair
  readonly usages?: readonly ('serverAuth' | 'clientAuth')[]
  readonly names?: x509.JsonGeneralNames
}

/** Without key identifiers and without a final newline, as version 0.1.0 made them. */
export async function certificate(
  subject: string,
  options: TestCertificateOptions = {},
): Promise<TestCertificate> {
  const { issuer, isAuthority = issuer === undefined, days = 365, usages, names } = options
  const keys = options.keys ?? (await webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']))
  const made = await x509.X509CertificateGenerator.create({
    subject,
    issuer: issuer?.subject ?? subject,
    publicKey: keys.publicKey,
    signingKey: (issuer?.keys ?? keys).privateKey,
    signingAlgorithm: ALGORITHM,
    notBefore: new Date(Date.now() - 100 * DAY_MS),
    notAfter: new Date(Date.now() + days * DAY_MS),
    extensions: [
      new x509.BasicConstraintsExtension(isAuthority, undefined, true),
      ...(usages
        ? [new x509.ExtendedKeyUsageExtension(usages.map((each) => x509.ExtendedKeyUsage[each]))]
        : []),
      ...(names ? [new x509.SubjectAlternativeNameExtension(names)] : []),
    ],
  })
  const key = KeyObject.from(keys.privateKey).export({ format: 'pem', type: 'pkcs8' }).toString()
  return { subject, keys, pem: made.toString('pem'), key, expiresMs: made.notAfter.getTime() }
}

/** `sent`: the own certificate first. They are joined as `cat` would. */
export async function writeCredentials(
  directory: string,
  authorities: readonly TestCertificate[],
  sent: readonly TestCertificate[],
): Promise<string> {
  await mkdir(directory, { recursive: true })
  await writeFile(join(directory, 'ca.crt'), authorities.map(({ pem }) => pem).join(''))
  if (sent.length === 0) return directory
  await writeFile(join(directory, 'tls.crt'), sent.map(({ pem }) => pem).join(''))
  await writeFile(join(directory, 'tls.key'), sent[0]!.key)
  return directory
}

/** Of node 1 of the cluster `test`. `above`: the issuer first, then its issuers up to the root. */
export async function writeNodeCredentials(
  directory: string,
  above: readonly TestCertificate[],
  others: readonly TestCertificate[] = [],
) {
  const names = [
    { type: 'url', value: 'lockkeeper://test/node/1' },
    { type: 'dns', value: 'localhost' },
    { type: 'ip', value: '127.0.0.1' },
  ] as const
  const own = await certificate('O=node, CN=node 1', { issuer: above[0]!, names: [...names] })
  for (const whom of ['peer', 'client'])
    await writeCredentials(join(directory, whom), [above.at(-1)!, ...others], [own, ...above.slice(0, -1)])
  return directory
}
