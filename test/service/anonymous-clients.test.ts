import assert from 'node:assert/strict'
import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { connect as connectHttp2 } from 'node:http2'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, it } from 'node:test'
import { connect as connectTls } from 'node:tls'
import { credentials } from '@grpc/grpc-js'
import { stringify } from 'yaml'
import {
  END_HEADERS,
  END_STREAM,
  FRAME,
  frame,
  openSocket,
  RawHttp2,
  whole,
} from '../../scripts/attack/raw-http2.js'
import { initCertificates } from '../../src/cli/certificates/certificates.js'
import { DEFAULT_CLIENTS } from '../../src/platform/config.js'
import { ANONYMOUS_CALLS_MAX } from '../../src/platform/port/grpc-connections.js'
import { STREAMS_PER_TURN } from '../../src/platform/port/session-end.js'
import { CredentialFiles, type Credentials } from '../../src/platform/tls/credential-files.js'
import { UserConnection, WorkQueue } from '../../src/platform/work-queue.js'
import { OpenSessionRequest, WatchRequest } from '../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { ask } from '../gateway/admin/operator.js'
import { TestIssuer } from '../platform/jwt/issuer.js'
import { RawCall } from '../platform/port/test-port.js'
import { OneNode, until } from './one-node.js'

const OPEN_SESSION = '/lockkeeper.v1.Lockkeeper/OpenSession'
const CLIENTS = { ...DEFAULT_CLIENTS, connectionsMax: 32 }
/** Three quarters of the connections, less a sixteenth of those. */
const ADMITTED_PER_ADDRESS = 23

describe('clients without a credential', { timeout: 60_000 }, () => {
  let issuer: TestIssuer
  let node: OneNode
  let authority: Credentials['ca']

  beforeEach(async () => {
    issuer = await TestIssuer.create('ES256')
    const [config, certs] = [join(issuer.directory, 'cluster.yaml'), join(issuer.directory, 'certs')]
    const nodes = [{ id: 1, peer: '127.0.0.1:1', client: '127.0.0.1:2', data: 'data' }]
    await writeFile(config, stringify({ cluster: { id: 'test' }, nodes }))
    const { ca, key, cert } = new CredentialFiles(await initCertificates(config, certs)).current()
    authority = ca
    const client = credentials.createSsl(Buffer.from(ca), Buffer.from(key!), Buffer.from(cert!))
    node = await OneNode.start(1, {
      jwt: issuer.config,
      tls: join(certs, 'nodes/1'),
      client,
      clients: CLIENTS,
    })
  })
  afterEach(async () => {
    await node.stop()
    await issuer.remove()
  })

  async function secureSocket() {
    const socket = connectTls({
      socket: await openSocket(node.address),
      rejectUnauthorized: false,
      ALPNProtocols: ['h2'],
    })
    await once(socket, 'secureConnect')
    return socket
  }

  /** Resolves when the headers of a reply have arrived. Its message waits for a window. */
  async function leaveUnread(checks: number): Promise<RawHttp2> {
    const raw = RawHttp2.over(await secureSocket(), 0)
    raw.write(
      ...Array.from({ length: checks }, () => raw.call('/grpc.health.v1.Health/Check', Buffer.alloc(0))),
    )
    await until(() => raw.receivedBytes > 60)
    return raw
  }

  /** Returns a function that starts calls, always on the same connection. */
  async function connectionWithToken(sub = 'orders'): Promise<(method: string) => RawCall> {
    const socket = await secureSocket()
    const session = connectHttp2(`https://${node.address}`, { createConnection: () => socket })
    session.on('error', () => undefined)
    const headers = {
      ':method': 'POST',
      'content-type': 'application/grpc',
      authorization: `Bearer ${await issuer.token({ sub })}`,
    }
    return (method) =>
      new RawCall(session.request({ ...headers, ':path': `/lockkeeper.v1.Lockkeeper/${method}` }))
  }

  /** Returns a function that calls `GetStatus`, always on the same connection. */
  async function callerWithToken(sub?: string): Promise<() => Promise<string>> {
    const start = await connectionWithToken(sub)
    return () => start('GetStatus').send(Buffer.alloc(0)).end().read().status
  }

  it('get nothing done by a request whose token shows that their user has no room', async () => {
    const opening = Buffer.from(OpenSessionRequest.encode({ ttlMs: 60_000, label: '', key: 0 }).finish())
    const watch = Buffer.from(WatchRequest.encode({ name: 'a' }).finish())
    let opened = 0
    for (; opened < CLIENTS.connectionsMax; opened++) {
      const start = await connectionWithToken()
      // The watch keeps the connection from being idle.
      if (opened < ADMITTED_PER_ADDRESS) await once(start('Watch').send(watch).end().stream, 'data')
      if ((await start('OpenSession').send(opening).end().read().status) !== 'OK OK') break
    }
    assert.equal(opened, ADMITTED_PER_ADDRESS)
    const { session } = await node.call('openSession', { ttlMs: 60_000, label: '', key: 0 })
    assert.equal(session!.id, opened + 1)
  })

  it('share their time as one user, while each name in a certificate or a token has its own', async (t) => {
    const { mock } = t.mock.method(WorkQueue.prototype, 'add')
    const assertRunsAs = async (user: string, call: () => Promise<unknown>): Promise<void> => {
      mock.resetCalls()
      await call()
      const owners = mock.calls.map(({ arguments: [owner] }) => owner)
      assert.ok(!owners.some((owner) => typeof owner === 'string'), 'no owner is only an address')
      assert.ok(
        owners.some((owner) => owner instanceof UserConnection && owner.user === user),
        user,
      )
    }
    const request = { credentials: { ca: authority }, token: await issuer.token({ sub: 'monitor' }) }
    await assertRunsAs('name admin', () => node.call('getStatus', {}))
    await assertRunsAs('name billing', await callerWithToken('billing'))
    await assertRunsAs('name monitor', () => ask(node.adminAddress, '/metrics', request))
    await assertRunsAs('anonymous', () => leaveUnread(1))
  })

  it('are closed to make room if they leave replies unread, before an idle client with a token', async () => {
    const call = await callerWithToken()
    assert.equal(await call(), 'OK OK')
    const oldest = await leaveUnread(1)
    for (let k = 0; k < CLIENTS.connectionsMax; k++) await leaveUnread(1)
    assert.equal(await oldest.closed(10_000), true)
    assert.equal(await call(), 'OK OK')
  })

  it('get nothing done by a request that is handled after the port has cut their connection', async () => {
    const body = OpenSessionRequest.encode({ ttlMs: 60_000, label: '', key: 0 }).finish()
    for (let attempt = 0; attempt < 5; attempt++) {
      const raw = RawHttp2.over(await secureSocket())
      // The streams of a connection are destroyed in several turns.
      const streams = Array.from({ length: 3 * STREAMS_PER_TURN }, () => {
        raw.write(raw.call(OPEN_SESSION), frame(FRAME.data, 0, raw.stream, whole(Buffer.from(body))))
        return raw.stream
      })
      await until(async () => (await node.call('getStatus', {})).clientPort!.calls > streams.length)
      const trailers = frame(FRAME.headers, END_HEADERS | END_STREAM, 1, Buffer.alloc(0))
      raw.write(frame(FRAME.data, END_STREAM, raw.stream, Buffer.alloc(0)), trailers)
      assert.equal(await raw.closed(10_000), true)
    }
    const { session } = await node.call('openSession', { ttlMs: 60_000, label: '', key: 0 })
    assert.equal(session!.id, 1)
  })

  it('can keep only a few calls open', async () => {
    await leaveUnread(ANONYMOUS_CALLS_MAX + 10)
    await until(async () => (await node.call('getStatus', {})).clientPort!.callsRefused === 10)
  })
})
