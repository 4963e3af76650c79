import assert from 'node:assert/strict'
import { copyFile } from 'node:fs/promises'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { promisify } from 'node:util'
import { credentials } from '@grpc/grpc-js'
import { LockkeeperClient } from '../../../scripts/measure/grpc-client.js'
import { Authority } from '../../../src/cli/certificates/authority.js'
import { addClientCertificate } from '../../../src/cli/certificates/certificates.js'
import { LocalCluster } from '../../../src/cli/local-cluster/local-cluster.js'
import { ConnectError, connect } from '../../../src/client/index.js'
import { encodeHello, type Hello } from '../../../src/cluster/transport/hello.js'
import { PeerIdentity } from '../../../src/cluster/transport/index.js'
import { CredentialFiles } from '../../../src/platform/tls/credential-files.js'
import type {
  KeepAliveRequest,
  KeepAliveResponse,
  OpenSessionRequest,
  OpenSessionResponse,
} from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { fullTest } from '../../support/full-run.js'
import { runCli } from '../../support/harness/cli.js'
import { assertNothingLost, Load } from '../../support/harness/load.js'
import { rawPeer } from '../../unit/cluster/transport/raw-peer.js'
import { AS_LOCALHOST } from '../../unit/platform/tls/certificates.js'

const ELSEWHERE = { address: '', configIndex: 0, level: 1, disk: 1, lastIndex: 0, foundingId: 0 }

test('with TLS, a cluster serves only clients with a certificate for clients, and nodes only hear the node that a certificate names', {
  timeout: 120_000,
}, async () => {
  await using cluster = await LocalCluster.start({ isSecure: true })
  await using keeper = await connect(cluster.addresses, { tls: cluster.tls })
  await using lock = await keeper.lock('a')
  assert.ok(lock.token > 0)
  const options = { connectTimeoutMs: 500 }
  await assert.rejects(connect(cluster.addresses, { ...options, tls: '' }), ConnectError)
  const peer = (node: number): string => join(cluster.directory, `certs/nodes/${node}/peer`)
  const own = join(cluster.directory, 'mixed')
  await Authority.create(own, 'other').then((other) =>
    other.issue(join(own, 'client'), { name: 'x', names: [], isServer: false }),
  )
  await copyFile(join(cluster.tls, 'ca.crt'), join(own, 'client/ca.crt'))
  await assert.rejects(connect(cluster.addresses, { ...options, tls: join(own, 'client') }), ConnectError)
  await assert.rejects(connect(cluster.addresses, { ...options, tls: peer(1) }), ConnectError)

  await assertKeyIsBound(cluster)

  const greet = (
    directory: string | undefined,
    from: number,
    purpose?: Hello['purpose'],
    node = 1,
  ): Promise<string> => {
    const identity = new PeerIdentity(
      directory === undefined ? undefined : new CredentialFiles(directory),
      'local',
    )
    const hello = encodeHello({ clusterId: 'local', from, to: 1, ...ELSEWHERE }, purpose)
    return rawPeer(cluster.peerAddresses[node - 1]!, [hello], identity).ended
  }
  // It trusts the node, so that the node is the one that refuses.
  const client = await addClientCertificate('intruder', join(cluster.directory, 'certs'))
  await copyFile(join(peer(1), 'ca.crt'), join(client, 'ca.crt'))
  for (const purpose of ['replication', 'recovery'] as const) {
    assert.match(await greet(peer(3), 2, purpose), /its certificate is for .*node\/3, and not for .*node\/2/)
    assert.match(
      await greet(peer(2), 2, purpose, 3),
      /its certificate is for .*node\/3, and not for .*node\/1/,
    )
    for (const directory of [undefined, client])
      assert.match(await greet(directory, 2, purpose), /TLS|closed the connection|ECONNRESET|EPIPE/)
  }
  assert.match(await greet(peer(2), 2), /node 2/, 'the right certificate, but another disk')
})

/** Knowing the key of a session is not enough for another client. */
async function assertKeyIsBound(cluster: LocalCluster): Promise<void> {
  const thief = await addClientCertificate('thief', join(cluster.directory, 'certs'))
  const [own, other] = [cluster.tls, thief].map((directory) => {
    const { context } = new CredentialFiles(directory).current()
    return new LockkeeperClient(
      cluster.clientAddress(1),
      credentials.createFromSecureContext(context),
      AS_LOCALHOST,
    )
  }) as [LockkeeperClient, LockkeeperClient]
  const open = promisify(own.openSession.bind(own)) as Call<OpenSessionRequest, OpenSessionResponse>
  const { session } = await open({ ttlMs: 60_000, label: '', key: 0 })
  const renewals = [own, other].map((client) => {
    const keepAlive = promisify(client.keepAlive.bind(client)) as Call<KeepAliveRequest, KeepAliveResponse>
    return keepAlive({ session })
  }) as [Promise<KeepAliveResponse>, Promise<KeepAliveResponse>]
  assert.equal((await renewals[0]).ttlMs, 60_000)
  await assert.rejects(renewals[1], /belongs to another|key/)
  own.close()
  other.close()
}

type Call<Request, Response> = (request: Request) => Promise<Response>

fullTest(
  'authorities and certificates are replaced under load without a failed request',
  {
    timeout: 240_000,
  },
  async (t: TestContext) => {
    await using cluster = await LocalCluster.start({ isSecure: true })
    const { directory, tls } = cluster
    process.env.LOCKKEEPER_TLS = tls
    try {
      await using load = await Load.start(cluster)
      for (const step of ['trust', 'issue', 'retire']) {
        const { code, stderr } = await runCli([
          'certs',
          'rotate',
          step,
          '--directory',
          join(directory, 'certs'),
        ])
        assert.equal(code, 0, stderr)
        for (const address of cluster.clientAddresses) {
          // Another spelling of the directory, so that this shares neither files nor connections with the load.
          await using keeper = await connect(address, { tls: `${tls}/../../${step}/../clients/admin` })
          await keeper.withLock(step, () => {})
        }
        await load.progress()
      }
      // Every connection is made again, with the new certificates only.
      for (const node of cluster.nodes) {
        await node.stop()
        await node.start()
        await cluster.settled()
        await load.progress()
      }
      await assertNothingLost(t, load)
    } finally {
      delete process.env.LOCKKEEPER_TLS
    }
    for (const node of cluster.nodes) assert.doesNotMatch(node.output(), /new certificates are not used/)
  },
)
