import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { credentials, loadPackageDefinition, type ServiceClientConstructor } from '@grpc/grpc-js'
import { service as healthService } from 'grpc-health-check'
import { stringify } from 'yaml'
import { initCertificates } from '../../../src/cli/certificates/certificates.js'
import { connect } from '../../../src/client/index.js'
import { CredentialFiles } from '../../../src/platform/tls/credential-files.js'
import { AS_LOCALHOST } from '../platform/tls/certificates.js'
import { CallError, OneNode } from './one-node.js'

type ServiceClient = InstanceType<ServiceClientConstructor>

const TOKEN = 'secret'
const HASH = createHash('sha256').update(TOKEN).digest('hex')

describe('a node with TLS, for clients without a certificate', { timeout: 60_000 }, () => {
  let directory: string
  let tls: string
  let node: OneNode
  /** The first is the policy with which the cluster was founded. */
  let revision = 1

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
    node = await OneNode.inline(1, { tls: join(certs, 'nodes/1'), client })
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

  it('lets them check its health', async () => {
    const client = await healthClient()
    assert.deepEqual(await check(client), { status: 'SERVING' })
    client.close()
  })
})
