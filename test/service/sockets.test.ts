import assert from 'node:assert/strict'
import { connect } from 'node:http2'
import { after, before, describe, it } from 'node:test'
import { FRAME, frame, RawHttp2, whole } from '../../scripts/attack/raw-http2.js'
import { DEFAULT_CLIENTS } from '../../src/platform/config.js'
import { connectionLimits } from '../../src/platform/port/index.js'
import { AttachRequest } from '../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { API_LIMITS } from '../../src/service/limits.js'
import { clientPortLimits } from '../../src/service/port-limits.js'
import { OneNode, until } from './one-node.js'
import { PLAIN_CLAIM, PLAIN_RELEASE } from './plain.js'

const ATTACH = '/lockkeeper.v1.Lockkeeper/Attach'

describe('the sockets of a node', () => {
  let node: OneNode
  before(async () => {
    node = await OneNode.start()
  })
  after(() => node.stop())

  const clientPort = async () => (await node.call('getStatus', {})).clientPort!

  it('are counted in its status, with their limits', async () => {
    const { clientPort, peerPort, descriptorsMax } = await node.call('getStatus', {})
    const places = connectionLimits(descriptorsMax, DEFAULT_CLIENTS.connectionsMax)
    assert.deepEqual([clientPort?.connections, clientPort?.calls], [1, 1])
    assert.equal(clientPort?.connectionsMax, places.clients)
    assert.equal(clientPort?.callsPerConnectionMax, API_LIMITS.callsPerConnectionMax)
    assert.deepEqual([peerPort?.connections, peerPort?.connectionsMax], [0, places.peers])
  })

  it('count nothing for streams whose last messages arrive together with their end', async () => {
    const raw = await RawHttp2.open(node.address)
    raw.acknowledgePings()
    const message = whole(AttachRequest.encode({ hello: undefined, requests: [] }).finish() as Buffer)
    for (let k = 0; k < 20; k++) {
      raw.write(raw.call(ATTACH))
      await until(async () => (await clientPort()).calls === 2)
      const messages = frame(FRAME.data, 0, raw.stream, Buffer.concat(Array<Buffer>(20).fill(message)))
      raw.write(messages, frame(FRAME.reset, 0, raw.stream, Buffer.from([0, 0, 0, 8])))
      await until(async () => (await clientPort()).calls === 1)
    }
    // Frames without a message count until their client has acknowledged a ping.
    await until(async () => (await clientPort()).bufferedBytes < 1_000)
    raw.close()
    await until(async () => (await clientPort()).connections === 1)
  })

  for (const [first, copies] of [
    ['é', 1],
    ['€', 2],
  ] as const)
    it(`count the text of a waiting call that begins with ${first} as ${copies} times its length`, async () => {
      const LENGTH = 16_000
      const session = await node.openSession()
      const claim = { ...PLAIN_CLAIM, session, seq: 1, names: [first] }
      const { token } = await node.call('acquire', { ...claim, slot: 0 })
      const waiting = node.call('acquire', { ...claim, slot: 1, data: first.padEnd(LENGTH) })
      await until(async () => (await node.call('getName', { name: first })).name?.waiterCount === 1)
      const counted = async () => Math.round((await clientPort()).bufferedBytes / LENGTH)
      assert.equal(await counted(), copies)
      await node.call('release', { ...PLAIN_RELEASE, session, slot: 0, seq: 2, token })
      await waiting
      await until(async () => (await counted()) === 0)
    })

  it('buffer incomplete frames up to a limit, without an effect on others', async () => {
    const session = await node.openSession()
    // Unlike a raw client it keeps to the windows of flow control, so HTTP/2 has no reason of its own to close the connection.
    const client = connect(`http://${node.address}`).on('error', () => undefined)
    const part = whole(Buffer.alloc(64_000), API_LIMITS.frameBytesMax)
    const headers = { ':method': 'POST', ':path': ATTACH, 'content-type': 'application/grpc' }
    for (let k = 0; k < 300; k++)
      client
        .request(headers)
        .on('error', () => undefined)
        .resume()
        .write(part)
    const claim = { ...PLAIN_CLAIM, session, slot: 1, seq: 1, names: ['a'], waitMs: 0 }
    assert.notEqual((await node.call('acquire', claim)).token, 0)
    await until(() => client.destroyed)
    await until(async () => (await clientPort()).connections === 1)
    await until(async () => (await clientPort()).bufferedBytes < 10_000)
    assert.ok((await clientPort()).connectionsClosed >= 1)
  })
})

it('a node with a small heap allows fewer calls in progress', () => {
  const calls = [160, 256, 768, 1_536, 4_096].map((mib) => clientPortLimits(2_048, mib * 2 ** 20).callsMax)
  assert.deepEqual(calls, [1_706, 2_730, 8_192, 16_384, 16_384])
})

describe('the descriptors of a process', () => {
  const cases: [number, ReturnType<typeof connectionLimits>][] = [
    [150, { peers: 18, operators: 18, clients: 41 }],
    [1_024, { peers: 128, operators: 128, clients: 640 }],
    [65_536, { peers: 256, operators: 256, clients: 2_048 }],
  ]
  for (const [descriptors, places] of cases) {
    it(`are shared out: ${descriptors} of them`, () => {
      assert.deepEqual(connectionLimits(descriptors, DEFAULT_CLIENTS.connectionsMax), places)
    })
  }
})

it('the port for clients keeps a spare call for renewals, and not for acquires', () => {
  const { essentialPaths } = clientPortLimits(2_048, 2 ** 30)
  const paths = ['KeepAlive', 'Acquire'].map((name) => `/lockkeeper.v1.Lockkeeper/${name}`)
  assert.deepEqual(
    paths.map((path) => essentialPaths.has(path)),
    [true, false],
  )
})
