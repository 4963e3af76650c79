import assert from 'node:assert/strict'
import { connect as connectTcp } from 'node:net'
import { after, before, describe, it } from 'node:test'
import { gzipSync } from 'node:zlib'
import { connect } from '../../../../src/client/index.js'
import { GetNameRequest, GetNameResponse } from '../../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { OneNode, until } from '../../service/one-node.js'
import { type AdminRequest, ask, valuesIn } from './operator.js'

const TIMEOUT = { timeout: 60_000 }

describe('the port for operators', TIMEOUT, () => {
  let node: OneNode
  before(async () => {
    node = await OneNode.start()
  })
  after(() => node.stop())

  it('says that the node is alive and ready', async () => {
    for (const path of ['/livez', '/readyz'])
      assert.deepEqual(await ask(node.adminAddress, path), { status: 200, body: 'ok\n' })
    const { status, body } = await ask(node.adminAddress, '/readyz?verbose')
    assert.equal(status, 200)
    assert.match(body, /^\[\+\]loaded ok\n\[\+\]leader ok\n/)
    assert.match(body, /\[\+\]disk ok\n/)
    assert.match(body, /readyz check passed\n$/)
  })

  it('refuses other paths and methods', async () => {
    assert.equal((await ask(node.adminAddress, '/nothing')).status, 404)
    assert.equal((await ask(node.adminAddress, '/metrics', { method: 'POST' })).status, 405)
    assert.deepEqual(await ask(node.adminAddress, '/livez', { method: 'HEAD' }), { status: 200, body: '' })
  })

  it('shows how locks are waited for, held and lost, by the longest prefix of their names', async () => {
    const metricsOf = async (name: string) =>
      valuesIn((await ask(node.adminAddress, '/metrics')).body, `lockkeeper_${name}`)
    assert.deepEqual(await metricsOf('lock_queued_total'), {
      'prefix=""': 0,
      'prefix="orders/"': 0,
      'prefix="orders/eu/"': 0,
    })
    await using keeper = await connect(node.address)
    await using other = await connect(node.address)
    const held = await keeper.lock('orders/eu/1')
    const waiting = other.lock('orders/eu/1')
    await until(async () => (await metricsOf('waiting_requests'))['']! === 1)
    assert.ok((await metricsOf('longest_wait_seconds'))['']! < 10)
    await held.release()
    await (await waiting).release()
    await keeper.lock('users/7')
    assert.deepEqual(await metricsOf('lock_queued_total'), {
      'prefix=""': 0,
      'prefix="orders/"': 0,
      'prefix="orders/eu/"': 1,
    })
    const count = async (name: string) => (await metricsOf(`${name}_count`))['prefix="orders/eu/"']
    assert.deepEqual([await count('lock_wait_seconds'), await count('lock_hold_seconds')], [2, 2])
    const ended = Object.entries(await metricsOf('lock_ended_total')).filter(([, value]) => value > 0)
    assert.deepEqual(ended, [['prefix="orders/eu/",state="held",reason="released"', 2]])
    assert.deepEqual(
      [await metricsOf('waiting_requests'), await metricsOf('sessions')],
      [{ '': 0 }, { '': 2 }],
    )
  })

  it('counts renewals that come late, open watches, and requests for a release', async () => {
    const value = async (name: string) =>
      valuesIn((await ask(node.adminAddress, '/metrics')).body, `lockkeeper_${name}`)['']!
    const { session } = await node.call('openSession', { ttlMs: 3_000, label: '', key: 0 })
    const before = await value('late_renewals_total')
    await node.call('keepAlive', { session })
    assert.equal(await value('late_renewals_total'), before)
    await until(async () => {
      const { sessions } = await node.call('listSessions', { after: 0, pageSize: 100 })
      return sessions.find(({ id }) => id === session!.id)!.ttlLeftMs < 950
    })
    await node.call('keepAlive', { session })
    assert.equal(await value('late_renewals_total'), before + 1)

    await using keeper = await connect(node.address)
    await using _ = await keeper.lock('watched')
    const watch = keeper.watch('watched')
    await watch.next()
    assert.equal(await value('watches'), 1)
    await keeper.requestRelease('watched')
    assert.equal(await value('release_requests_total'), 1)
    await watch.return()
  })

  it('refuses a request that is too large before it has all of it', async () => {
    const [host, port] = node.adminAddress.split(':')
    const socket = connectTcp(Number(port), host)
    socket.on('error', () => undefined)
    socket.write('POST /lockkeeper.v1.Lockkeeper/GetStatus HTTP/1.1\r\nhost: localhost\r\n')
    socket.write(`content-type: application/json\r\ncontent-length: ${10 ** 9}\r\n\r\n`)
    const response = new Promise<Buffer>((resolve) => socket.once('data', resolve))
    while (!socket.destroyed && socket.bytesWritten < 300_000)
      await new Promise((resolve) => socket.write(Buffer.alloc(16_384, 32), resolve))
    assert.match(String(await response), /^HTTP\/1.1 413 /)
    socket.destroy()
  })

  it('serves the request that follows one that is too large', async () => {
    const [host, port] = node.adminAddress.split(':')
    const socket = connectTcp(Number(port), host)
    let received = ''
    socket.on('error', () => undefined).on('data', (piece) => (received += piece))
    socket.write('POST /lockkeeper.v1.Lockkeeper/GetStatus HTTP/1.1\r\nhost: localhost\r\n')
    socket.write(`content-type: application/json\r\ncontent-length: 1000000\r\n\r\n${' '.repeat(1_000_000)}`)
    socket.write('GET /livez HTTP/1.1\r\nconnection: close\r\n\r\n')
    await new Promise((resolve) => socket.once('close', resolve))
    assert.deepEqual(received.match(/HTTP\/1.1 \d+/g), ['HTTP/1.1 413', 'HTTP/1.1 200'])
  })

  it('closes the oldest connection when there are too many', async () => {
    const [host, port] = node.adminAddress.split(':')
    const sockets = Array.from({ length: 280 }, () => connectTcp(Number(port), host))
    let closed = 0
    for (const socket of sockets) socket.on('close', () => closed++).on('error', () => undefined)
    await until(() => closed >= 24)
    assert.equal((await ask(node.adminAddress, '/livez')).status, 200)
    for (const socket of sockets) socket.destroy()
  })
})

describe('a node without a leader', TIMEOUT, () => {
  it('is alive, and not ready', async () => {
    const node = await OneNode.start(3)
    assert.equal((await ask(node.adminAddress, '/livez')).status, 200)
    const { status, body } = await ask(node.adminAddress, '/readyz')
    assert.equal(status, 503)
    assert.match(body, /\[-\]leader failed: this node knows no leader/)
    await node.stop()
  })
})

describe('the calls of the contract with JSON', TIMEOUT, () => {
  let node: OneNode
  before(async () => {
    node = await OneNode.start()
  })
  after(() => node.stop())

  const call = async (name: string, request: object, options: AdminRequest = {}) => {
    const { status, body } = await ask(node.adminAddress, `/lockkeeper.v1.Lockkeeper/${name}`, {
      method: 'POST',
      json: JSON.stringify(request),
      ...options,
    })
    return {
      status,
      ...JSON.parse(body),
    }
  }

  it('acquire a lock, let another client wait for it, and release it', async () => {
    const [{ session }, { session: other }] = await Promise.all([
      call('OpenSession', { ttlMs: 30_000 }),
      call('OpenSession', { ttlMs: 30_000 }),
    ])
    const claim = { slot: 1, seq: 1, names: ['a'], mode: 'CLAIM_MODE_EXCLUSIVE' }
    const { status, token } = await call('Acquire', { ...claim, session })
    assert.deepEqual([status, token], [200, '1'])
    const waiting = call('Acquire', { ...claim, session: other })
    await until(async () => (await call('GetName', { name: 'a' })).name.waiterCount === 1)
    assert.equal((await call('Release', { session, slot: 1, seq: 2, token })).status, 200)
    assert.equal((await waiting).token, '4')
  })

  it('are refused in the form of the Connect protocol, with the details of the refusal', async () => {
    const { status, code, message, details } = await call('KeepAlive', { session: { id: 99, key: 1 } })
    assert.deepEqual([status, code], [404, 'not_found'])
    assert.match(message, /session/)
    assert.deepEqual(
      [details[0].type, details[0].debug.code],
      ['lockkeeper.v1.Refusal', 'REFUSAL_CODE_SESSION_UNKNOWN'],
    )
    assert.equal((await call('Attach', {})).code, 'unimplemented')
    const { code: unknown, message: reason } = await call('Acquire', { nmaes: [] })
    assert.deepEqual([unknown, /"nmaes" is unknown/.test(reason)], ['invalid_argument', true])
  })

  it('can’t be made by a web page of another site', async () => {
    assert.equal((await call('GetStatus', {}, { type: 'text/plain' })).status, 415)
    assert.equal((await call('GetStatus', {}, { host: 'evil.example:80' })).status, 403)
    assert.equal((await call('GetStatus', {}, { host: 'localhost:80' })).status, 200)
    // From another machine, the host could be a name of the node that its configuration does not have.
    for (const [origin, status] of [
      ['http://evil.example:7301', 403],
      ['null', 403],
      ['http://127.0.0.1:7302', 200],
    ] as const)
      assert.equal((await call('GetStatus', {}, { origin })).status, status, origin)
  })

  it('take and return protobuf as well, as Connect clients send it by default', async () => {
    const post = (name: string, body: Uint8Array) =>
      fetch(`http://${node.adminAddress}/lockkeeper.v1.Lockkeeper/${name}`, {
        method: 'POST',
        headers: { 'content-type': 'application/proto' },
        body: Buffer.from(body),
      })
    const response = await post('GetName', GetNameRequest.encode({ name: 'binary' }).finish())
    assert.equal(response.headers.get('content-type'), 'application/proto')
    const { name } = GetNameResponse.decode(new Uint8Array(await response.arrayBuffer()))
    assert.deepEqual([name?.name, name?.holderCount], ['binary', 0])
    const refused = await post('GetName', Buffer.from([0xff]))
    assert.deepEqual([refused.status, refused.headers.get('content-type')], [400, 'application/json'])
  })

  it('may have their content type in any case, and be compressed with gzip', async () => {
    const post = (body: Buffer, encoding: string) =>
      fetch(`http://${node.adminAddress}/lockkeeper.v1.Lockkeeper/GetName`, {
        method: 'POST',
        headers: { 'content-type': 'Application/JSON ; charset=UTF-8', 'content-encoding': encoding },
        body,
      })
    const json = Buffer.from('\ufeff{"name":"zipped"}')
    assert.equal((await (await post(gzipSync(json), 'GZIP')).json()).name.name, 'zipped')
    assert.match((await (await post(json, 'gzip')).json()).message, /is not gzip/)
    assert.match(await (await post(json, 'br')).text(), /content-encoding must be identity or gzip/)
    assert.equal((await post(gzipSync(Buffer.alloc(10_000_000, ' ')), 'gzip')).status, 413)
  })

  it('are refused if they are too large', async () => {
    const { status, code, details } = await call('Finish', { key: 'k', result: 'x'.repeat(2 ** 20) })
    assert.deepEqual([status, code, details[0].debug.code], [413, 'resource_exhausted', 'REFUSAL_CODE_LIMIT'])
    const { message } = await call('SetAccessPolicy', { policy: { roles: Array(2_048).fill({}) } })
    assert.match(message, /roles must have 0 to 1000 elements/)
    const digits = await call('ListSessions', { after: '9'.repeat(100) })
    assert.match(digits.message, /the request is not a lockkeeper.v1.ListSessionsRequest/)
    assert.equal((await call('GetStatus', {})).status, 200)
  })

  it('end at the deadline of the client, and keep their place in the queue', async () => {
    const { session } = await call('OpenSession', { ttlMs: 30_000 })
    const { token } = await call('Acquire', { session, slot: 1, seq: 1, names: ['b'] })
    const again = { session, slot: 2, seq: 1, names: ['b'], mode: 'CLAIM_MODE_EXCLUSIVE' }
    const { status, code } = await call('Acquire', again, { timeoutMs: 300 })
    assert.deepEqual([status, code], [504, 'deadline_exceeded'])
    const repeated = call('Acquire', again)
    await call('Release', { session, slot: 1, seq: 2, token })
    assert.equal(Number((await repeated).token), Number(token) + 3)
  })
})
