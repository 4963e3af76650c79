import assert from 'node:assert/strict'
import { once } from 'node:events'
import { describe, it } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import { FRAME, frame, openSocket, RawHttp2 } from '../../../scripts/attack/raw-http2.js'
import { resetOnClose } from '../../../src/platform/port/internals.js'
import { until } from '../../service/one-node.js'
import { portsForTests, type TestPort } from './test-port.js'

const REPLY_BYTES = 200_000
const portWith = portsForTests()

/** To the port it looks like a client whose replies are all in the kernel: they are written, and no ping is acknowledged. */
async function clientWithReplies(port: TestPort, replies: number, bytes = REPLY_BYTES) {
  const raw = await RawHttp2.open(port.address)
  const errors: unknown[] = []
  raw.socket.on('error', ({ code }: NodeJS.ErrnoException) => errors.push(code))
  raw.write(frame(FRAME.windowUpdate, 0, 0, Buffer.from([0x40, 0, 0, 0])))
  for (let k = 1; k <= replies; k++) {
    raw.write(raw.call('/test.Port/Bytes', Buffer.from(`${bytes}`)))
    await until(() => raw.receivedBytes > k * bytes && port.figures.calls === 0)
  }
  return { raw, errors }
}

function connectionOf(port: TestPort, { socket }: RawHttp2) {
  return port.connections.get(`${socket.localAddress}:${socket.localPort}`)!
}

/** One sweep, which sends a ping. Resolves when the client has it. */
async function pinged(port: TestPort, raw: RawHttp2): Promise<void> {
  const { receivedBytes } = raw
  await port.clock.pass(1_000)
  await until(() => raw.receivedBytes > receivedBytes)
}

/** Resolves when the port has read all that the client has sent. */
async function roundTrip(raw: RawHttp2): Promise<void> {
  const { receivedBytes } = raw
  raw.write(frame(FRAME.ping, 0, 0, Buffer.alloc(8)))
  await until(() => raw.receivedBytes > receivedBytes)
}

describe('replies that the kernel has accepted', { timeout: 20_000 }, () => {
  it('count as buffered data while the ping after them is not acknowledged', async () => {
    const port = await portWith()
    const [reading, deaf] = [await clientWithReplies(port, 3), await clientWithReplies(port, 1)]
    reading.raw.acknowledgePings()
    await pinged(port, reading.raw)
    await roundTrip(reading.raw)
    await port.clock.pass(1_000)
    assert.equal(Math.floor(port.figures.bufferedBytes / REPLY_BYTES), 1)
    deaf.raw.close()
    await until(() => port.figures.connections === 1)
    assert.equal(port.figures.bufferedBytes, 0)
  })

  it('cause no reset once the client has acknowledged the ping', async () => {
    const port = await portWith()
    const { raw, errors } = await clientWithReplies(port, 1)
    raw.acknowledgePings()
    await pinged(port, raw)
    await roundTrip(raw)
    port.connections.closeAbusive(connectionOf(port, raw), 'a test')
    await until(() => raw.isClosed)
    assert.deepEqual(errors, [])
  })

  it('still count after an acknowledgement that does not repeat the ping', async () => {
    const port = await portWith()
    const { raw } = await clientWithReplies(port, 1)
    await pinged(port, raw)
    raw.write(frame(FRAME.ping, 1, 0, Buffer.alloc(8)))
    await roundTrip(raw)
    await port.clock.pass(1_000)
    assert.ok(port.figures.bufferedBytes > REPLY_BYTES)
  })

  it('are dropped with a reset if the port has no room for them', async () => {
    const port = await portWith({ bufferedBytesMax: 2 * REPLY_BYTES })
    const { raw, errors } = await clientWithReplies(port, 3)
    await pinged(port, raw)
    await port.clock.pass(1_000)
    await until(() => raw.isClosed)
    assert.deepEqual(errors, ['ECONNRESET'])
  })

  it('are dropped with a reset even if they are too few to be counted, because closed connections add up', async () => {
    const port = await portWith()
    const { raw } = await clientWithReplies(port, 1, 10_000)
    const { socket } = connectionOf(port, raw)
    raw.socket.end()
    await until(() => socket.closed)
    assert.ok('resetAndClosing' in socket)
  })

  it('are not dropped when the node stops', async () => {
    const port = await portWith()
    const { raw, errors } = await clientWithReplies(port, 1)
    port.connections.close()
    await until(() => raw.isClosed)
    assert.deepEqual(errors, [])
  })

  it('do not shorten the time in which a client must acknowledge a ping', async () => {
    const port = await portWith({ pingMs: 10_000 })
    const { raw } = await clientWithReplies(port, 1)
    await pinged(port, raw)
    await port.clock.pass(18_000)
    assert.equal(port.figures.connections, 1)
    await port.clock.pass(3_000)
    assert.equal(port.figures.connections, 0)
  })

  it('are counted once, and dropped in the end, if the client reads nothing, even if HTTP/2 has ended', async () => {
    const bytes = 32_000_000
    const port = await portWith({ pingMs: 2_000, bufferedBytesMax: 1e9, bufferedBytesPerConnectionMax: 1e9 })
    const [counted, ending] = [await clientWithReplies(port, 0), await clientWithReplies(port, 0)]
    await until(() => port.figures.connections === 2)
    for (const { raw } of [counted, ending]) {
      raw.socket.pause()
      raw.write(raw.call('/test.Port/Bytes', Buffer.from(`${bytes}`)))
      await until(() => connectionOf(port, raw).socket.bytesWritten > bytes)
    }
    // As when the port reads the end. Node.js 20 mostly reads nothing while it writes.
    connectionOf(port, ending.raw).session!.destroy()
    await port.clock.pass(1_000)
    await turn()
    await port.clock.pass(1_000)
    assert.ok(connectionOf(port, counted.raw).bufferedBytes < 1.05 * bytes)
    await port.clock.pass(4_000)
    assert.equal(port.figures.connections, 0)
    for (const { raw } of [counted, ending]) raw.close()
  })
})

it('a socket that is to be reset is reset during its shutdown, too', { timeout: 20_000 }, async () => {
  const socket = await openSocket((await portWith()).address)
  resetOnClose(socket, () => true)
  const closed = once(socket, 'close')
  socket.end().destroy()
  await closed
  assert.ok('resetAndClosing' in socket)
})
