import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { describe, it, type TestContext } from 'node:test'
import { FRAME, frame, openWindows, RawHttp2 } from '../../../scripts/attack/raw-http2.js'
import { systemClock } from '../../../src/platform/clock.js'
import { SLICE_BYTES, writeInSlices } from '../../../src/platform/port/paced-output.js'
import { STREAMS_PER_TURN } from '../../../src/platform/port/session-end.js'
import { WorkQueue } from '../../../src/platform/work-queue.js'
import { until } from '../../service/one-node.js'
import { placesFor, portsForTests, roomFor } from './test-port.js'

async function socketPair(t: TestContext): Promise<{ writer: Socket; reader: Socket }> {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const reader = connect((server.address() as AddressInfo).port, '127.0.0.1')
  const [writer] = (await once(server, 'connection')) as [Socket]
  server.close()
  t.after(() => [writer, reader].map((socket) => socket.destroy()))
  writeInSlices(writer, new WorkQueue(systemClock), writer)
  return { writer, reader }
}

describe('a socket that writes in slices', { timeout: 30_000 }, () => {
  it('delivers large and small writes in order, before its end', async (t) => {
    const { writer, reader } = await socketPair(t)
    const lengths = [3 * SLICE_BYTES + 1, 9, 0, SLICE_BYTES, SLICE_BYTES - 9, 1, 5 * SLICE_BYTES]
    const chunks = lengths.map((length) => randomBytes(length))
    for (const chunk of chunks) writer.write(chunk)
    writer.end()
    assert.ok((await buffer(reader)).equals(Buffer.concat(chunks)))
  })

  it('fails a large write if it is destroyed meanwhile', async (t) => {
    const { writer, reader } = await socketPair(t)
    const written = new Promise((resolve) => writer.write(Buffer.alloc(1_000 * SLICE_BYTES), resolve))
    await once(reader, 'readable')
    writer.destroy()
    assert.ok((await written) instanceof Error)
  })
})

/** Holds the writes of a socket back, as a full buffer of the kernel does, until the returned function is called. */
function blockWrites(socket: Socket): () => void {
  const internal = socket as unknown as { _writeGeneric: (...values: unknown[]) => void }
  const write = internal._writeGeneric.bind(socket)
  let waiting: unknown[] | undefined
  internal._writeGeneric = (...values) => {
    waiting = values
  }
  return () => {
    internal._writeGeneric = write
    write(...waiting!)
  }
}

describe('calls that end while the writes to their clients wait', { timeout: 60_000 }, () => {
  const [CONNECTIONS, CALLS] = [8, 200]
  const ALL = CONNECTIONS * CALLS
  const portWith = portsForTests()

  it('are closed in many turns when all those writes end together', async (t) => {
    const port = await portWith({ callsMax: 4 * ALL, callsPerConnectionMax: CALLS, ...roomFor(ALL) })
    // So that only the count of steps ends a turn.
    port.stepMs = 0
    let taken = 0
    port.onWait = () => taken++
    const raws = await Promise.all(Array.from({ length: CONNECTIONS }, () => RawHttp2.open(port.address)))
    t.after(() => raws.map((raw) => raw.close()))
    for (const raw of raws) {
      raw.timeout = '60S'
      raw.write(...Array.from({ length: CALLS }, () => raw.call('/test.Port/Wait', Buffer.from('1'))))
    }
    await until(() => taken === ALL)
    const connections = raws.map(({ socket }) => port.connections.get(`127.0.0.1:${socket.localPort}`)!)
    const unblocks = connections.map(({ socket }) => blockWrites(socket))
    for (const { session } of connections) session!.ping(() => undefined)
    await until(() => connections.every(({ socket }) => socket.writableLength > 0))
    const statuses = t.mock.method(port.connections, 'countStatus')
    port.clock.stall(60_000)
    await port.clock.nextTurn()
    await until(() => statuses.mock.callCount() === ALL)
    assert.equal(port.figures.calls, ALL)
    for (const unblock of unblocks) unblock()
    for (let before = ALL; before > 0; before = port.figures.calls) {
      await new Promise(setImmediate)
      const closed = before - port.figures.calls
      assert.ok(closed <= ALL / 2, `${closed} of ${ALL} calls were closed in one turn`)
    }
  })
})

describe('connections whose writes wait', { timeout: 60_000 }, () => {
  const LISTEN = '/test.Port/Listen'
  const portWith = portsForTests()

  for (const [connections, calls] of [
    [20, STREAMS_PER_TURN],
    [200, 0],
  ] as const)
    it(`end in many turns when those writes fail together, with ${calls} calls each`, async (t) => {
      const all = connections * Math.max(1, calls)
      const port = await portWith({
        ...placesFor(connections),
        callsMax: 4 * all,
        callsPerConnectionMax: STREAMS_PER_TURN,
        ...roomFor(all),
      })
      port.stepMs = 0
      let ended = 0
      let started = 0
      port.onListen = (call) => {
        started++
        call.once('cancelled', () => ended++)
      }
      const raws = await Promise.all(Array.from({ length: connections }, () => RawHttp2.open(port.address)))
      t.after(() => raws.map((raw) => raw.close()))
      for (const raw of raws) raw.write(...Array.from({ length: calls }, () => raw.call(LISTEN)))
      await until(() => started === connections * calls && raws.every((raw) => raw.receivedBytes > 0))
      const failures: ((error: Error) => void)[] = []
      for (const raw of raws) {
        const { socket, session } = port.connections.get(`127.0.0.1:${raw.socket.localPort}`)!
        if (calls === 0) socket.once('close', () => ended++)
        Object.assign(socket, {
          _writeGeneric: (...values: unknown[]) => failures.push(values.at(-1) as () => void),
        })
        session!.ping(() => undefined)
      }
      await until(() => failures.length === connections)
      for (const fail of failures) fail(new Error('write ECONNRESET'))
      for (let before = 0; before < all; before = ended) {
        await new Promise(setImmediate)
        assert.ok(ended - before <= all / 3, `${ended - before} of ${all} ended in one turn`)
      }
    })

  it('are closed when their session ends, although the client does not read', async (t) => {
    const port = await portWith({ bufferedBytesMax: 1e9, bufferedBytesPerConnectionMax: 1e9 })
    const raw = await RawHttp2.open(port.address, 0)
    t.after(() => raw.close())
    raw.socket.pause()
    const replyBytes = 16_000_000
    port.onListen = (call) => call.write(Buffer.alloc(replyBytes))
    raw.write(raw.call(LISTEN))
    await until(() => port.figures.bufferedBytes >= replyBytes)
    // The acknowledgement of a ping that was never sent is an error of the protocol.
    raw.write(openWindows(), frame(FRAME.ping, 1, 0, Buffer.alloc(8)))
    await until(() => port.figures.connections === 0)
  })
})
