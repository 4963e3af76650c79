// runner: full-only

import assert from 'node:assert/strict'
import { copyFile, mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { credentials, Metadata, status } from '@grpc/grpc-js'
import { stringify } from 'yaml'
import { LockkeeperClient } from '../../../scripts/measure/grpc-client.js'
import { addClientCertificate, initCertificates } from '../../../src/cli/certificates/certificates.js'
import { type ConnectOptions, connect } from '../../../src/client/index.js'
import { CredentialFiles } from '../../../src/platform/tls/credential-files.js'
import type { SessionCredentials, WatchResponse } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { runCli } from '../../support/harness/cli.js'
import { script } from '../../unit/client/script.js'
import { type AdminRequest, ask } from '../../unit/gateway/admin/operator.js'
import { secondsFromNow, TestIssuer } from '../../unit/platform/jwt/issuer.js'
import { AS_LOCALHOST } from '../../unit/platform/tls/certificates.js'
import { CallError, OneNode, until } from '../../unit/service/one-node.js'

/** An expired token is accepted for ten seconds, because clocks differ: this one for four or five more. */
const ABOUT_TO_EXPIRE_S = -5

describe('the identity of clients', { timeout: 60_000 }, () => {
  let issuer: TestIssuer
  let node: OneNode

  before(async () => {
    issuer = await TestIssuer.create('ES256')
    node = await OneNode.start(1, { jwt: issuer.config })
  })
  after(async () => {
    await node.stop()
    await issuer.remove()
  })

  it('binds a session to the name in a token, whatever token has it', async () => {
    const orders = await issuer.token()
    const { session } = await openSession(node.client, orders)
    assert.equal(await renew(node.client, session, orders), 'OK')
    assert.equal(await renew(node.client, session, await issuer.token({ jti: 'another' })), 'OK')
    assert.equal(await renew(node.client, session, await issuer.token({ sub: 'thief' })), 'SESSION_FOREIGN')
    assert.equal(await renew(node.client, session), 'SESSION_FOREIGN')
    assert.equal(await renew(node.client, session, 'unknown'), 'UNAUTHENTICATED')
  })

  it('ends watches when their token expires', async () => {
    const watch = node.client.watch({ name: 'a' }, bearer(await expiringToken()))
    const states: WatchResponse[] = []
    watch.on('data', (state: WatchResponse) => states.push(state))
    const ended = await new Promise<Error & { readonly code: status }>((resolve) =>
      watch.on('error', resolve),
    )
    assert.equal(states.length, 1)
    assert.equal(ended.code, status.UNAUTHENTICATED)
    assert.match(ended.message, /has expired/)
    await until(async () => (await node.call('getStatus', {})).clientPort!.calls === 1)
  })

  it('lets a client that renews its token keep its session and its locks', async () => {
    let asked = 0
    const token = (): Promise<string> => (++asked <= 2 ? expiringToken() : issuer.token())
    await using keeper = await connect(node.address, { token })
    await using lock = await keeper.lock('a')
    const { id } = keeper.session
    await until(() => asked > 2)
    await using other = await keeper.lock('b')
    assert.equal(keeper.session.id, id)
    assert.equal(lock.state, 'held')
    assert.ok(other.token > lock.token)
  })

  it('asks no function again whose token outlasts a stall', async (t) => {
    const token = t.mock.fn(() => issuer.token({ exp: secondsFromNow(3_600) }))
    await using keeper = await connect(node.address, { token, ttlMs: 6_000 })
    await keeper.lock('fresh')
    await sleep(2_500)
    assert.equal(token.mock.callCount(), 1)
  })

  it('gives the background renewer the newest token before the owner stalls', async () => {
    await using program = script(
      node.address,
      `import { connect } from 'lockkeeper'
      const tokens = ${JSON.stringify([await expiringToken(), await issuer.token()])}
      let asked = 0
      const token = () => tokens[Math.min(asked++, 1)]
      const keeper = await connect(addresses, { token, ttlMs: 6_000, connectTimeoutMs: 30_000 })
      const lock = await keeper.lock('stalled')
      do await new Promise((resolve) => setTimeout(resolve, 50)); while (asked < 2)
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 11_000)
      console.log(lock.state)
      process.exit()`,
    )
    assert.equal((await program.ended()).stdout, 'held\n')
  })

  it('asks a function once more for a token that is refused, and then gives up', async () => {
    const answers = [issuer.token({ exp: 1 }), issuer.token()]
    await using keeper = await connect(node.address, { token: () => answers.shift()! })
    assert.equal(answers.length, 0)
    assert.equal(keeper.session.state, 'held')
    let asked = 0
    const token = (): Promise<string> => {
      asked++
      return issuer.token({ exp: 1 })
    }
    const refused = { code: 'UNAUTHENTICATED', message: /expired at 1970/ }
    await assert.rejects(connect(node.address, { token }), refused)
    assert.equal(asked, 2)
    await assert.rejects(connect(node.address, { token: await issuer.token({ exp: 1 }) }), refused)
  })

  it('lets only the same user adopt an exported lock', async () => {
    const as = async (sub: string) =>
      await connect(node.address, { token: await issuer.token({ sub }), connectTimeoutMs: 30_000 })
    await using ann = await as('ann')
    await using eve = await as('eve')
    const secret = (await (await ann.lock('exported')).export()).reveal()
    await assert.rejects(eve.adopt(secret), { code: 'NOT_HELD' })
    assert.equal((await ann.adopt(secret)).state, 'held')
  })

  it('never shows a token with invalid characters in an error', async () => {
    const attempt = connect(node.address, { token: 'secret\ntoken', connectTimeoutMs: 2_000 })
    await assert.rejects(
      attempt,
      (error: Error) =>
        /there is no token \(.* invalid char/.test(error.message) && !/secret/.test(error.message),
    )
  })

  it('reads the file that the environment names for each connection', async () => {
    const file = join(issuer.directory, 'token')
    process.env.LOCKKEEPER_AUTH_TOKEN_FILE = file
    try {
      await writeFile(file, `${await issuer.token({ exp: 1 })}\n`)
      await assert.rejects(connect(node.address), { code: 'UNAUTHENTICATED' })
      await writeFile(file, `${await issuer.token()}\n`)
      await using keeper = await connect(node.address)
      assert.equal(keeper.session.state, 'held')
    } finally {
      delete process.env.LOCKKEEPER_AUTH_TOKEN_FILE
    }
  })

  const expiringToken = (): Promise<string> => issuer.token({ exp: secondsFromNow(ABOUT_TO_EXPIRE_S) })
})

describe('the identity of clients with TLS', { timeout: 60_000 }, () => {
  let issuer: TestIssuer
  let config: string
  let certs: string
  let node: OneNode

  before(async () => {
    issuer = await TestIssuer.create('ES256')
    config = join(issuer.directory, 'cluster.yaml')
    certs = join(issuer.directory, 'certs')
    const nodes = [{ id: 1, peer: '127.0.0.1:1', client: '127.0.0.1:2', data: 'data' }]
    await writeFile(config, stringify({ cluster: { id: 'test' }, nodes }))
    const admin = await initCertificates(config, certs)
    const client = secure(admin)
    node = await OneNode.start(1, { jwt: issuer.config, tls: join(certs, 'nodes/1'), client })
    // These clients have names, and no roles.
    const { code, stderr } = await runCli(['auth', 'disable', '--connect', node.address, '--tls', admin])
    assert.equal(code, 0, stderr)
  })
  after(async () => {
    await node.stop()
    await issuer.remove()
  })

  it('is needed for metrics, and not for the health of the node', async () => {
    const { ca, cert, key } = new CredentialFiles(join(certs, 'clients/admin')).current()
    const anonymous = { credentials: { ca } }
    const statusOf = async (path: string, request: AdminRequest) =>
      (await ask(node.adminAddress, path, request)).status
    assert.equal(await statusOf('/livez', anonymous), 200)
    assert.equal(await statusOf('/readyz', anonymous), 200)
    assert.equal(await statusOf('/metrics', anonymous), 401)
    assert.equal(await statusOf('/metrics', { ...anonymous, token: 'unknown' }), 401)
    assert.equal(await statusOf('/metrics', { ...anonymous, token: await issuer.token() }), 200)
    assert.equal(await statusOf('/metrics', { credentials: { ca, cert, key } }), 200)
    await assert.rejects(ask(node.adminAddress, '/livez'), 'without TLS')
  })

  it('is that of the token if a client has both', async () => {
    const { session } = await openSession(node.client)
    assert.equal(await renew(node.client, session), 'OK')
    assert.equal(await renew(node.client, session, await issuer.token()), 'SESSION_FOREIGN')
    const other = new LockkeeperClient(
      node.address,
      secure(await addClientCertificate('other', certs)),
      AS_LOCALHOST,
    )
    assert.equal(await renew(other, session), 'SESSION_FOREIGN')
    assert.equal(await renew(other, session, await issuer.token({ sub: 'admin' })), 'OK')
    other.close()
  })

  it('needs no certificate if a client has a token, but one of the two', async () => {
    const tls = join(certs, 'authority')
    await mkdir(tls)
    await writeFile(join(tls, 'ca.crt'), new CredentialFiles(join(certs, 'clients/admin')).current().ca)
    const attempt = (options: ConnectOptions) =>
      connect(node.address, { tls, connectTimeoutMs: 10_000, ...options })
    await using keeper = await attempt({ token: await issuer.token() })
    assert.equal(keeper.session.state, 'held')
    await assert.rejects(attempt({}), { code: 'UNAUTHENTICATED', message: /has no name/ })
  })

  it('is not taken from a certificate of another authority', async () => {
    const forged = await initCertificates(config, join(issuer.directory, 'forged'))
    await copyFile(join(certs, 'clients/admin/ca.crt'), join(forged, 'ca.crt'))
    const options = { tls: forged, token: '', connectTimeoutMs: 3_000 }
    await assert.rejects(connect(node.address, options), { code: 'NOT_CONNECTED' })
  })
})

function secure(directory: string) {
  return credentials.createFromSecureContext(new CredentialFiles(directory).current().context)
}

function bearer(token?: string): Metadata {
  const metadata = new Metadata()
  if (token !== undefined) metadata.set('authorization', `Bearer ${token}`)
  return metadata
}

function openSession(
  client: LockkeeperClient,
  token?: string,
): Promise<{ readonly session: SessionCredentials | undefined }> {
  return new Promise((resolve, reject) =>
    client.openSession({ ttlMs: 60_000, label: '', key: 0 }, bearer(token), (error, response) =>
      error === null ? resolve(response) : reject(error),
    ),
  )
}

/** Resolves with the code of the refusal, or OK. */
function renew(
  client: LockkeeperClient,
  session: SessionCredentials | undefined,
  token?: string,
): Promise<string | undefined> {
  return new Promise((resolve) =>
    client.keepAlive({ session }, bearer(token), (error) =>
      resolve(error === null ? 'OK' : new CallError(error).code),
    ),
  )
}
