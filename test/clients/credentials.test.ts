import assert from 'node:assert/strict'
import { createPrivateKey, generateKeyPairSync } from 'node:crypto'
import { once } from 'node:events'
import { appendFileSync, copyFileSync, cpSync, readFileSync, writeFileSync } from 'node:fs'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { createServer } from 'node:tls'
import { SignJWT } from 'jose'
import { addClientCertificate, renewCertificate } from '../../src/cli/certificates/certificates.js'
import { LocalCluster } from '../../src/cli/local-cluster/local-cluster.js'
import { connect } from '../../src/client/index.js'
import { fullTest } from '../support/full-run.js'
import { certificate, writeCredentials } from '../unit/platform/tls/pki.js'
import { ClientDriver, connectAll, connectOnce, fullScenario, scenario } from './driver.js'
import { emptyFolder, NO_TOOLS, pathWithCommand, shell } from './tools.js'

/** A node accepts a token for this long after it has expired. */
const TOLERANCE_MS = 10_000

describe('with TLS, every client', { skip: NO_TOOLS }, () => {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const onlyAuthority = emptyFolder()
  let cluster: LocalCluster
  let foreign: LocalCluster
  before(async () => {
    cluster = await LocalCluster.create({ nodes: 1, isSecure: true })
    foreign = await LocalCluster.create({ nodes: 1, isSecure: true })
    const jwt = { issuer: 'login', audience: 'lockkeeper', keys: join(cluster.directory, 'issuer.pem') }
    writeFileSync(jwt.keys, publicKey.export({ type: 'spki', format: 'pem' }))
    appendFileSync(join(cluster.directory, 'node-1.yaml'), `auth: ${JSON.stringify({ jwt })}\n`)
    copyFileSync(join(cluster.tls, 'ca.crt'), join(onlyAuthority, 'ca.crt'))
    await cluster.node(1).start()
    await shell(
      `lockkeeper status --wait 1m
      lockkeeper role set work --allow acquire,read,watch --deny acquire:denied/ --deny read:blind/
      lockkeeper user set worker --role work
      lockkeeper auth enable`,
      { PATH: pathWithCommand(), LOCKKEEPER_ADDRESSES: cluster.addresses, LOCKKEEPER_TLS: cluster.tls },
    )
  })
  after(() => Promise.all([cluster.stop(), foreign.stop()]))

  const tokenUntil = (endMs: number): Promise<string> =>
    new SignJWT({
      iss: 'login',
      aud: 'lockkeeper',
      sub: 'worker',
      exp: Math.floor((endMs - TOLERANCE_MS) / 1_000),
    })
      .setProtectedHeader({ alg: 'ES256' })
      .sign(privateKey)

  scenario('connects with a certificate, and is refused with an expired token', async (language, name) => {
    const env = { LOCKKEEPER_TLS: cluster.tls }
    await using client = await ClientDriver.connect(language, cluster.addresses, { env })
    assert.ok((await client.call('lock', { name })) > 0)
    const expired = { ...env, LOCKKEEPER_AUTH_TOKEN: await tokenUntil(Date.now() - 60_000) }
    await assert.rejects(connectOnce(language, cluster.addresses, { env: expired }), {
      kind: 'UNAUTHENTICATED',
      message: /expired/,
    })
  })

  scenario('is refused what its role denies, and keeps its other locks', async (language, name) => {
    const env = {
      LOCKKEEPER_TLS: onlyAuthority,
      LOCKKEEPER_AUTH_TOKEN: await tokenUntil(Date.now() + 3_600_000),
    }
    await using client = await ClientDriver.connect(language, cluster.addresses, { env })
    const token = await client.call('lock', { name })
    await assert.rejects(client.call('lock', { name: `denied/${name}` }), { kind: 'PERMISSION_DENIED' })
    assert.equal(await client.call('release', { token }), 'released')
  })

  fullScenario('reports a long wait for a name that it may not read', async (language, name) => {
    const env = {
      LOCKKEEPER_TLS: onlyAuthority,
      LOCKKEEPER_AUTH_TOKEN: await tokenUntil(Date.now() + 3_600_000),
    }
    await using holder = await connect(cluster.addresses, { tls: cluster.tls, ttlMs: 60_000 })
    await using client = await ClientDriver.connect(language, cluster.addresses, {
      env,
      ttlMs: 5_000,
      reports: true,
    })
    await holder.lock(`blind/${name}`)
    void client.call('lock', { name: `blind/${name}` })
    await client.event(/still waiting for .*: this client may not read the name/)
  })

  scenario('keeps its lock, its place and its watch when its token expires', async (language, name) => {
    const file = join(emptyFolder(), 'token')
    const env = { LOCKKEEPER_TLS: onlyAuthority, LOCKKEEPER_AUTH_TOKEN_FILE: file }
    writeFileSync(file, await tokenUntil(Date.now() + 3_600_000))
    await using client = await ClientDriver.connect(language, cluster.addresses, { env })
    // The short token is issued only now, because a process can take long to start.
    await client.call('close', {})
    const endMs = Date.now() + 7_000
    writeFileSync(file, await tokenUntil(endMs))
    await client.call('connect', { addresses: cluster.addresses, ttlMs: 60_000, connectTimeoutMs: 30_000 })
    writeFileSync(file, `\ufeffBearer ${await tokenUntil(endMs + 3_600_000)}\r\n`)
    void client.call('observe', { name })
    const token = await client.call('campaign', { name, value: 'a' })
    const next = client.call('campaign', { name, value: 'b' })
    await sleep(endMs + 200 - Date.now())
    assert.equal(await client.call('release', { token }), 'released')
    assert.ok((await next) > token)
    await client.event(/leader b/)
  })

  const lockkeeper = (args: string, tls = cluster.tls): Promise<string> =>
    shell(`lockkeeper ${args}`, {
      PATH: pathWithCommand(),
      LOCKKEEPER_ADDRESSES: cluster.addresses,
      LOCKKEEPER_TLS: tls,
    })

  it('keeps its lock and its watch when the key that it has replaced is revoked', async () => {
    const certs = join(cluster.directory, 'certs')
    const tls = await addClientCertificate('renewed', certs, ['work'])
    await using clients = await connectAll(cluster.addresses, { env: { LOCKKEEPER_TLS: tls } })
    const tokens = await Promise.all(clients.map((client, k) => client.call('lock', { name: `kept/${k}` })))
    for (const client of clients) void client.call('observe', { name: 'renewal' })
    for (const client of clients) await client.event(/leader none/)
    await renewCertificate(tls, certs)
    await lockkeeper(`certs revoke '${tls}/replaced.crt'`)
    await clients[0]!.call('campaign', { name: 'renewal', value: 'a' })
    for (const [k, client] of clients.entries()) {
      await client.event(/leader a/)
      assert.equal(await client.call('state', { token: tokens[k]! }), 'held')
    }

    const [forAdmin, forOthers] = await Promise.all([
      lockkeeper('sessions'),
      lockkeeper('sessions --json', tls),
    ])
    assert.equal(forAdmin.match(/ renewed$/gm)?.length, clients.length)
    assert.match(forOthers, /"heldCount":1/)
    assert.doesNotMatch(forOthers, /"user"/)
  })

  fullScenario('says whose certificate has expired', async (language) => {
    const root = await certificate('CN=root')
    const names = [{ type: 'ip', value: '127.0.0.1' }] as const
    const attempt = async (nodeDays: number, clientDays: number): Promise<void> => {
      const node = await certificate('CN=node', { issuer: root, days: nodeDays, names: [...names] })
      const own = await certificate('CN=client', { issuer: root, days: clientDays })
      // A real node does not start with an expired certificate. Like one, this refuses a client without a reason.
      const options = { cert: node.pem, key: node.key, ca: root.pem, requestCert: true }
      const server = createServer(options).listen(0, '127.0.0.1')
      using _ = { [Symbol.dispose]: () => server.close() }
      await once(server, 'listening')
      await connectOnce(language, `127.0.0.1:${(server.address() as AddressInfo).port}`, {
        env: { LOCKKEEPER_TLS: await writeCredentials(emptyFolder(), [root], [own]) },
        connectTimeoutMs: 5_000,
      })
    }
    await assert.rejects(attempt(-1, 1), /certificate of the node, or its authority, has expired/)
    await assert.rejects(attempt(1, -1), /certificate of this client expired at|tls\.crt expired on/)
  })

  scenario('reads a key in the form that cert-manager writes', async (language, name) => {
    const folder = emptyFolder()
    cpSync(cluster.tls, folder, { recursive: true, dereference: true })
    const key = createPrivateKey(readFileSync(join(folder, 'tls.key')))
    writeFileSync(join(folder, 'tls.key'), key.export({ type: 'sec1', format: 'pem' }))
    await using client = await ClientDriver.connect(language, cluster.addresses, {
      env: { LOCKKEEPER_TLS: folder },
    })
    assert.ok((await client.call('lock', { name })) > 0)
  })

  fullScenario('reads files in UTF-8, and names one that has another encoding', async (language) => {
    const folder = emptyFolder()
    cpSync(cluster.tls, folder, { recursive: true, dereference: true })
    writeFileSync(join(folder, 'token'), await tokenUntil(Date.now() + 3_600_000))
    const env = { LOCKKEEPER_TLS: folder, LOCKKEEPER_AUTH_TOKEN_FILE: join(folder, 'token') }
    const files = ['ca.crt', 'tls.crt', 'tls.key', 'token']
    const texts = files.map((file) => readFileSync(join(folder, file), 'utf8'))
    const saveAll = (): void => {
      for (const [k, file] of files.entries()) {
        const text =
          k === 0 ? `# Autorité\n${texts[k]}`.replaceAll('\n', '\r') : texts[k]!.replaceAll('\n', '\r\n')
        writeFileSync(join(folder, file), `\ufeff${text}`)
      }
    }
    saveAll()
    await connectOnce(language, cluster.addresses, { env })
    for (const [k, file] of files.entries()) {
      saveAll()
      writeFileSync(join(folder, file), `${k % 2 === 0 ? '\ufeff' : ''}${texts[k]}`, 'utf16le')
      await assert.rejects(connectOnce(language, cluster.addresses, { env, connectTimeoutMs: 2_000 }), {
        message: new RegExp(`/${file}.* is not text in UTF-8; save it as UTF-8`),
      })
    }
  })

  fullScenario('reads an RSA key, which is the default of cert-manager', async (language, name) => {
    const folder = emptyFolder()
    const key = generateKeyPairSync('rsa', { modulusLength: 2_048 }).privateKey
    writeFileSync(join(folder, 'tls.key'), key.export({ type: 'pkcs1', format: 'pem' }))
    await shell(
      `cp "$tls/ca.crt" .
      openssl x509 -x509toreq -in "$tls/tls.crt" -key tls.key -copy_extensions copy -ext subjectAltName,extendedKeyUsage |
        openssl x509 -req -copy_extensions copy -CA "$ca.crt" -CAkey "$ca.key" -out tls.crt`,
      { tls: cluster.tls, ca: join(cluster.directory, 'certs/authority-of-clients/ca') },
      folder,
    )
    await using client = await ClientDriver.connect(language, cluster.addresses, {
      env: { LOCKKEEPER_TLS: folder },
    })
    assert.ok((await client.call('lock', { name })) > 0)
  })

  fullTest('says in Java that an underscore in a host name is the cause', async () => {
    const hosts = join(emptyFolder(), 'hosts')
    writeFileSync(hosts, '127.0.0.1 shop_locks\n')
    const env = { LOCKKEEPER_TLS: cluster.tls, JAVA_TOOL_OPTIONS: `-Djdk.net.hosts.file=${hosts}` }
    const address = cluster.addresses.replace('127.0.0.1', 'shop_locks')
    await assert.rejects(connectOnce('Java', address, { env, connectTimeoutMs: 20_000 }), /underscore/)
  })

  fullScenario('says what is wrong with its certificates', async (language) => {
    const withTls = (directory: string) =>
      connectOnce(language, cluster.addresses, {
        env: { LOCKKEEPER_TLS: directory },
        connectTimeoutMs: 5_000,
      })
    await Promise.all([
      assert.rejects(withTls(''), /LOCKKEEPER_TLS/),
      assert.rejects(withTls(foreign.tls), /authority/),
      assert.rejects(withTls(emptyFolder()), /ca\.crt/),
    ])
  })
})
