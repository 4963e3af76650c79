import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { after, before, describe, it } from 'node:test'
import { type JWTPayload, SignJWT, UnsecuredJWT } from 'jose'
import { credentialReader } from '../../../src/gateway/credentials.js'
import { JwtVerifier } from '../../../src/platform/jwt/verifier.js'
import { createLogger } from '../../../src/platform/log/logger.js'
import { CredentialsError } from '../../../src/platform/tls/credential-files.js'
import type { RefusalError } from '../../../src/protocol/refusal.js'
import { identityOf } from '../../../src/service/access/authentication.js'
import { secondsFromNow, TestIssuer } from '../platform/jwt/issuer.js'
import { until } from './one-node.js'

const CERTIFICATE = { name: 'deploy', roles: ['operator'] }
const STATIC = 'lk_5e1f'

describe('authentication', () => {
  const logger = createLogger('silent', {})
  let issuer: TestIssuer
  let authentication: ReturnType<typeof withKeys>

  before(async () => {
    issuer = await TestIssuer.create('RS256', 'ES256', 'EdDSA')
    authentication = withKeys(issuer)
  })
  after(() => issuer.remove())

  /** Both halves: the gateway reads the credential, and the core decides. */
  const withKeys = ({ config }: TestIssuer, isNameRequired = false) => {
    const read = credentialReader(new JwtVerifier(config, logger), logger)
    const rules = { userOfToken: (hash) => (hash === hashOf(STATIC) ? 'ci' : undefined) }
    const access = { policy: { tokens: [STATIC] }, rules }
    const servedClients = { isUpToDate: true, context: { replica: { machine: { access } } } }
    return {
      async credentialOf({ owner, authorization = '' }) {
        const credential = await read(owner, authorization)
        const principal = identityOf(credential, servedClients, { isNameRequired, acceptsJwt: true })
        return { principal, expiresMs: credential[3] }
      },
    }
  }

  const shown = (
    token?: string,
    { owner = undefined as typeof CERTIFICATE | undefined, by = authentication } = {},
  ) => by.credentialOf({ owner, authorization: token && `Bearer ${token}` })

  /** The message never has the token: it gets into logs. */
  async function assertRefused(token: string, message: RegExp, by = authentication): Promise<void> {
    await assert.rejects(shown(token, { by }), (error: RefusalError) => {
      assert.equal(error.code, 'UNAUTHENTICATED')
      assert.match(error.message, message)
      assert.ok(!error.message.includes(token))
      return true
    })
  }

  for (const [key, algorithm] of ['RS256', 'ES256', 'EdDSA'].entries())
    it(`takes the name and the roles from a token that is signed with ${algorithm}`, async () => {
      const exp = secondsFromNow(60)
      // As in the tokens of Kubernetes, the audience is a list.
      const token = await issuer.token({ exp, aud: ['other', 'lockkeeper'], roles: ['a', 'b'] }, key)
      const { principal, expiresMs } = await shown(token, { owner: CERTIFICATE })
      assert.deepEqual(principal, { name: 'orders', roles: ['a', 'b'], tokenHash: '' })
      assert.ok(expiresMs >= exp * 1_000)
      assert.deepEqual(await shown(token), { principal, expiresMs }, 'the second time it is remembered')
    })

  const refusedClaims: [string, JWTPayload, RegExp][] = [
    ['of another issuer', { iss: 'https://evil.test' }, /issuer of the token is not "https:\/\/issuer.test"/],
    ['for another audience', { aud: 'other' }, /not for the audience "lockkeeper"/],
    ['that has expired', { exp: 1_600_000_000 }, /expired at 2020-09-13T12:26:40.000Z/],
    ['that never expires', { exp: undefined as never }, /claim "exp" of the token is missing/],
    ['that is not valid yet', { nbf: secondsFromNow(600) }, /not valid yet/],
    ['without a name', { sub: '' }, /no name in the claim "sub"/],
  ]
  for (const [what, claims, message] of refusedClaims)
    it(`refuses a token ${what}`, async () => assertRefused(await issuer.token(claims), message))

  it('refuses a token with a wrong signature, with none, or with one that anybody can make', async () => {
    const other = await TestIssuer.create('RS256')
    await assertRefused(await other.token(), /not signed with a key/)
    await other.remove()
    const [head, , signature] = (await issuer.token()).split('.')
    const [, claims] = (await issuer.token({ sub: 'admin' })).split('.')
    await assertRefused(`${head}.${claims}.${signature}`, /not signed with a key/)
    await assertRefused(new UnsecuredJWT(issuer.claims()).encode(), /algorithm .* not accepted/)
    const secret = Buffer.from(await issuer.pem())
    const forged = await new SignJWT(issuer.claims()).setProtectedHeader({ alg: 'HS256' }).sign(secret)
    await assertRefused(forged, /algorithm .* not accepted/)
    await assertRefused('a.b.c', /not a valid JWT/)
  })

  it('does not parse the header of a token if it has many values', async () => {
    const fields = Object.fromEntries(Array.from({ length: 33 }, (_, k) => [`k${k}`, 0]))
    const nested = JSON.parse(`${'['.repeat(40)}${']'.repeat(40)}`)
    for (const header of [fields, { list: Object.keys(fields) }, { nested }])
      await assertRefused(
        `${Buffer.from(JSON.stringify(header)).toString('base64url')}.b.c`,
        /more than 32 values/,
      )
  })

  it('finds the name and the roles in nested claims, and in claims with dots in their names', async () => {
    const roles = ['pay', 'audit']
    const cases: [string, JWTPayload][] = [
      ['realm_access.roles', { realm_access: { roles } }],
      ['resource_access.locks.example.roles', { resource_access: { locks: {}, 'locks.example': { roles } } }],
      ['https://example.com/roles', { 'https://example.com/roles': roles }],
      ['a.b', { 'a.b': roles, a: { b: ['admin'] } }],
      ['scope', { scope: 'pay  audit' }],
    ]
    for (const [rolesClaim, claims] of cases) {
      const by = withKeys({ config: { ...issuer.config, rolesClaim, nameClaim: 'kubernetes.io.namespace' } })
      const token = await issuer.token({ ...claims, 'kubernetes.io': { namespace: 'shop' } })
      assert.deepEqual((await shown(token, { by })).principal, { name: 'shop', roles, tokenHash: '' })
    }
  })

  it('refuses a token whose configured claim has no names of roles, and logs once that it is missing', async () => {
    const config = { ...issuer.config, rolesClaim: 'realm_access' }
    const token = await issuer.token({ realm_access: { roles: ['pay'] } })
    await assertRefused(token, /"realm_access" of the token has objects.*rolesClaim/, withKeys({ config }))
    const logged = []
    const verifier = new JwtVerifier(config, { warn: ({ rolesClaim }) => logged.push(rolesClaim) })
    for (const jti of ['1', '2'])
      assert.deepEqual((await verifier.verify(await issuer.token({ jti }), jti)).roles, [])
    assert.deepEqual(logged, ['realm_access'])
  })

  it('refuses a token or a certificate whose name or roles a session could not have', async () => {
    const roles = Array.from({ length: 17 }, (_, k) => `role ${k}`)
    await assertRefused(await issuer.token({ roles }), /the token can't be used: roles .*16/)
    await assertRefused(await issuer.token({ roles: ['a'.repeat(257)] }), /roles\[0\] .*256/)
    await assertRefused(await issuer.token({ sub: 'a'.repeat(257) }), /name .*256/)
    await assert.rejects(
      shown(undefined, { owner: { name: 'deploy', roles } }),
      /the certificate can't be used: roles .*16/,
    )
  })

  it('counts a repeated role once', async () => {
    const roles = Array.from({ length: 16 }, (_, k) => `role ${k}`)
    const { principal } = await shown(await issuer.token({ roles: [...roles, ...roles] }))
    assert.deepEqual(principal.roles, roles)
  })

  it('refuses a valid token with a space in its signature', async () => {
    const token = await issuer.token()
    await assertRefused(`${token.slice(0, -4)} ${token.slice(-4)}`, /not a valid JWT/)
  })

  it('remembers as many of the newest tokens as fit into its memory for them', async () => {
    const verifier = new JwtVerifier(issuer.config, logger)
    const ofAlmostOneMiB = await issuer.token({ sub: 'a'.repeat(500_000) })
    const hashes = Array.from({ length: 20 }, (_, k) => `${k}`)
    // Two calls may bring the same token at once.
    for (const hash of hashes) await Promise.all([1, 2].map(() => verifier.verify(ofAlmostOneMiB, hash)))
    assert.deepEqual(
      hashes.filter((hash) => verifier.remembered(hash)),
      hashes.slice(-8),
    )
  })

  it('knows static tokens by their hash', async () => {
    const { principal } = await shown(STATIC, { owner: CERTIFICATE })
    assert.deepEqual(principal, { name: 'ci', roles: [], tokenHash: hashOf(STATIC) })
    await assertRefused('lk_other', /unknown/)
  })

  it('takes the identity from the certificate if there is no token, and can require one of the two', async () => {
    const strict = withKeys(issuer, true)
    const { principal } = await shown(undefined, { owner: CERTIFICATE, by: strict })
    assert.deepEqual(principal, { ...CERTIFICATE, tokenHash: '' })
    assert.equal((await shown()).principal.name, '')
    await assert.rejects(shown(undefined, { by: strict }), /has no name/)
    await assert.rejects(shown(undefined, { owner: { name: '', roles: [] }, by: strict }), /has no name/)
    const invalid = { owner: CERTIFICATE, authorization: 'invalid' }
    await assert.rejects(authentication.credentialOf(invalid), { code: 'UNAUTHENTICATED' })
  })

  it('reads keys in PEM, too, and tries each of them', async () => {
    const own = await TestIssuer.create('RS256', 'ES256', 'RS256')
    await writeFile(own.config.keys, await own.pem())
    const by = withKeys(own)
    for (const key of [0, 1, 2])
      assert.equal((await shown(await own.token({}, key), { by })).principal.name, 'orders')
    await assertRefused(await issuer.token(), /not signed with a key/, by)
    await own.remove()
  })

  it('uses new keys as soon as they are in the file, and forgets the tokens of the old ones', async () => {
    const own = await TestIssuer.create('RS256')
    const by = withKeys(own)
    const old = await own.token()
    await shown(old, { by })
    await own.replaceKeys('RS256')
    const isAccepted = (token: string) =>
      shown(token, { by }).then(
        () => true,
        () => false,
      )
    const next = await own.token()
    await until(() => isAccepted(next))
    await assertRefused(old, /not signed with a key/, by)
    await own.remove()
  })

  it('does not start with a file that has no public keys, or secret ones', async () => {
    const own = await TestIssuer.create('ES256')
    for (const text of ['', '{}', '{"keys":[]}', '{"keys":[{"kty":"oct","k":"AAAA"}]}']) {
      await writeFile(own.config.keys, text)
      assert.throws(() => withKeys(own), CredentialsError)
    }
    await own.remove()
  })
})

function hashOf(token: string): string {
  return createHash('sha256').update(token).digest('hex')
}
