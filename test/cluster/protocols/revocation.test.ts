import assert from 'node:assert/strict'
import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { appendFileSync, cpSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { connect as connectHttp2 } from 'node:http2'
import { request } from 'node:https'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { after, before, describe, it } from 'node:test'
import { connect as connectTls } from 'node:tls'
import { parse, stringify } from 'yaml'
import {
  addClientCertificate,
  addNodeCertificates,
  renewCertificate,
} from '../../../src/cli/certificates/certificates.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { createConnector } from '../../../src/client/connection/connector.js'
import { connect } from '../../../src/client/index.js'
import { encodeHello } from '../../../src/cluster/transport/hello.js'
import { PeerIdentity } from '../../../src/cluster/transport/index.js'
import { FEATURE_LEVEL } from '../../../src/machine/cluster/feature-level.js'
import { parseAddress } from '../../../src/platform/net/address.js'
import { ownerOf } from '../../../src/platform/tls/certificate-names.js'
import { CredentialFiles } from '../../../src/platform/tls/credential-files.js'
import { AcquireRequest } from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { fullTest } from '../../support/full-run.js'
import { runCli } from '../../support/harness/cli.js'
import { eventually, within } from '../../support/harness/eventually.js'
import { areVoters } from '../../support/harness/voters.js'
import { rawPeer } from '../../unit/cluster/transport/raw-peer.js'
import { RawRedisClient } from '../../unit/gateway/redis/raw-client.js'
import { TestIssuer } from '../../unit/platform/jwt/issuer.js'

const WITHIN_MS = 20_000
/** A client whose stream is refused tries again for this long, because it may get a new credential. */
const TTL_MS = 4_000
const REVOKED = { code: 'UNAUTHENTICATED', message: /revoked/ }

let cluster: LocalCluster
let issuer: TestIssuer
const certs = (path = '') => join(cluster.directory, 'certs', path)

before(async () => {
  cluster = await LocalCluster.create({ isSecure: true, hasRedis: true })
  issuer = await TestIssuer.create('ES256', 'RS256')
  const settings = stringify({
    auth: { jwt: issuer.config },
    audit: { directory: join(cluster.directory, 'audit') },
  })
  for (const { id } of cluster.nodes) appendFileSync(join(cluster.directory, `node-${id}.yaml`), settings)
  await Promise.all(cluster.nodes.map((node) => node.start()))
  await eventually(
    'the level rises',
    WITHIN_MS,
    async () => (await cluster.status(1))?.featureLevel === FEATURE_LEVEL || undefined,
  )
  // A revocation needs no access control.
  await lockkeeper(0, 'auth', 'disable')
})
after(() => Promise.all([cluster.stop(), issuer.remove()]))

/** Runs at node 1, and resolves with all that it prints. */
async function lockkeeper(exitCode: number, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runCli([
    ...args,
    '--connect',
    cluster.clientAddress(1),
    '--tls',
    cluster.tls,
  ])
  assert.equal(code, exitCode, stderr)
  return stdout + stderr
}

async function call(tls: string, method, fields = {}, node = 1) {
  const connector = createConnector(tls)
  return await connector
    .call(cluster.clientAddress(node), method, fields, WITHIN_MS)
    .finally(() => connector.close())
}

function filesOf(directory: string) {
  const [ca, cert, key] = ['ca.crt', 'tls.crt', 'tls.key'].map((name) => readFileSync(join(directory, name)))
  return { ca, cert, key, servername: 'localhost' }
}

async function get(tls: string, path: string, node = 1): Promise<string> {
  const url = `https://${cluster.adminAddresses[node - 1]}${path}`
  const [response] = await once(request(url, { ...filesOf(tls), agent: false }).end(), 'response')
  return `${response.statusCode} ${await text(response)}`
}

/** Resolves with the reason for which node 1 refuses this peer. */
function greet(directory: string, from: number): Promise<string> {
  const facts = { address: '', configIndex: 0, level: FEATURE_LEVEL, disk: 1, lastIndex: 0, foundingId: 0 }
  const hello = encodeHello({ clusterId: 'local', from, to: 1, ...facts }, 'recovery')
  const { ended } = rawPeer(
    cluster.peerAddresses[0],
    [hello],
    new PeerIdentity(new CredentialFiles(directory), 'local'),
  )
  return within('the peer is refused', WITHIN_MS, ended)
}

describe('a revocation', () => {
  it('closes the connections of a key in every protocol and on other nodes, and is audited', async () => {
    const tls = await addClientCertificate('billing', certs())
    await using keeper = await connect(cluster.clientAddress(2), { tls, ttlMs: TTL_MS })
    const lock = await keeper.lock('held')
    const lost = once(lock.signal, 'abort')
    const { session } = await call(tls, 'openSession', { key: 0, ttlMs: 60_000, label: '' })
    const acquire = { ...AcquireRequest.decode(Buffer.alloc(0)), session, seq: 1, names: ['held'] }
    const waiting = assert.rejects(call(tls, 'acquire', acquire, 3), REVOKED)
    const redisAt = (node: number) =>
      new RawRedisClient(connectTls({ ...parseAddress(cluster.redisAddresses[node - 1]), ...filesOf(tls) }))
    using redis = redisAt(3)
    assert.equal(await redis.line('SET key v NX'), '+OK')
    const streams = ['/lockkeeper.v1.Lockkeeper/Attach', '/etcdserverpb.Watch/Watch'].map((path) => {
      const session = connectHttp2(`https://${cluster.clientAddress(3)}`, filesOf(tls)).on(
        'error',
        () => undefined,
      )
      session
        .request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc' })
        .on('error', () => undefined)
        .resume()
      return new Promise((resolve) => session.once('close', resolve))
    })

    await lockkeeper(0, 'certs', 'revoke', tls, '--note', 'stolen')
    await within('the connections end', WITHIN_MS, Promise.all([lost, waiting, redis.closed, ...streams]))
    assert.equal(lock.state, 'lost')
    await assert.rejects(call(tls, 'getStatus'), REVOKED)
    assert.match(await get(tls, '/metrics'), /^401 .*revoked/)
    using again = redisAt(1)
    assert.match(await again.line('DEL key'), /^-NOAUTH/)
    const audit = join(cluster.directory, 'audit/1')
    await eventually('both are audited', WITHIN_MS, () => {
      const lines = readdirSync(audit)
        .map((file) => readFileSync(join(audit, file), 'utf8'))
        .join('')
      return (
        (/"admin".*revokeCertificates.*"stolen".*"key:.*"OK"/.test(lines) &&
          /"billing".*UNAUTHENTICATED/.test(lines)) ||
        undefined
      )
    })

    cpSync(tls, certs('renewed'), { recursive: true })
    await renewCertificate(certs('renewed'), certs())
    await call(certs('renewed'), 'getStatus')
  })

  it('of a directory covers the keys that it had before, and undoing it restores only the current one', async () => {
    const tls = await addClientCertificate('ann', certs())
    const earlier = [certs('ann-first'), certs('ann-second')]
    for (const copy of earlier) {
      cpSync(tls, copy, { recursive: true })
      await renewCertificate(tls, certs())
    }
    assert.doesNotMatch(readFileSync(join(tls, 'replaced.crt'), 'utf8'), /KEY/)
    await lockkeeper(0, 'certs', 'revoke', join(tls, 'tls.crt'))
    for (const copy of earlier) await call(copy, 'getStatus')

    await lockkeeper(0, 'certs', 'revoke', earlier[0], '--note', 'left on a train')
    assert.match(await lockkeeper(0, 'certs', 'revoke', tls), /Only "name:ann" covers .* future .* tokens/)
    assert.match(await lockkeeper(0, 'certs', 'revoked'), /left on a train/)
    assert.equal((await lockkeeper(0, 'certs', 'revoke', tls, '--undo')).match(/stays revoked/g)?.length, 2)
    await call(tls, 'getStatus')
    for (const copy of earlier) await assert.rejects(call(copy, 'getStatus'), REVOKED)
  })

  it('ends a watch whose files are still those of the revoked key', async () => {
    const tls = await addClientCertificate('watcher', certs())
    await using keeper = await connect(cluster.clientAddress(1), { tls, ttlMs: TTL_MS })
    const watch = keeper.watch('watched')[Symbol.asyncIterator]()
    await watch.next()
    const ended = assert.rejects(watch.next(), REVOKED)
    await lockkeeper(0, 'certs', 'revoke', tls)
    await within('the watch ends', WITHIN_MS, ended)
  })

  it('shuts out neither its administrator nor a member', async () => {
    assert.match(await lockkeeper(64, 'certs', 'revoke', cluster.tls), /certificate of this connection/)
    for (const key of ['1/peer', '2/peer', '1/client', '2/client'])
      assert.match(await lockkeeper(64, 'certs', 'revoke', certs(`nodes/${key}`)), /which is a member/)
    const { name } = ownerOf(new X509Certificate(filesOf(certs('nodes/3/client')).cert))
    for (const selector of ['name:admin', `name:${name}`, 'node:2', 'node:2@local'])
      await assert.rejects(call(cluster.tls, 'revokeCertificates', { selector, note: '', undo: false }), {
        code: 'INVALID',
      })
  })

  it('takes every client in a file, and no authority', async () => {
    const clients = [await addClientCertificate('anna', certs()), await addClientCertificate('ben', certs())]
    writeFileSync(
      certs('stolen.pem'),
      clients
        .map(filesOf)
        .map(({ ca, cert }) => `${ca}\n${cert}\n`)
        .join(''),
    )
    assert.equal(
      (await lockkeeper(0, 'certs', 'revoke', certs('stolen.pem'))).match(/is revoked/g)?.length,
      2,
    )
    for (const tls of clients) await assert.rejects(call(tls, 'getStatus'), REVOKED)
  })

  it('ends the connections of a peer key that was replaced, and its node comes back with the new one', async () => {
    cpSync(certs('nodes/2/peer'), certs('old-peer'), { recursive: true })
    await renewCertificate(certs('nodes/2/peer'), certs())
    await eventually('node 2 has read its new files', WITHIN_MS, () =>
      lockkeeper(0, 'certs', 'revoke', certs('old-peer/tls.crt')).catch(() => undefined),
    )
    await eventually(
      'node 1 closes its connection',
      WITHIN_MS,
      () => cluster.node(1).output().includes('peer certificate is revoked') || undefined,
    )
    assert.match(await greet(certs('old-peer'), 2), /revoked/)
    await areVoters(cluster)
  })
})

fullTest('the removal of a signing key ends the streams of its tokens, and no others', async () => {
  const withKey = async (key: number) =>
    await connect(cluster.addresses, { tls: cluster.tls, token: await issuer.token({}, key), ttlMs: TTL_MS })
  await using removed = await withKey(0)
  await using kept = await withKey(1)
  const lock = await kept.lock('signed')
  const waiting = assert.rejects(removed.lock('signed'), { code: 'SESSION_LOST' })
  const { keys } = JSON.parse(readFileSync(issuer.config.keys, 'utf8'))
  writeFileSync(issuer.config.keys, JSON.stringify({ keys: keys.slice(1) }))
  await within('the stream ends', WITHIN_MS, waiting)
  await lock.release()
  await kept.lock('signed')
})

fullTest('a node that has missed a revocation shows only its health until it has caught up', async () => {
  const tls = await addClientCertificate('monitor', certs())
  await cluster.node(3).stop()
  assert.match(await lockkeeper(64, 'certs', 'revoke', certs('nodes/3/client')), /is not connected/)
  assert.match(await lockkeeper(0, 'certs', 'revoke', 'name:monitor'), /warning: node 3 is not connected/)
  await Promise.all([1, 2].map((id) => cluster.node(id).kill()))
  await cluster.node(3).start()
  const [metrics] = await Promise.all([
    get(tls, '/metrics', 3),
    assert.rejects(call(tls, 'getStatus', {}, 3), /has not caught up/),
  ])
  assert.match(metrics, /^lockkeeper_has_leader\S* 0$/m)
  assert.doesNotMatch(metrics, /lockkeeper_sessions/)
  assert.match(await get(tls, '/readyz', 3), /^503/)
  assert.equal((await cluster.status(3))?.nodeId, 3, 'an administrator sees its status')
  await assert.rejects(call(certs('clients/billing'), 'getStatus', {}, 3), REVOKED)

  await Promise.all([1, 2].map((id) => cluster.node(id).start()))
  await areVoters(cluster)
  await cluster.settled()
  await assert.rejects(call(tls, 'getStatus', {}, 3), REVOKED)
  await lockkeeper(0, 'certs', 'revoke', 'name:monitor', '--undo')
  await call(tls, 'getStatus')
})

it('both keys of a removed node lose their rights', async () => {
  await call(certs('nodes/3/client'), 'listMembers')
  await lockkeeper(0, 'members', 'remove', '3')
  assert.match(await lockkeeper(0, 'certs', 'revoked'), /^node:3 +removed/m)
  await assert.rejects(call(certs('nodes/3/client'), 'removeMember', { id: 2 }), REVOKED)
  assert.match(await greet(certs('nodes/3/peer'), 3), /its certificates are revoked/)
})

it('a removed node stays shut out after a restore in which another node has its number', async () => {
  const [backup, file] = ['saved', 'node-3.yaml'].map((name) => join(cluster.directory, name))
  await lockkeeper(0, 'backup', backup)
  await Promise.all(cluster.nodes.map((node) => node.kill()))
  const node = { ...parse(readFileSync(file, 'utf8')).nodes[2], data: join(cluster.directory, 'restored') }
  writeFileSync(file, stringify({ cluster: { id: 'local-2' }, nodes: [node] }))
  renameSync(certs('nodes/3'), certs('removed'))
  await addNodeCertificates(file, 3, certs())
  assert.equal((await runCli(['restore', backup, '--config', file, '--node', '3'])).code, 0)
  await cluster.node(3).start()
  // This process has just read the removed node's files at that path, and would use them for another second.
  cpSync(certs('nodes/3/client'), certs('restored'), { recursive: true })
  await call(certs('restored'), 'getStatus', {}, 3)
  await assert.rejects(call(certs('removed/client'), 'getStatus', {}, 3), REVOKED)
})
