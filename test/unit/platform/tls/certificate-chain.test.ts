// runner: own-process

import assert from 'node:assert/strict'
import { mkdtempSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, describe, it } from 'node:test'
import { createConnector } from '../../../../src/client/connection/connector.js'
import { Failures } from '../../../../src/client/connection/failures.js'
import { explained } from '../../../../src/client/connection/problems.js'
import { NoReplyError, UnreachableError } from '../../../../src/client/errors.js'
import { connect } from '../../../../src/client/index.js'
import { credentialsOf } from '../../../../src/platform/credentials.js'
import { createLogger } from '../../../../src/platform/log/logger.js'
import { CredentialFiles, clientCredentials } from '../../../../src/platform/tls/credential-files.js'
import { checksOf } from '../../../../src/server/readiness.js'
import { ask } from '../../gateway/admin/operator.js'
import { certificate, DAY_MS, type TestCertificate, writeCredentials, writeNodeCredentials } from './pki.js'
import { startSecure } from './secure-node.js'

const directory = mkdtempSync(join(tmpdir(), 'chains-'))
after(() => rm(directory, { recursive: true }))
let count = 0
const next = () => join(directory, `${++count}`)

const root = await certificate('CN=root', { days: 3_650 })
const authority = (subject: string, days: number, issuer = root) =>
  certificate(subject, { issuer, isAuthority: true, days })
const of = (issuer: TestCertificate, options = {}) => certificate('CN=own', { issuer, ...options })

describe('the chain of a certificate', () => {
  const daysOf = async (authorities: TestCertificate[], sent: TestCertificate[]) => {
    const { chain } = new CredentialFiles(await writeCredentials(next(), authorities, sent)).current()
    return Math.round((chain.expiresMs - Date.now()) / DAY_MS)
  }

  it('ends with its earliest certificate, wherever that is stored', async () => {
    const [short, shortRoot] = [
      await authority('CN=short', 5),
      await certificate('CN=short root', { days: 7 }),
    ]
    assert.equal(await daysOf([root], [await of(root)]), 365)
    assert.equal(await daysOf([root], [await of(short), short]), 5)
    assert.equal(await daysOf([short, root], [await of(short)]), 5)
    assert.equal(await daysOf([shortRoot], [await of(shortRoot)]), 7)
  })

  it('does not end with an unrelated, renewed or cross-signing authority', async () => {
    const expired = await certificate('CN=expired', { days: -1 })
    const earlier = await certificate('CN=root', { keys: root.keys, days: 3 })
    const crossSigned = await certificate('CN=root', { keys: root.keys, issuer: expired, isAuthority: true })
    assert.equal(await daysOf([expired, earlier, root], [await of(root), crossSigned]), 365)
  })

  it('is refused by a node, with the remedy, if others would refuse it', async () => {
    const [issuer, expired, twin] = [
      await authority('CN=a', 9),
      await authority('CN=b', -1),
      await certificate('CN=root'),
    ]
    const [expiredRoot, leaf] = [
      await certificate('CN=old', { days: -1 }),
      await certificate('CN=c', { issuer: root }),
    ]
    const cases: [TestCertificate[], TestCertificate[], RegExp][] = [
      [[root], [await of(issuer)], /authority "CN=a" is not there.*intermediate authorities to tls.crt/],
      [[issuer], [await of(issuer)], /authority "CN=root" is not there.*add the root/],
      [[twin], [await of(root), root], /"CN=root" is not there, or has another key/],
      [[root], [await of(expired), expired], /the authority "CN=b" expired on .*certs rotate/],
      [[expiredRoot], [await of(expiredRoot)], /the authority "CN=old" expired on/],
      [[root], [await of(leaf), leaf], /"CN=c" may not issue certificates/],
      [[twin, root], [await of(root)], /ca.crt has two of the authority "CN=root".*certs rotate/],
      [[root], [await of(root, { usages: ['clientAuth'] })], /extended key usage serverAuth/],
    ]
    for (const [authorities, sent, message] of cases) {
      const tls = next()
      await writeCredentials(join(tls, 'client'), authorities, sent)
      const load = () =>
        credentialsOf({ tls, clusterId: 'test', id: 1 }, 'client', createLogger('silent', {}))
      assert.throws(load, { name: 'CredentialsError', message })
    }
  })

  it('is refused by a client if it is only for servers, but may be of an authority that only nodes know', async () => {
    const forServers = await writeCredentials(next(), [root], [await of(root, { usages: ['serverAuth'] })])
    assert.throws(() => clientCredentials(forServers), /extended key usage clientAuth/)
    const foreign = await writeCredentials(next(), [root], [await of(await certificate('CN=clients'))])
    assert.equal(clientCredentials(foreign).current().chain?.isComplete, false)
  })

  it('makes a node unready once it has ended', () => {
    const replica = { status: { id: 1, leader: 1, config: { voters: [1] } }, lag: { entries: 0 } }
    const parts = { replica, reserves: { readings: [] }, fencedOff: () => '', certificateExpiresMs: 1_000 }
    assert.match(checksOf(parts).at(-1)!.problem!, /expired at 1970-01-01T00:00:01/)
  })
})

describe('a node whose authority expires first, and whose files were joined without newlines', async () => {
  const issuer = await authority('CN=issuer', 5)
  const node = await startSecure(
    await writeNodeCredentials(next(), [issuer, root], [await certificate('CN=more')]),
  )
  after(() => node.stop())
  const attempt = async (authorities: TestCertificate[], sent: TestCertificate[], token = '') => {
    const tls = await writeCredentials(next(), authorities, sent)
    await (await connect(node.address, { tls, token, connectTimeoutMs: 20_000 })).close()
  }

  it('serves clients', async () => {
    const own = await certificate('CN=own, O=client', { issuer })
    await attempt([await certificate('CN=more'), root], [own, issuer])
  })

  it('shows the end of the chain in its status and its health', async () => {
    assert.equal((await node.call('getStatus', {})).certificateExpiresMs, issuer.expiresMs)
    const { body } = await ask(node.adminAddress, '/readyz?verbose', { credentials: { ca: root.pem } })
    assert.ok(body.includes(`[+]certificates ok until ${new Date(issuer.expiresMs).toISOString()}\n`), body)
  })

  it('lets a client know what is wrong with its certificates', async () => {
    const other = await certificate('CN=other')
    const cases: [TestCertificate[], RegExp][] = [
      [[root], /refused the certificate of this client: tls.crt does not lead/],
      [[root, other], /check that "CN=other" is in its ca.crt/],
      [[other], /not in the ca.crt of this client/],
    ]
    for (const [authorities, message] of cases) {
      const connector = createConnector(await writeCredentials(next(), authorities, [await of(other)]), '')
      await assert.rejects(connector.call(node.address, 'getStatus', {}, 20_000), message)
      connector.close()
    }
  })

  it('lets a client know that its token is too large', async () => {
    for (const length of [8_193, 20_000, 100_000])
      await assert.rejects(attempt([root], [await of(root)], 'x'.repeat(length)), {
        code: 'LIMIT',
        message: /^the token is too large: .* 8192 bytes; let its issuer/,
      })
  })

  it('is not said to be silent if only the last attempt ran out of time', () => {
    const failures = new Failures()
    failures.add('node', new UnreachableError('certificate signature failure'), 0)
    failures.add('node', new NoReplyError('too late'), 0)
    assert.deepEqual(
      failures.tried.map(({ problem }) => problem),
      ['certificate signature failure'],
    )
  })

  it('is not said to lack bandwidth when it ends a connection whose certificate has expired', async (t) => {
    const credentials = clientCredentials(
      await writeCredentials(next(), [root], [await of(root, { days: 1 })]),
    )
    const ended = 'Bandwidth exhausted or memory limit exceeded'
    assert.match(explained(ended, credentials.current()), /^the node has ended the connection/)
    t.mock.timers.enable({ apis: ['Date'], now: Date.now() + 2 * DAY_MS })
    assert.match(
      explained(ended, credentials.current()),
      /^the certificate of this client, or its authority, expired at/,
    )
  })
})
