import { randomUUID } from 'node:crypto'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type CryptoKey, exportJWK, exportSPKI, generateKeyPair, type JWTPayload, SignJWT } from 'jose'
import type { JwtConfig } from '../../../../src/platform/config/config-schema.js'

interface Key {
  readonly alg: string
  readonly kid: string
  readonly privateKey: CryptoKey
  readonly publicKey: CryptoKey
}

/** Issues tokens, and writes its public keys to a temporary file. */
export class TestIssuer {
  readonly directory: string
  readonly config: JwtConfig
  #keys: readonly Key[] = []

  private constructor(directory: string) {
    this.directory = directory
    this.config = {
      issuer: 'https://issuer.test',
      audience: 'lockkeeper',
      keys: join(directory, 'keys'),
      nameClaim: 'sub',
      rolesClaim: 'roles',
    }
  }

  static async create(...algorithms: string[]): Promise<TestIssuer> {
    const issuer = new TestIssuer(await mkdtemp(join(tmpdir(), 'issuer-')))
    await issuer.replaceKeys(...algorithms)
    return issuer
  }

  /** In a JWKS. */
  async replaceKeys(...algorithms: string[]): Promise<void> {
    this.#keys = await Promise.all(
      algorithms.map(async (alg) => ({
        alg,
        kid: randomUUID(),
        ...(await generateKeyPair(alg, { extractable: true })),
      })),
    )
    const keys = await Promise.all(
      this.#keys.map(async ({ alg, kid, publicKey }) => ({ ...(await exportJWK(publicKey)), alg, kid })),
    )
    await writeFile(this.config.keys, JSON.stringify({ keys }))
  }

  /** The public keys, one after the other. */
  async pem(): Promise<string> {
    return (await Promise.all(this.#keys.map(({ publicKey }) => exportSPKI(publicKey)))).join('\n')
  }

  /** For an hour, unless `claims` say otherwise. `key`: the number of the key that signs it, from 0. */
  async token(claims: JWTPayload = {}, key = 0): Promise<string> {
    const { alg, kid, privateKey } = this.#keys[key]!
    return await new SignJWT(this.claims(claims)).setProtectedHeader({ alg, kid }).sign(privateKey)
  }

  claims(claims: JWTPayload = {}): JWTPayload {
    const { issuer: iss, audience: aud } = this.config
    return { iss, aud, sub: 'orders', exp: secondsFromNow(3_600), ...claims }
  }

  remove(): Promise<void> {
    return rm(this.directory, { recursive: true })
  }
}

export function secondsFromNow(seconds: number): number {
  return Math.floor(Date.now() / 1_000) + seconds
}
