// runner: own-process

import assert from 'node:assert/strict'
import { generateKeyPairSync } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { describe, it, type TestContext } from 'node:test'
import type { JwtConfig } from '../../../../src/platform/config/config-schema.js'
import { JwtVerifier } from '../../../../src/platform/jwt/verifier.js'
import { TestIssuer } from './issuer.js'

/** An issuer that publishes its keys over HTTP, and a clock that only the test moves. */
async function publishing(t: TestContext) {
  const issuer = await TestIssuer.create('ES256')
  const site = { isDown: false, authorizations: [] as (string | undefined)[], nowMs: 0, log: [] as string[] }
  const server = createServer(({ headers }, response) => {
    site.authorizations.push(headers.authorization)
    response
      .writeHead(site.isDown ? 503 : 200, { connection: 'close' })
      .end(readFileSync(issuer.config.keys!))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.after(() => Promise.all([issuer.remove(), once(server.close(), 'close')]))
  t.mock.method(performance, 'now', () => site.nowMs)
  const keysUrl = `http://127.0.0.1:${(server.address() as AddressInfo).port}/jwks`
  const log = (...line: unknown[]) => void site.log.push(JSON.stringify(line))
  const start = (more: Partial<JwtConfig> = {}) => {
    const config = { ...issuer.config, keys: undefined, keysUrl, ...more }
    const verifier = new JwtVerifier(config, { info: log, warn: log, error: log })
    return async (token: string) => (verifier.remembered(token) ?? (await verifier.verify(token, token))).name
  }
  return { issuer, site, start }
}

describe('keys for tokens from a URL', () => {
  it('are fetched once, and again when the issuer signs with a new key', async (t) => {
    const { issuer, site, start } = await publishing(t)
    const nameIn = start()
    const old = await issuer.token({ sub: 'a' })
    assert.deepEqual([await nameIn(old), await nameIn(await issuer.token({ sub: 'b' }))], ['a', 'b'])
    assert.equal(site.authorizations.length, 1)
    await issuer.replaceKeys('ES256')
    site.nowMs += 5_000
    assert.equal(await nameIn(await issuer.token({ sub: 'c' })), 'c')
    site.nowMs += 5_000
    await assert.rejects(nameIn(old), { name: 'InvalidTokenError', message: /not signed with a key/ })
  })

  it('end a remembered token five minutes after its key was withdrawn', async (t) => {
    const { issuer, site, start } = await publishing(t)
    const nameIn = start()
    const token = await issuer.token()
    await nameIn(token)
    await issuer.replaceKeys('ES256')
    site.nowMs += 300_001
    // The second call arrives while the first waits for the issuer.
    await Promise.all([1, 2].map(() => assert.rejects(nameIn(token), { name: 'InvalidTokenError' })))
  })

  it('are fetched by a timer while no token arrives, and sooner after a failure', async (t) => {
    const { issuer, site, start } = await publishing(t)
    const timers = t.mock.method(globalThis, 'setTimeout').mock
    const pass = async (ms: number) => {
      site.nowMs += ms
      await timers.calls.findLast((call) => call.arguments[1] === ms).arguments[0]()
    }
    const nameIn = start()
    await nameIn(await issuer.token())
    await issuer.replaceKeys('ES256')
    site.isDown = true
    await pass(240_000)
    site.isDown = false
    await pass(30_000)
    Object.assign(site, { isDown: true, nowMs: 400_000 })
    assert.equal(await nameIn(await issuer.token()), 'orders')
    assert.equal(site.authorizations.length, 3)
  })

  it('are reported if they are unusable, as are those of a file, and the others keep working', async (t) => {
    const { issuer, site, start } = await publishing(t)
    await issuer.replaceKeys('ES256', 'ES256')
    const file = issuer.config.keys!
    const [good, other] = JSON.parse(readFileSync(file, 'utf8')).keys
    const short = generateKeyPairSync('rsa', { modulusLength: 1_024 }).publicKey.export({ format: 'jwk' })
    for (const [change, message] of [
      [{ x: 'AAAA' }, /is malformed/],
      [{ crv: 'secp256k1' }, /type is secp256k1/],
      [{ alg: 'RS256' }, /algorithm is RS256/],
      [{ ...short, alg: 'RS256' }, /has 1024 bits/],
    ])
      for (const source of [{}, { keys: file, keysUrl: undefined }]) {
        const keys = [good, { ...other, ...change }, { ...good, kid: 'other', use: 'enc' }]
        writeFileSync(file, JSON.stringify({ keys }))
        const nameIn = start(source)
        assert.equal(await nameIn(await issuer.token()), 'orders')
        await assert.rejects(nameIn(await issuer.token({}, 1)), { name: 'InvalidTokenError', message })
        const warnings = site.log.splice(0).filter((line) => line.includes('unusable'))
        assert.equal(warnings.length, 1)
        assert.match(warnings[0], message)
      }
  })

  it('are not fetched for each token with an unknown key, whose client may try again', async (t) => {
    const { issuer, site, start } = await publishing(t)
    const nameIn = start()
    await nameIn(await issuer.token())
    await issuer.replaceKeys('ES256')
    const token = await issuer.token()
    for (let k = 0; k < 3; k++) await assert.rejects(nameIn(token), { name: 'KeysUnavailableError' })
    assert.equal(site.authorizations.length, 1)
  })

  it('stay in use while the issuer is down, and arrive when it is back', async (t) => {
    const { issuer, site, start } = await publishing(t)
    site.isDown = true
    const nameIn = start()
    await assert.rejects(nameIn(await issuer.token()), { name: 'KeysUnavailableError' })
    assert.match(site.log.join(), /the HTTP status is 503.*can't fetch the keys/)
    Object.assign(site, { isDown: false, nowMs: 5_000 })
    assert.equal(await nameIn(await issuer.token()), 'orders')
    Object.assign(site, { isDown: true, nowMs: 86_400_000 })
    assert.equal(await nameIn(await issuer.token({ sub: 'later' })), 'later')
    assert.equal(site.authorizations.length, 3)
  })

  it('are accepted together with those of the file, and requested with the newest bearer token', async (t) => {
    const { issuer, site, start } = await publishing(t)
    const other = await TestIssuer.create('EdDSA')
    t.after(() => other.remove())
    const keysUrlTokenFile = join(issuer.directory, 'token')
    writeFileSync(keysUrlTokenFile, 'first\n')
    const nameIn = start({ keys: other.config.keys, keysUrlTokenFile })
    assert.deepEqual(
      [await nameIn(await issuer.token()), await nameIn(await other.token())],
      ['orders', 'orders'],
    )
    for (const text of ['second', 'two\nsecrets']) {
      writeFileSync(keysUrlTokenFile, text)
      site.nowMs += 300_001
      await nameIn(await issuer.token())
    }
    assert.deepEqual(site.authorizations, ['Bearer first', 'Bearer second'])
    assert.doesNotMatch(site.log.join(), /secrets/)
  })
})
