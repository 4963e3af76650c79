import assert from 'node:assert/strict'
import { EventEmitter, once } from 'node:events'
import { describe, it } from 'node:test'
import { Client, credentials, status } from '@grpc/grpc-js'
import {
  END_HEADERS,
  END_STREAM,
  FRAME,
  frame,
  initialWindow,
  RawHttp2,
  unfinishedHeaders,
  WINDOW_BYTES_MAX,
  windowUpdate,
} from '../../../scripts/attack/raw-http2.js'
import { OVERFLOWING_STREAMS_MAX } from '../../../src/platform/port/window-scanner.js'
import { until } from '../../service/one-node.js'
import { portsForTests, roomFor } from './test-port.js'

const TIMEOUT = { timeout: 20_000 }
const portWith = portsForTests()

describe('connections', TIMEOUT, () => {
  it('are closed if no data arrives', async () => {
    const port = await portWith()
    const silent = await port.silent()
    const client = await port.client()
    assert.match(await client.call('Bytes').send(Buffer.from('1')).end().read().status, /^OK/)
    await until(() => port.figures.connections === 2)
    await Promise.all([once(silent, 'close'), port.clock.pass(12_000)])
    assert.equal(port.figures.connections, 1)
    assert.equal(client.isClosed, false)
    assert.match(port.logged.join(), /"reason":"no request within 10000 ms","count":1/)
  })

  it('count their headers until these have ended', async () => {
    const port = await portWith()
    const raw = await RawHttp2.open(port.address)
    const untilBuffered = (bytes: number): Promise<void> =>
      until(async () => {
        await port.clock.pass(50)
        return port.figures.bufferedBytes === bytes
      })
    const call = raw.call('/test.Port/Unknown', Buffer.alloc(0))
    const blockBytes = call.readUIntBE(0, 3)
    raw.write(call.subarray(0, 20))
    await untilBuffered(2 * blockBytes)
    raw.write(call.subarray(20))
    await untilBuffered(0)
    const unfinished = unfinishedHeaders(3)
    raw.write(unfinished)
    await untilBuffered(2 * unfinished.readUIntBE(0, 3))
    raw.close()
  })

  it('are lost for the client when the port is closed, so that it repeats its calls', async (t) => {
    const port = await portWith({ callsMax: 400, callsPerConnectionMax: 100, ...roomFor(100) })
    const client = new Client(port.address, credentials.createInsecure())
    t.after(() => client.close())
    const asItIs = (bytes: Buffer): Buffer => bytes
    const endings = Array.from({ length: 100 }, () =>
      once(client.makeBidiStreamRequest('/test.Port/Listen', asItIs, asItIs), 'error'),
    )
    await until(() => port.figures.calls === endings.length)
    await port.stop()
    const codes = (await Promise.all(endings)).map(([{ code }]) => status[code])
    assert.deepEqual([...new Set(codes)], ['UNAVAILABLE'])
  })

  it('are closed as soon as a frame announces more headers than a call may have', async () => {
    const port = await portWith()
    const raw = await RawHttp2.open(port.address)
    raw.write(unfinishedHeaders(1), frame(FRAME.continuation, 0, 1, Buffer.alloc(1_000)).subarray(0, 9))
    assert.equal(await raw.closed(10_000), true)
    await port.clock.pass(1_000)
    assert.match(port.logged.join(), /encoded headers of more than 10000 bytes/)
  })

  it('are closed before a setting makes the windows of many streams overflow', async () => {
    const port = await portWith()
    const raw = await RawHttp2.open(port.address, 0)
    for (let k = 0; k <= OVERFLOWING_STREAMS_MAX; k++)
      raw.write(raw.call('/test.Port/Listen'), windowUpdate(raw.stream, 2))
    raw.write(initialWindow(WINDOW_BYTES_MAX - 1))
    assert.equal(await raw.closed(10_000), true)
    await port.clock.pass(1_000)
    assert.match(port.logged.join(), /could overflow/)
  })

  it('are closed if a request has trailers, which would not be counted', async () => {
    const port = await portWith()
    const raw = await RawHttp2.open(port.address)
    const header = Buffer.from([0, 1, 97, 1, 97])
    raw.write(raw.call('/test.Port/Listen'), frame(FRAME.headers, END_HEADERS | END_STREAM, 1, header))
    assert.equal(await raw.closed(10_000), true)
    await port.clock.pass(1_000)
    assert.match(port.logged.join(), /trailers/)
  })

  it('are not closed for the next one before they could send a request, if others are idle', async () => {
    const port = await portWith({ connectionsMax: 2 })
    const idle = await port.client()
    await idle.call('Bytes').send(Buffer.from('1')).end().read().status
    await until(() => port.figures.calls === 0)
    const newcomer = await port.client()
    await port.silent()
    await Promise.race([idle.closed, newcomer.closed])
    assert.equal(newcomer.isClosed, false)
  })

  it('are closed if HTTP/2 starts but no request arrives', async () => {
    const port = await portWith()
    const client = await port.client()
    await Promise.all([client.closed, port.clock.pass(12_000)])
    assert.equal(port.figures.connections, 0)
  })

  it('are ended gracefully when they are idle for too long, and stay open during a call', async () => {
    const port = await portWith()
    const [idle, waiting] = [await port.client(), await port.client()]
    for (const client of [idle, waiting])
      assert.match(await client.call('Bytes').send(Buffer.from('1')).end().read().status, /^OK/)
    const wait = waiting.call('Wait').send(Buffer.from('1')).end()
    await until(() => port.figures.calls === 1)
    await Promise.all([idle.closed, port.clock.pass(70_000)])
    assert.equal(waiting.isClosed, false)
    wait.stream.close()
  })

  it('without a request are closed to make room for new ones, the oldest first', async () => {
    const port = await portWith({ connectionsMax: 3 })
    const silent = [await port.silent(), await port.silent(), await port.silent()]
    await until(() => port.figures.connections === 3)
    const gone = once(silent[0]!, 'close')
    const client = await port.client()
    await gone
    assert.match(await client.call('Bytes').send(Buffer.from('1')).end().read().status, /^OK/)
    assert.deepEqual(
      silent.map(({ closed }) => closed),
      [true, false, false],
    )
  })

  it('with calls are not closed to make room: new ones are refused', async () => {
    const port = await portWith({ connectionsMax: 2 })
    for (const client of [await port.client(), await port.client()])
      client.call('Wait').send(Buffer.from('1')).end()
    await until(() => port.figures.calls === 2)
    const third = await port.silent()
    await once(third, 'close')
    assert.equal(port.figures.connectionsRefused, 1)
    await port.clock.pass(1_000)
    assert.match(port.logged.join(), /more than 2 connections/)
  })

  it('are limited for each IP address', async () => {
    const port = await portWith({ connectionsPerAddressMax: 1 })
    const client = await port.client()
    client.call('Wait').send(Buffer.from('1')).end()
    await until(() => port.figures.calls === 1)
    await once(await port.silent(), 'close')
    await port.clock.pass(1_000)
    assert.match(port.logged.join(), /more than 1 connections from one address/)
  })

  it('have a limited number of calls, and refuse others with the reason', async () => {
    const port = await portWith({ callsPerConnectionMax: 2, callsMax: 4 })
    const [one, two, three] = [await port.client(), await port.client(), await port.client()]
    for (const client of [one, one, two]) client.call('Wait').send(Buffer.from('1')).end()
    await until(() => port.figures.calls === 3)
    const refusedHere = await one.call('Wait').send(Buffer.from('1')).status
    assert.match(refusedHere, /^UNAVAILABLE BUSY: 2 calls are in progress on this connection/)
    await until(() => port.figures.calls === 3)
    const refusedThere = await two.call('Wait').send(Buffer.from('1')).status
    assert.match(
      refusedThere,
      /^UNAVAILABLE BUSY: 3 calls are in progress on this node, and 1 of them on this/,
    )
    assert.equal(port.figures.callsRefused, 2)
    // Refused calls take no room, even if the client does not end them.
    three.call('Wait').send(Buffer.from('1')).end()
    await until(() => port.figures.calls === 4)
  })

  it('have one spare call at a time for essential methods, which does not count', async () => {
    const essentialPaths = new Set(['/test.Port/Bytes'])
    const port = await portWith({ callsPerConnectionMax: 2, essentialPaths })
    const client = await port.client()
    for (let k = 0; k < 2; k++) client.call('Wait').send(Buffer.from('1')).end()
    await until(() => port.figures.calls === 2)
    for (let k = 0; k < 2; k++) {
      const spare = client.call('Bytes').read()
      for (const name of ['Bytes', 'Wait'])
        assert.match(await client.call(name).send(Buffer.from('1')).end().read().status, /BUSY: 2 calls/)
      assert.equal(port.figures.calls, 2)
      assert.match(await spare.send(Buffer.from('1')).end().status, /^OK/)
      await until(() => port.connectionOf(client)?.hasSpareCall === false)
    }
  })

  it('are no longer counted once they are closed', async () => {
    const port = await portWith()
    const client = await port.client()
    client.call('Wait', { 'x-header': 'x'.repeat(1_000) }).send(Buffer.alloc(100), 400_000)
    client.call('Wait').send(Buffer.from('1')).end()
    await until(() => port.figures.calls === 2 && port.figures.bufferedBytes > 1_000)
    client.destroy()
    await until(() => port.figures.connections === 0)
    assert.deepEqual([port.figures.calls, port.figures.bufferedBytes], [0, 0])
  })

  it('are closed if they keep making calls and cancelling them', async () => {
    const port = await portWith()
    const raw = await RawHttp2.open(port.address)
    const reset = Buffer.from([0, 0, 0, 8])
    for (let k = 0; k < 600; k++)
      raw.write(raw.call('/test.Port/Wait'), frame(FRAME.reset, 0, raw.stream, reset))
    assert.equal(await raw.closed(10_000), true)
    await port.clock.pass(1_000)
    assert.match(port.logged.join(), /more than 256 calls reset within a second/)
  })

  const endings: [string, (raw: RawHttp2) => void][] = [
    ['are reset', (raw) => raw.socket.resetAndDestroy()],
    ['break the protocol', (raw) => raw.write(frame(FRAME.windowUpdate, 0, 0, Buffer.alloc(4)))],
  ]
  for (const [what, end] of endings)
    it(`end their calls without an error for each of them when they ${what}`, async (t) => {
      const port = await portWith()
      const raw = await RawHttp2.open(port.address)
      raw.write(...Array.from({ length: 20 }, () => raw.call('/test.Port/Listen')))
      await until(() => port.figures.calls === 20)
      const emit = t.mock.method(EventEmitter.prototype, 'emit')
      end(raw)
      await until(() => port.figures.calls === 0)
      const streams = emit.mock.calls.filter((call) => call.this?.constructor.name === 'ServerHttp2Stream')
      const count = (event: string): number => streams.filter((call) => call.arguments[0] === event).length
      assert.deepEqual([count('close'), count('error')], [20, 0])
    })

  it('start and end calls that arrive together in several turns of the event loop', async () => {
    const port = await portWith({ callsMax: 10_000, callsPerConnectionMax: 1_000, ...roomFor(1_000) })
    const raw = await RawHttp2.open(port.address)
    await until(() => port.figures.connections > 0)
    let turn = 0
    const count = (): void => {
      turn++
      if (port.figures.connections > 0) setImmediate(count)
    }
    count()
    let seenAt: number[] = []
    const see = (): void => {
      seenAt[turn] = (seenAt[turn] ?? 0) + 1
    }
    const allSeen = async (): Promise<void> => {
      await until(() => seenAt.reduce((sum, calls) => sum + calls, 0) === 1_000)
      const most = Math.max(...Object.values(seenAt))
      assert.ok(most <= 256, `${most} in one turn`)
      seenAt = []
    }
    port.onStart = see
    port.onEnd = see
    const streams = Array.from({ length: 1_000 }, () => [raw.call('/test.Port/Listen'), raw.stream] as const)
    raw.write(...streams.map(([call]) => call))
    await allSeen()
    raw.write(...streams.map(([, stream]) => frame(FRAME.data, 1, stream, Buffer.alloc(0))))
    await allSeen()
    raw.close()
  })

  it('end calls at their deadline, and refuse calls with an invalid one', async () => {
    const port = await portWith()
    const client = await port.client()
    const calls = ['2S', '2000m', '1M'].map((timeout) =>
      client.call('Wait', { 'grpc-timeout': timeout }).send(Buffer.alloc(1)).end().read(),
    )
    await until(() => port.figures.calls === 3)
    await port.clock.pass(2_100)
    for (const call of calls.slice(0, 2)) assert.match(await call.status, /^DEADLINE_EXCEEDED/)
    assert.equal(port.figures.calls, 1)
    // gRPC would accept the space, and set a timer of its own.
    for (const timeout of ['soon', '500 m']) {
      const odd = client.call('Wait', { 'grpc-timeout': timeout }).send(Buffer.alloc(1)).end().read()
      assert.match(await odd.status, new RegExp(`^INTERNAL invalid grpc-timeout "${timeout}"`))
    }
    calls[2]!.stream.close()
    await until(() => port.figures.calls === 0)
  })

  it('keep nothing of calls to unknown methods', async () => {
    const port = await portWith()
    const client = await port.client()
    const call = client.call('Nothing').send(Buffer.alloc(50_000)).read()
    assert.match(await call.status, /^UNIMPLEMENTED/)
    await until(() => call.stream.closed)
    assert.equal(port.figures.calls, 0)
  })
})
