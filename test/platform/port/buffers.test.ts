import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { gzipSync } from 'node:zlib'
import type { ServerDuplexStream } from '@grpc/grpc-js'
import { FRAME, frame, RawHttp2, whole } from '../../../scripts/attack/raw-http2.js'
import { until } from '../../service/one-node.js'
import { portsForTests, type RawClient } from './test-port.js'

const TIMEOUT = { timeout: 20_000 }
const portWith = portsForTests()

async function isServed(client: RawClient): Promise<void> {
  assert.match(await client.call('Bytes').send(Buffer.from('1')).end().read().status, /^OK/)
}

describe('calls without a request', TIMEOUT, () => {
  it('count as buffered data, unlike calls that wait for their reply', async () => {
    const port = await portWith({ bufferedBytesMax: 500_000, callsMax: 1_000 })
    const [silent, waiting] = [await port.client(), await port.client()]
    // One by one, because each counts until its end has arrived.
    for (let k = 1; k <= 40; k++) {
      waiting.call('Wait').send(Buffer.from('1')).end()
      await until(() => port.figures.calls === k)
    }
    for (let k = 0; k < 40; k++) silent.call('Listen')
    await silent.closed
    await isServed(waiting)
  })

  it('include those that have sent their only message, and do not end', async () => {
    const client = await (await portWith({ bufferedBytesMax: 500_000, callsMax: 1_000 })).client()
    for (let k = 0; k < 40; k++) client.call('Wait').send(Buffer.from('1'))
    await client.closed
  })
})

describe('the statuses that were sent together', TIMEOUT, () => {
  it('count as buffered data for as long as their connection lasts, but not those sent one by one', async () => {
    const port = await portWith()
    const client = await port.client()
    const started: ServerDuplexStream<Buffer, Buffer>[] = []
    port.onListen = (call) => started.push(call)
    const refuse = async (count: number): Promise<void> => {
      const calls = Array.from({ length: count }, () => client.call('Listen').read())
      await until(() => started.length === count)
      for (const call of started.splice(0)) call.emit('error', { code: 5, details: 'x'.repeat(2_000) })
      for (const call of calls) await call.end().status
      await until(() => port.figures.calls === 0)
    }
    for (let k = 0; k < 20; k++) await refuse(1)
    assert.equal(port.figures.bufferedBytes, 0)
    await refuse(20)
    assert.ok(port.figures.bufferedBytes > 20 * 2_000, `${port.figures.bufferedBytes} bytes`)
    client.destroy()
    await until(() => port.figures.bufferedBytes === 0)
  })
})

describe('incomplete messages', TIMEOUT, () => {
  it('are refused as soon as they announce more than the limit', async () => {
    const client = await (await portWith()).client()
    const call = client.call('Bytes').send(Buffer.alloc(0), 500_001).read()
    assert.match(await call.status, /^UNAVAILABLE LIMIT: a message of \d+ bytes; the limit is 500000/)
  })

  it('are refused once, however many pieces follow', async () => {
    const port = await portWith({ messageBytesMax: () => 1_000 })
    const raw = await RawHttp2.open(port.address)
    const pieces = [whole(Buffer.alloc(1_100), 50_000), ...Array<Buffer>(10).fill(Buffer.alloc(200))]
    raw.write(raw.call('/test.Port/Bytes'), ...pieces.map((piece) => frame(FRAME.data, 0, raw.stream, piece)))
    await until(() => port.figures.callsRefused > 0)
    await isServed(await port.client())
    assert.equal(port.figures.callsRefused, 1)
    raw.close()
  })

  it('end their call after a timeout, and so do calls without a request', async () => {
    const port = await portWith()
    const client = await port.client()
    await isServed(client)
    const calls = [
      client.call('Bytes').send(Buffer.alloc(100), 200).read(),
      client.call('Bytes').read(),
      // The request has arrived, but not its end.
      client.call('Bytes').send(Buffer.from('1')).read(),
      client.call('Listen').send(Buffer.alloc(100)).send(Buffer.alloc(100), 200).read(),
    ]
    await until(() => port.figures.calls === calls.length && port.figures.bufferedBytes >= 200)
    await port.clock.pass(12_000)
    for (const call of calls)
      assert.match(await call.status, /^DEADLINE_EXCEEDED the request was not complete/)
    // The calls end even if the clients don't end them.
    await port.clock.pass(4_000)
    await until(() => port.figures.calls === 0)
    assert.equal(port.figures.bufferedBytes, 0)
  })

  it('have no timeout any more once they are complete', async () => {
    const port = await portWith()
    const client = await port.client()
    const call = client.call('Listen').send(Buffer.alloc(1_000)).send(Buffer.alloc(40_000)).read()
    client.call('Wait').send(Buffer.from('1')).end()
    await until(() => port.figures.calls === 2 && port.figures.bufferedBytes < 1_000)
    await port.clock.pass(60_000)
    assert.match(await call.end().status, /^OK/)
    assert.equal(port.figures.calls, 1)
  })

  it('of one connection have a common limit: beyond it the connection is closed', async () => {
    const port = await portWith()
    const [greedy, other] = [await port.client(), await port.client()]
    for (let k = 0; k < 10; k++) greedy.call('Bytes').send(Buffer.alloc(150_000), 400_000)
    await greedy.closed
    await isServed(other)
    await until(() => port.figures.bufferedBytes === 0)
    await port.clock.pass(1_000)
    assert.match(port.logged.join(), /more than 1000000 bytes of unread messages/)
  })

  it('of all connections have a common limit: beyond it the connection with the most bytes is closed', async () => {
    const port = await portWith({ bufferedBytesMax: 1_000_000 })
    const [small, large] = [await port.client(), await port.client()]
    const calls = [1, 2].map(() => small.call('Bytes').send(Buffer.alloc(150_000), 150_001))
    await until(() => port.figures.bufferedBytes > 300_000)
    for (let k = 0; k < 5; k++) large.call('Bytes').send(Buffer.alloc(180_000), 400_000)
    await large.closed
    for (const call of calls) call.stream.end(Buffer.from('1'))
    assert.equal(small.isClosed, false)
    await until(() => port.figures.bufferedBytes < 2_000)
  })

  it('are counted together with the headers of waiting calls', async () => {
    const port = await portWith()
    const client = await port.client()
    const headers = Object.fromEntries([1, 2, 3].map((k) => [`x-${k}`, 'x'.repeat(4_000)]))
    port.crowd()
    for (let k = 0; k < 200; k++) client.call('Bytes', headers)
    await client.closed
    await until(() => port.figures.bufferedBytes === 0)
  })

  it('are counted until the call ends if it is not a stream', async () => {
    const port = await portWith()
    const client = await port.client()
    let waiting = 0
    port.onWait = () => waiting++
    const calls = [1, 2, 3].map(() => client.call('Wait').send(Buffer.alloc(100_000)).end())
    await until(() => waiting === 3)
    assert.ok(port.figures.bufferedBytes > 300_000, `${port.figures.bufferedBytes} bytes`)
    for (const call of calls) call.stream.close()
    await until(() => port.figures.bufferedBytes === 0)
  })

  it('are counted soon after they arrive, even if nothing reads them', async () => {
    const port = await portWith()
    const raw = await RawHttp2.open(port.address, 0)
    const messages = Buffer.alloc(6 * 40, whole(Buffer.from('1')))
    const streams = Array.from({ length: 30 }, () => {
      raw.write(raw.call('/test.Port/Listen'), frame(FRAME.data, 0, raw.stream, messages))
      return raw.stream
    })
    // Some messages of each stream are not read, because a reply waits.
    await until(() => port.figures.calls === 30 && port.messages >= 30)
    const part = Buffer.concat([whole(Buffer.alloc(0), 400_000), Buffer.alloc(14_000)])
    for (const stream of [...streams, ...streams, ...streams]) raw.write(frame(FRAME.data, 0, stream, part))
    const beganMs = port.clock.nowMs()
    await until(async () => {
      await port.clock.pass(10)
      return raw.isClosed
    })
    const tookMs = port.clock.nowMs() - beganMs
    assert.ok(tookMs < 500, `${tookMs} ms`)
  })

  it('stay refused if a reply waits, although the call can then not be ended', async () => {
    const port = await portWith({ messageBytesMax: () => 1_000 })
    const raw = await RawHttp2.open(port.address, 0)
    const send = (bytes: number): void =>
      raw.write(frame(FRAME.data, 0, raw.stream, whole(Buffer.alloc(bytes))))
    raw.write(raw.call('/test.Port/Listen'))
    for (const bytes of [1, 10_000, 10_000, 1]) send(bytes)
    raw.write(raw.call('/test.Port/Listen'))
    await until(() => port.figures.calls === 2)
    send(1)
    await until(() => port.messages >= 2)
    assert.deepEqual([port.messages, port.figures.callsRefused], [2, 1])
    raw.close()
  })

  it('are refused if they are compressed, because their size is unknown', async () => {
    const client = await (await portWith()).client()
    const call = client
      .call('Bytes', { 'grpc-encoding': 'gzip' })
      .send(gzipSync(Buffer.from('1')), undefined, 1)
    assert.match(await call.end().read().status, /^UNIMPLEMENTED .*compression is not supported/)
    await isServed(client)
  })
})

describe('headers', TIMEOUT, () => {
  it('are counted, and refused if they are too large', async () => {
    const port = await portWith()
    const client = await port.client()
    client
      .call('Wait', { 'x-header': 'x'.repeat(5_000) })
      .send(Buffer.from('1'))
      .end()
    await until(() => port.figures.bufferedBytes >= 5_000)
    const call = client.call('Wait', { 'x-header': 'x'.repeat(10_000) }).read()
    assert.match(await call.status, /LIMIT: the headers of \d+ bytes; the limit is 8192 bytes/)
  })

  it('are not passed to gRPC, except for a valid token, because it makes thousands of objects of some and logs others', async () => {
    const port = await portWith()
    const client = await port.client()
    const receivedOf = (headers: Record<string, string>): Promise<unknown> => {
      client.call('Wait', headers).send(Buffer.from('1')).end()
      return new Promise((resolve) => {
        port.onWait = (metadata) => resolve(metadata.toJSON())
      })
    }
    const invalid = { 'x-bin': ','.repeat(2_000), 'x-text': '\xe9', 'content-type': 'application/grpc\xe9' }
    assert.deepEqual(await receivedOf(invalid), {})
    assert.deepEqual(await receivedOf({ authorization: 'Bearer a.b-c_d==' }), {
      authorization: ['Bearer a.b-c_d=='],
    })
    for (const authorization of ['Bearer s\xe9cret', 'Bearer a b', 'Basic abc'])
      assert.deepEqual(await receivedOf({ authorization }), { authorization: ['invalid'] })
  })
})

describe('replies that a client does not accept', TIMEOUT, () => {
  it('are limited for each connection: beyond the limit its calls get BUSY, and others are not affected', async () => {
    const port = await portWith()
    const [slow, other] = [await port.client(), await port.client()]
    const calls = Array.from({ length: 10 }, () => slow.call('Bytes').send(Buffer.from('400000')).end())
    await until(() => port.figures.callsRefused === 7)
    assert.ok(port.figures.bufferedBytes < 1_300_000, String(port.figures.bufferedBytes))
    const late = await slow.call('Bytes').send(Buffer.from('1')).end().status
    assert.match(late, /^UNAVAILABLE BUSY: \d+ bytes of replies wait on this connection; read faster/)
    await isServed(other)
    const statuses = await Promise.all(calls.map((call) => call.read().status))
    assert.equal(statuses.filter((status) => status.startsWith('OK')).length, 3)
    await isServed(slow)
    await until(() => port.figures.bufferedBytes === 0)
  })

  it('close the connection after a timeout', async () => {
    const port = await portWith()
    const [slow, other] = [await port.client(), await port.client()]
    await isServed(other)
    slow.call('Bytes').send(Buffer.from('400000')).end()
    await until(() => port.figures.bufferedBytes > 300_000)
    await Promise.all([slow.closed, port.clock.pass(35_000)])
    assert.equal(other.isClosed, false)
    assert.match(port.logged.join(), /it has accepted no replies for 30000 ms/)
  })

  it('have a common limit: beyond it the connection with the most bytes is closed', async () => {
    const port = await portWith({ bufferedBytesMax: 1_500_000 })
    const clients = [await port.client(), await port.client()]
    clients[0]!.call('Bytes').send(Buffer.from('400000')).end()
    await until(() => port.figures.bufferedBytes > 300_000)
    for (let k = 0; k < 3; k++) clients[1]!.call('Bytes').send(Buffer.from('450000')).end()
    await clients[1]!.closed
    assert.equal(clients[0]!.isClosed, false)
  })
})
