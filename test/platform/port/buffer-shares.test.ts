import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { dataFrames, RawHttp2, whole } from '../../../scripts/attack/raw-http2.js'
import { closingOrder } from '../../../src/platform/port/buffer-shares.js'
import { CALL_BYTES } from '../../../src/platform/port/limits.js'
import { until } from '../../service/one-node.js'
import { portsForTests, type TestPort, WITH_ADDRESSES } from './test-port.js'

const portWith = portsForTests()
const LIMITS = { connectionsMax: 32, connectionsPerAddressMax: 32, bufferedBytesMax: 1_000_000 }
const SMALL = { count: 18, bytes: 50_000 }

/** Resolves when the port has buffered about this much for a new connection, in an unfinished message. */
async function holding(port: TestPort, bytes: number, localAddress?: string): Promise<RawHttp2> {
  const raw = RawHttp2.over(await port.silent(localAddress))
  raw.write(raw.call('/test.Port/Listen'), dataFrames(1, whole(Buffer.alloc(bytes - CALL_BYTES), 400_000)))
  await until(() => (port.connectionOf(raw)?.receivedBytes ?? 0) >= bytes)
  return raw
}

async function manyHolding(port: TestPort, localAddress?: string): Promise<RawHttp2[]> {
  const raws: RawHttp2[] = []
  while (raws.length < SMALL.count) raws.push(await holding(port, SMALL.bytes, localAddress))
  return raws
}

describe('a port whose buffers are full', { timeout: 30_000 }, () => {
  it(
    'closes connections of the user with the most, even if another has a larger and older one',
    WITH_ADDRESSES,
    async () => {
      const port = await portWith(LIMITS)
      const large = await holding(port, 80_000)
      const small = await manyHolding(port, '127.0.0.2')
      await holding(port, SMALL.bytes, '127.0.0.2')
      await until(() => port.figures.connectionsClosed === 1)
      assert.notEqual(port.connectionOf(large), undefined)
      await until(() => small.some(({ isClosed }) => isClosed))
    },
  )

  it('lets a large message pass, and closes connections of the same user that have had their data for longer', async () => {
    const port = await portWith(LIMITS)
    const client = await port.client()
    const call = client.call('Listen').send(Buffer.alloc(1)).read()
    await until(() => port.messages === 1)
    const small = await manyHolding(port)
    call.send(Buffer.alloc(300_000))
    await until(() => port.messages === 2 || client.isClosed)
    assert.equal(client.isClosed, false)
    await until(() => small.some(({ isClosed }) => isClosed))
  })
})

describe('the order of closing', () => {
  const use = (user: string, bufferedBytes: number, fillOrder: number) => ({ user, bufferedBytes, fillOrder })

  it('goes on to another user as soon as that one has the most', () => {
    const all = [use('a', 40, 1), use('a', 30, 2), use('a', 30, 3), use('b', 50, 4)]
    assert.deepEqual(
      closingOrder(all, 0).map(({ fillOrder }) => fillOrder),
      [1, 2, 4, 3],
    )
  })

  it('counts only what connections have beyond their reserved bytes', () => {
    const many = Array.from({ length: 100 }, (_, k) => use('many', k === 0 ? 11 : 10, k))
    const large = use('one', 50, 100)
    assert.deepEqual(closingOrder([...many, large], 10), [large, many[0]])
  })

  it('spares an old connection with little data if a new one has most of it', () => {
    const all = [use('a', 10, 1), use('a', 10, 2), use('a', 100, 3)]
    assert.equal(closingOrder(all, 0)[0], all[2])
  })
})
