import assert from 'node:assert/strict'
import { once } from 'node:events'
import { describe, it } from 'node:test'
import { RawHttp2 } from '../../../scripts/attack/raw-http2.js'
import { ANONYMOUS_USER } from '../../../src/platform/port/connection.js'
import { displacedBy } from '../../../src/platform/port/connection-shares.js'
import { until } from '../../api/one-node.js'
import { portsForTests, type TestPort, WITH_ADDRESSES } from './test-port.js'

const portWith = portsForTests()

/** Resolves when a new connection from this address has a call in progress. */
async function busy(port: TestPort, address: string): Promise<RawHttp2> {
  const raw = RawHttp2.over(await port.silent(address))
  raw.write(raw.call('/test.Port/Wait', Buffer.from('1')))
  await until(() => port.connectionOf(raw)?.state === 'busy')
  return raw
}

describe('a port that is full of connections with calls', { timeout: 30_000, ...WITH_ADDRESSES }, () => {
  it('closes the newest of the user with the most for another user, until both have as many', async () => {
    const port = await portWith({ connectionsMax: 4 })
    const first: RawHttp2[] = []
    while (first.length < 4) first.push(await busy(port, '127.0.0.2'))
    for (let k = 0; k < 2; k++) await busy(port, '127.0.0.1')
    for (const address of ['127.0.0.1', '127.0.0.2']) await once(await port.silent(address), 'close')
    await until(() => first[2]!.isClosed && first[3]!.isClosed)
    assert.deepEqual([port.figures.connectionsClosed, port.figures.connectionsRefused], [2, 2])
  })

  it('does not close a new connection for the user with the most', async () => {
    const port = await portWith({ connectionsMax: 3 })
    for (let k = 0; k < 2; k++) await busy(port, '127.0.0.2')
    const socket = await port.silent()
    await until(() => port.figures.connections === 3)
    await port.silent('127.0.0.2')
    await until(() => port.figures.connectionsRefused === 1)
    assert.notEqual(port.connectionOf({ socket }), undefined)
  })

  it('closes a new connection for a user without any, if each has only one', async () => {
    const port = await portWith({ connectionsMax: 2 })
    await busy(port, '127.0.0.2')
    const closed = once(await port.silent('127.0.0.3'), 'close')
    await until(() => port.figures.connections === 2)
    await busy(port, '127.0.0.1')
    await closed
  })
})

describe('connections without a credential', () => {
  it('displace those of others only until they have an eighth', () => {
    const withAnonymous = (count: number) =>
      Array.from({ length: 80 }, (_, k) => ({ user: k < count ? ANONYMOUS_USER : 'name orders' }))
    assert.equal(displacedBy(ANONYMOUS_USER, withAnonymous(9))?.user, 'name orders')
    assert.equal(displacedBy(ANONYMOUS_USER, withAnonymous(10)), undefined)
  })
})
