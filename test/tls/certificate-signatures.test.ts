import 'reflect-metadata'
import assert from 'node:assert/strict'
import { webcrypto, X509Certificate } from 'node:crypto'
import { describe, it } from 'node:test'
import {
  AuthorityKeyIdentifierExtension,
  BasicConstraintsExtension,
  SubjectKeyIdentifierExtension,
  X509CertificateGenerator,
} from '@peculiar/x509'
import { checkSignatures } from '../../src/platform/tls/certificate-signatures.js'

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' } as const
const HOUR_MS = 3_600_000

interface KeyOwner {
  readonly name: string
  readonly keys: webcrypto.CryptoKeyPair
  /** In hexadecimal. */
  readonly keyId?: string
}

async function owner(name: string): Promise<KeyOwner> {
  return {
    name: `CN=${name}`,
    keys: await webcrypto.subtle.generateKey(ALGORITHM, false, ['sign', 'verify']),
  }
}

async function signed(
  subject: KeyOwner,
  issuer: KeyOwner,
  isAuthority = false,
  notAfter = new Date(Date.now() + HOUR_MS),
): Promise<Buffer> {
  const { rawData } = await X509CertificateGenerator.create({
    subject: subject.name,
    issuer: issuer.name,
    publicKey: subject.keys.publicKey,
    signingKey: issuer.keys.privateKey,
    signingAlgorithm: ALGORITHM,
    notBefore: new Date(Date.now() - 2 * HOUR_MS),
    notAfter,
    extensions: [
      new BasicConstraintsExtension(isAuthority),
      ...(subject.keyId === undefined ? [] : [new SubjectKeyIdentifierExtension(subject.keyId)]),
      ...(issuer.keyId === undefined ? [] : [new AuthorityKeyIdentifierExtension(issuer.keyId)]),
    ],
  })
  return Buffer.from(rawData)
}

const [root, upper, lower, client, stranger, sameName] = (await Promise.all(
  ['root', 'upper', 'lower', 'client', 'stranger', 'root'].map(owner),
)) as [KeyOwner, KeyOwner, KeyOwner, KeyOwner, KeyOwner, KeyOwner]
const authorities = [new X509Certificate(await signed(root, root, true))]

async function check(...chain: Promise<Buffer>[]): Promise<void> {
  checkSignatures(await Promise.all(chain), authorities)
}

const assertRefused = (...chain: Promise<Buffer>[]) => assert.rejects(check(...chain), /leads? to ca.crt/)

describe('the chain of a client', () => {
  it('may be empty, or have intermediate authorities in any order, and the root', async () => {
    await check()
    await check(signed(client, root))
    await check(
      signed(client, lower),
      signed(upper, root, true),
      signed(lower, upper, true),
      signed(root, root, true),
    )
  })

  it('may have a new key of the root, and further certificates that OpenSSL ignores', async () => {
    await check(signed(client, sameName), signed(sameName, root, true))
    await check(signed(client, root), signed(root, stranger, true), signed(stranger, stranger, true))
    await check(
      signed(client, upper),
      signed(upper, root, true),
      signed(upper, stranger, true),
      signed(stranger, stranger, true),
    )
  })

  it('may write the name of an issuer with other spaces and capitals', async () => {
    await check(signed(client, { ...root, name: 'CN=\\ Root' }))
  })

  it('is refused if its signatures lead to no authority, whatever the names say', async () => {
    await assertRefused(signed(client, stranger), signed(stranger, stranger, true))
    await assertRefused(signed(client, sameName), signed(sameName, sameName, true))
    await assertRefused(signed(sameName, sameName))
  })

  it('is refused if OpenSSL might take a forged certificate for an issuer', async () => {
    await assertRefused(signed(client, upper), signed(upper, stranger, true), signed(upper, root, true))
    await assertRefused(
      signed(client, sameName),
      signed(sameName, stranger, true),
      signed(sameName, root, true),
    )
    const expired = signed(upper, root, true, new Date(Date.now() - HOUR_MS))
    await assertRefused(signed(client, upper), expired, signed(upper, stranger, true))
    await assertRefused(signed(stranger, client), signed(client, root))
  })

  it('is refused if the key identifier that it names is only that of a forged issuer', async () => {
    const [named, other] = [
      { ...upper, keyId: '01' },
      { ...upper, keyId: '02' },
    ]
    await check(signed(client, named), signed(named, root, true))
    await assertRefused(signed(client, named), signed(other, root, true), signed(named, stranger, true))
  })

  it('is refused if it has no certificate in DER, but one in PEM', async () => {
    const pem = Buffer.from(`\n${new X509Certificate(await signed(client, root))}`)
    assert.throws(() => checkSignatures([pem], authorities), /can't be read/)
  })
})
