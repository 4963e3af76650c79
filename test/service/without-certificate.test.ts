import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { credentials, loadPackageDefinition, type ServiceClientConstructor, status } from '@grpc/grpc-js'
import { service as healthService } from 'grpc-health-check'
import { stringify } from 'yaml'
import { initCertificates } from '../../src/cli/certificates/certificates.js'
import { connect } from '../../src/client/index.js'
import { CredentialFiles } from '../../src/platform/tls/credential-files.js'
import { AS_LOCALHOST } from '../tls/certificates.js'
import { CallError, OneNode, refusalOf, until } from './one-node.js'

type ServiceClient = InstanceType<ServiceClientConstructor>

const TOKEN = 'secret'
const HASH = createHash('sha256').update(TOKEN).digest('hex')

describe('a node with TLS, for clients without a certificate', { timeout: 60_000 }, () => {
  let directory: string
  let tls: string
  let node: OneNode
  let revision = 0

  before(async () => {
    directory = await mkdtemp(join(tmpdir(), 'lockkeeper-'))
    const config = join(directory, 'cluster.yaml')
    const certs = join(directory, 'certs')
    const nodes = [{ id: 1, peer: '127.0.0.1:1', client: '127.0.0.1:2', data: 'data' }]
    await writeFile(config, stringify({ cluster: { id: 'test' }, nodes }))
    const { ca, context } = new CredentialFiles(await initCertificates(config, certs)).current()
    tls = join(directory, 'ca-only')
    await mkdir(tls)
    await writeFile(join(tls, 'ca.crt'), ca)
    const client = credentials.createFromSecureContext(context)
    node = await OneNode.start(1, { tls: join(certs, 'nodes/1'), client })
  })
  after(async () => {
    await node.stop()
    await rm(directory, { recursive: true })
  })

  /** Access control is enabled, and these are the hashes of all tokens. */
  async function setTokens(...hashes: string[]): Promise<void> {
    const tokens = hashes.map((hash) => ({ hash, user: 'billing' }))
    const users = [{ name: 'billing', roles: ['admin'] }]
    const policy = { enabled: true, roles: [], users, tokens }
    revision = await new Promise((resolve, reject) =>
      node.client.setAccessPolicy({ policy, ifRevision: revision }, (error, response) =>
        error === null ? resolve(response.revision) : reject(new CallError(error)),
      ),
    )
  }

  const attempt = () => connect(node.address, { tls, token: TOKEN, connectTimeoutMs: 10_000 })

  it('says that tokens are not accepted, also after the last one was revoked', async () => {
    const refused = { code: 'UNAUTHENTICATED', message: /accepts no tokens now; use a certificate/ }
    await assert.rejects(attempt(), refused)
    await setTokens(HASH)
    const keeper = await attempt()
    assert.equal(keeper.session.state, 'held')
    await keeper.close()
    await setTokens()
    await assert.rejects(attempt(), refused)
  })

  async function healthClient(): Promise<ServiceClient> {
    const loaded = loadPackageDefinition({ 'grpc.health.v1.Health': healthService }) as never
    const { Health } = (loaded as { grpc: { health: { v1: { Health: ServiceClientConstructor } } } }).grpc
      .health.v1
    const tlsCredentials = credentials.createSsl(await readFile(join(tls, 'ca.crt')))
    return new Health(node.address, tlsCredentials, { ...AS_LOCALHOST, 'grpc.use_local_subchannel_pool': 1 })
  }

  const check = (client: ServiceClient) =>
    new Promise((resolve, reject) =>
      client.Check!({ service: '' }, (error: never, response: unknown) =>
        error === null ? resolve(response) : reject(new CallError(error)),
      ),
    )

  it('offers nothing while it accepts no tokens, not even health', async () => {
    const client = await healthClient()
    assert.equal((await refusalOf(check(client))).code, 'UNAUTHENTICATED')
    await setTokens(HASH)
    assert.deepEqual(await check(client), { status: 'SERVING' })
    client.close()
  })

  it('lets them check its health, but keep few watches of it open', async () => {
    await setTokens(HASH)
    const { connectionsMax } = (await node.call('getStatus', {})).clientPort!
    const watchesMax = Math.ceil(connectionsMax / 8)
    const clients = await Promise.all(Array.from({ length: watchesMax / 400 + 1 }, healthClient))
    const refused: status[] = []
    let watches = 0
    for (let k = 0; k < watchesMax + 10; k++)
      clients[k % clients.length]!.Watch!({ service: '' })
        .on('data', () => watches++)
        .on('error', ({ code }: { code: status }) => refused.push(code))
    await until(() => watches + refused.length === watchesMax + 10)
    assert.deepEqual(refused, Array(10).fill(status.UNIMPLEMENTED))
    assert.deepEqual(await check(clients[0]!), { status: 'SERVING' })
    for (const client of clients) client.close()
  })
})
