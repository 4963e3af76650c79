import assert from 'node:assert/strict'
import { once } from 'node:events'
import { rm } from 'node:fs/promises'
import { describe, it, type TestContext } from 'node:test'
import { connect } from 'node:tls'
import { Client, credentials, status } from '@grpc/grpc-js'
import { RawHttp2 } from '../../../scripts/attack/raw-http2.js'
import { CredentialFiles } from '../../../src/platform/tls/credential-files.js'
import { until } from '../../service/one-node.js'
import { TestCertificates } from '../../tls/certificates.js'
import { portsForTests, type TestPort, WITH_ADDRESSES } from './test-port.js'

const portWith = portsForTests()
const LIMITS = { connectionsMax: 16, connectionsPerAddressMax: 16, callsMax: 1_000 }
const ADMITTED_MAX = 15

/** Resolves when the port has the call, or has closed the connection. */
async function withCall(port: TestPort, raw: RawHttp2): Promise<RawHttp2> {
  raw.write(raw.call('/test.Port/Wait', Buffer.from('1')))
  await until(() => raw.isClosed || port.connectionOf(raw)?.state === 'busy')
  return raw
}

async function openMany(count: number, open: () => Promise<RawHttp2>): Promise<RawHttp2[]> {
  const raws: RawHttp2[] = []
  while (raws.length < count) raws.push(await open())
  return raws
}

const isOpenAt = (port: TestPort) => (raw: RawHttp2) => port.connectionOf(raw) !== undefined

describe('a port that is full of connections with calls', { timeout: 30_000, ...WITH_ADDRESSES }, () => {
  const from = (port: TestPort, address: string) => async () =>
    withCall(port, RawHttp2.over(await port.silent(address)))

  it('closes the newest of the user with the most for another user, until both have about as many', async () => {
    const port = await portWith(LIMITS)
    const first = await openMany(ADMITTED_MAX, from(port, '127.0.0.2'))
    const second = await openMany(10, from(port, '127.0.0.1'))
    assert.deepEqual(first.filter(isOpenAt(port)), first.slice(0, 8))
    assert.deepEqual(second.filter(isOpenAt(port)), second.slice(0, 7))
  })

  it('passes on no request of a connection for which there is no room', async () => {
    const port = await portWith(LIMITS)
    await openMany(ADMITTED_MAX, from(port, '127.0.0.1'))
    const raw = RawHttp2.over(await port.silent())
    raw.write(raw.call('/test.Port/Listen', Buffer.from('1')))
    assert.equal(await raw.closed(10_000), true)
    assert.equal(port.messages, 0)
  })

  it('closes none of them for connections that send nothing', async () => {
    const port = await portWith(LIMITS)
    const raws = await openMany(ADMITTED_MAX, from(port, '127.0.0.1'))
    for (let k = 2; k < 12; k++) await port.silent(`127.0.0.${k}`)
    await until(() => port.figures.connectionsClosed === 9)
    assert.ok(raws.every(isOpenAt(port)))
  })

  it('lets the client of a closed connection repeat its call', async (t) => {
    const port = await portWith(LIMITS)
    await openMany(ADMITTED_MAX - 1, from(port, '127.0.0.1'))
    const client = new Client(port.address, credentials.createInsecure())
    t.after(() => client.close())
    const asItIs = (bytes: Buffer): Buffer => bytes
    const call = client.makeBidiStreamRequest('/test.Port/Listen', asItIs, asItIs)
    call.write(Buffer.alloc(1))
    await once(call, 'data')
    const [[{ code }]] = await Promise.all([once(call, 'error'), from(port, '127.0.0.2')()])
    assert.equal(status[code], 'UNAVAILABLE')
  })
})

describe('a port with TLS that is full of connections with calls', { timeout: 30_000 }, () => {
  async function securePort(t: TestContext, limits = LIMITS) {
    const certificates = await TestCertificates.create()
    t.after(() => rm(certificates.root, { recursive: true }))
    const files = new CredentialFiles(await certificates.issue())
    const port = await portWith(limits, { credentials: files, refusalWithoutCertificate: () => undefined })
    const as = async (name?: string) => {
      const { cert, key } = new CredentialFiles(await certificates.issue(undefined, name)).current()
      const credential = name === undefined ? {} : { cert, key }
      return async () => {
        const options = { ...credential, rejectUnauthorized: false, ALPNProtocols: ['h2'] }
        return await withCall(port, RawHttp2.over(connect({ ...options, socket: await port.silent() })))
      }
    }
    return { port, as }
  }

  for (const higher of ['connectionsMax', 'connectionsPerAddressMax'])
    it(`makes room for another name, but not for more of the same, even if ${higher} is higher`, async (t) => {
      const { port, as } = await securePort(t, { ...LIMITS, [higher]: 64 })
      const raws = await openMany(ADMITTED_MAX + 3, await as('orders'))
      assert.deepEqual(raws.filter(isOpenAt(port)), raws.slice(0, ADMITTED_MAX))
      const other = await (await as('billing'))()
      assert.deepEqual([...raws, other].filter(isOpenAt(port)), [...raws.slice(0, ADMITTED_MAX - 1), other])
    })

  it('closes none of them for a client without a credential, and that one for the next client', async (t) => {
    const { port, as } = await securePort(t)
    const raws = await openMany(ADMITTED_MAX, await as('orders'))
    const anonymous = await (await as())()
    assert.ok([...raws, anonymous].every(isOpenAt(port)))
    const other = await (await as('billing'))()
    assert.deepEqual([anonymous, other].filter(isOpenAt(port)), [other])
  })
})
