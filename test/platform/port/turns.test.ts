import assert from 'node:assert/strict'
import { Socket } from 'node:net'
import { afterEach, describe, it } from 'node:test'
import { FRAME, frame, RawHttp2, whole } from '../../../scripts/attack/raw-http2.js'
import { systemClock } from '../../../src/platform/clock.js'
import { CallSteps, REQUEST_BYTES_PER_STEP } from '../../../src/platform/port/call-steps.js'
import { PortConnection } from '../../../src/platform/port/connection.js'
import { GrpcConnections } from '../../../src/platform/port/grpc-connections.js'
import { CALL_BYTES, WAITING_CALL_BYTES } from '../../../src/platform/port/limits.js'
import { STREAMS_PER_TURN } from '../../../src/platform/port/session-end.js'
import { readingSwitch } from '../../../src/service/reading-switch.js'
import { until } from '../../service/one-node.js'
import { LIMITS, placesFor, portsForTests, roomFor, TestPort } from './test-port.js'

const CONNECTIONS = 20
const CALLS = 500
const ALL = CONNECTIONS * CALLS
const LISTEN = '/test.Port/Listen'
const RESET = Buffer.from([0, 0, 0, 8])
const PIECES = 6_000
const turn = (): Promise<void> => new Promise(setImmediate)

describe('work of many connections at once', { timeout: 180_000 }, () => {
  let port: TestPort
  const raws: RawHttp2[] = []
  /** Calls of `Wait` that the service has got. */
  let taken: number

  /** Opens the connections, each with `CALLS` calls. */
  async function connections(call = (raw: RawHttp2) => raw.call(LISTEN)): Promise<void> {
    port = await TestPort.start({
      ...placesFor(CONNECTIONS),
      callsMax: 2 * ALL,
      callsPerConnectionMax: CALLS,
      ...roomFor(ALL),
      silentMsMax: 30_000,
    })
    taken = 0
    port.onWait = () => taken++
    for (let k = 0; k < CONNECTIONS; k++) raws.push(await RawHttp2.open(port.address))
    for (const raw of raws) raw.write(...Array.from({ length: CALLS }, () => call(raw)))
    await until(() => port.figures.calls === ALL)
  }

  async function connectionsWithoutCalls(count = 1_000): Promise<void> {
    const connections = placesFor(count)
    port = await TestPort.start({ ...connections, callsMax: 4 * count, ...roomFor(count) })
    for (let k = 0; k < count; k++) raws.push(await RawHttp2.open(port.address))
    await until(() => raws.every(({ receivedBytes }) => receivedBytes > 0))
  }

  afterEach(async () => {
    for (const raw of raws.splice(0)) raw.close()
    await until(() => port.figures.connections === 0)
    await port.stop()
  })

  /** Waits until `count` is 0, and returns by how much it has decreased at most in one turn. */
  async function largestStep(count: () => number): Promise<number> {
    let largest = 0
    for (let before = count(); before > 0; before = count()) {
      await turn()
      largest = Math.max(largest, before - count())
    }
    return largest
  }

  const endings: [string, (raw: RawHttp2) => void][] = [
    ['are closed', (raw) => raw.close()],
    ['are reset', (raw) => raw.socket.resetAndDestroy()],
    [
      'reset their calls',
      (raw) => raw.write(...Array.from({ length: CALLS }, (_, k) => frame(FRAME.reset, 0, 2 * k + 1, RESET))),
    ],
  ]
  for (const [what, end] of endings)
    it(`is done in many turns when they ${what}`, async () => {
      await connections()
      for (const raw of raws) end(raw)
      const most = await largestStep(() => port.figures.calls)
      assert.ok(most < ALL / 2, `${most} of ${ALL} calls ended in one turn`)
    })

  const breaksProtocol = (raw: RawHttp2) => raw.write(frame(FRAME.ping, 0, 1, Buffer.alloc(8)))
  const sendsLargeHeaders = (raw: RawHttp2) => raw.write(frame(FRAME.headers, 0, 9_999, Buffer.alloc(16_000)))
  for (const [what, end] of [
    ...endings.slice(0, 2),
    ['break the protocol', breaksProtocol],
    ['are cut', sendsLargeHeaders],
  ] as const)
    it(`is done in many turns for the calls of one connection when they ${what}`, async () => {
      const calls = 500
      port = await TestPort.start({ callsMax: 4 * calls, callsPerConnectionMax: calls, ...roomFor(calls) })
      let open = 0
      port.onListen = (call) => {
        open++
        call.once('cancelled', () => open--)
      }
      const raw = await RawHttp2.open(port.address)
      raws.push(raw)
      raw.write(...Array.from({ length: calls }, () => raw.call(LISTEN)))
      await until(() => open === calls)
      end(raw)
      const most = await largestStep(() => open)
      assert.ok(most <= 2 * STREAMS_PER_TURN, `${most} of ${calls} calls ended in one turn`)
      assert.equal(await raw.closed(10_000), true)
    })

  for (const [what, end] of endings.slice(0, 2))
    it(`is done in many turns when they ${what} without calls`, async () => {
      await connectionsWithoutCalls()
      for (const raw of raws) end(raw)
      const most = await largestStep(() => port.figures.connections)
      assert.ok(most < raws.length / 2, `${most} of ${raws.length} connections ended in one turn`)
    })

  it('is done in many turns when they have been idle for too long', async (t) => {
    await connectionsWithoutCalls()
    let answered = 0
    port.onBytes = () => answered++
    for (const raw of raws) raw.write(raw.call('/test.Port/Bytes', Buffer.from('1')))
    await until(() => answered === raws.length && port.figures.calls === 0)
    const ended = t.mock.method(PortConnection.prototype, 'end')
    port.clock.stall(LIMITS.idleMsMax + 2_000)
    const most = largestStep(() => raws.length - ended.mock.callCount())
    await port.clock.nextTurn()
    assert.ok((await most) < raws.length / 2, `${await most} of ${raws.length} connections ended in one turn`)
  })

  const limits: [string, number, number, (raw: RawHttp2) => Buffer][] = [
    [
      'their deadlines pass',
      5_000,
      ALL,
      (raw) => {
        raw.timeout = '5S'
        return raw.call('/test.Port/Wait', Buffer.from('1'))
      },
    ],
    ['their requests time out', 11_000, 0, (raw) => raw.call('/test.Port/Wait')],
  ]
  for (const [what, afterMs, takenBefore, call] of limits)
    it(`is done in many turns when ${what}`, async () => {
      await connections(call)
      await until(() => taken === takenBefore)
      const received = (): number => raws.reduce((sum, { receivedBytes }) => sum + receivedBytes, 0)
      const before = received()
      await until(async () => {
        await turn()
        return received() === before
      })
      port.clock.stall(afterMs)
      const ended: number[] = []
      void port.clock.nextTurn()
      for (let quiet = 0, last = received(); quiet < 200; ) {
        await turn()
        ended.push(received() - last)
        quiet = received() === last ? quiet + 1 : 0
        last = received()
      }
      const all = received() - before
      assert.ok(all > ALL * 9, `${all} bytes of ${ALL} ends`)
      assert.ok(Math.max(...ended) < all / 2, `${Math.max(...ended)} of ${all} bytes in one turn`)
    })

  it('is done in many turns when their connections time out', async () => {
    await connections((raw) => raw.call('/test.Port/Wait'))
    port.clock.stall(31_000)
    void port.clock.nextTurn()
    const most = await largestStep(() => port.figures.calls)
    assert.ok(most < ALL / 2, `${most} of ${ALL} calls ended in one turn`)
  })

  it('is done in many turns when messages arrive in pieces of one byte', async () => {
    await connections()
    const parts = Buffer.concat([
      frame(FRAME.data, 0, 1, whole(Buffer.alloc(0), PIECES)),
      ...Array.from({ length: PIECES }, () => frame(FRAME.data, 0, 1, Buffer.alloc(1))),
    ])
    for (const raw of raws) raw.write(parts)
    const most = await largestStep(() => CONNECTIONS - port.messages)
    assert.ok(most < CONNECTIONS / 2, `${most} of ${CONNECTIONS} connections were read in one turn`)
  })

  it('costs nothing for quiet connections, and is done for them too when they all wake up', async (t) => {
    await connections()
    const [busy, ...quiet] = raws as [RawHttp2, ...RawHttp2[]]
    const ping = frame(FRAME.ping, 0, 0, Buffer.alloc(8))
    const priority = frame(FRAME.priority, 0, 1, Buffer.from([0, 0, 0, 0, 1]))
    const frames = Buffer.concat(Array<Buffer>(100_000).fill(priority))
    const replyTo = async (raw: RawHttp2): Promise<void> => {
      const before = raw.receivedBytes
      raw.write(frames, ping)
      await until(() => raw.receivedBytes > before)
    }
    // They have been quiet since the last sweep.
    await port.clock.pass(1_000)
    const stopped = t.mock.method(PortConnection.prototype, 'setReading')
    await replyTo(busy)
    // What was received may have been an earlier reply.
    await until(() => stopped.mock.callCount() > 0)
    assert.equal(new Set(stopped.mock.calls.map(({ this: connection }) => connection)).size, 1)
    await Promise.all(quiet.map(replyTo))
  })

  it('is done in many turns when it is in frames that HTTP/2 handles itself', async () => {
    await connections()
    const priority = frame(FRAME.priority, 0, 1, Buffer.from([0, 0, 0, 0, 1]))
    const frames = Buffer.concat(Array<Buffer>(40_000).fill(priority))
    const before = new Map(raws.map((raw) => [raw, raw.receivedBytes]))
    for (const raw of raws) raw.write(frames, frame(FRAME.ping, 0, 0, Buffer.alloc(8)))
    const most = await largestStep(() => raws.filter((raw) => raw.receivedBytes === before.get(raw)).length)
    assert.ok(most < CONNECTIONS / 2, `${most} of ${CONNECTIONS} connections were read in one turn`)
  })
})

describe('small messages', { timeout: 60_000 }, () => {
  const MESSAGE = whole(Buffer.alloc(11))
  /** They fit in one read of a socket. */
  const MESSAGES = 200
  let port: TestPort
  let raws: RawHttp2[]

  async function connections(count: number, windowBytes?: number): Promise<void> {
    port = await TestPort.start({
      ...placesFor(CONNECTIONS),
      bufferedBytesMax: 1e9,
      bufferedBytesPerConnectionMax: 1e9,
    })
    raws = []
    for (let k = 0; k < count; k++) raws.push(await RawHttp2.open(port.address, windowBytes))
  }

  function send(raw: RawHttp2, message: Buffer, count: number): void {
    raw.write(
      raw.call(LISTEN),
      frame(FRAME.data, 0, raw.stream, Buffer.alloc(message.length * count, message)),
    )
  }

  afterEach(async () => {
    for (const raw of raws) raw.close()
    await until(() => port.figures.connections === 0)
    assert.equal(port.figures.bufferedBytes, 0)
    await port.stop()
  })

  it('are counted, and not read while a reply waits', async () => {
    await connections(1, 0)
    send(raws[0]!, MESSAGE, MESSAGES)
    await until(() => port.messages > 0)
    for (let k = 0; k < 3_000; k++) await turn()
    assert.ok(port.messages <= 32, `${port.messages} were read`)
    assert.ok(port.figures.bufferedBytes > (MESSAGES - 32) * MESSAGE.length)
  })

  it('are not read while a reply waits, even if they arrive in many pieces', async () => {
    await connections(1, 0)
    const [raw] = raws
    send(raw!, MESSAGE, 1)
    for (let k = 0; k < 200; k++) {
      raw!.write(frame(FRAME.data, 0, raw!.stream, Buffer.alloc(MESSAGE.length * 10, MESSAGE)))
      await turn()
    }
    for (let k = 0; k < 200; k++) await turn()
    // Data that HTTP/2 keeps is measured periodically.
    await port.clock.pass(1_000)
    assert.ok(port.figures.bufferedBytes > 20_000, `${port.figures.bufferedBytes} bytes wait`)
  })

  it('are read when the client accepts the replies', async () => {
    await connections(1)
    send(raws[0]!, MESSAGE, MESSAGES)
    // Each reply is a frame of 16 bytes.
    await until(() => raws[0]!.receivedBytes > MESSAGES * 16 && port.figures.bufferedBytes < 1_000)
  })

  it('of many streams are read in many turns', async () => {
    await connections(CONNECTIONS)
    const messages = 3_000
    const all = CONNECTIONS * messages
    port.onListen = (call) => call.removeAllListeners('data').on('data', () => port.messages++)
    for (const raw of raws) send(raw, whole(Buffer.alloc(0)), messages)
    let largest = 0
    while (port.messages < all) {
      const before = port.messages
      await turn()
      largest = Math.max(largest, port.messages - before)
    }
    assert.ok(largest < 500, `${largest} of ${all} in one turn`)
  })
})

describe('requests that one read of a socket completes', { timeout: 60_000 }, () => {
  it('are passed to the service in many turns, and counted until then', async () => {
    const port = await TestPort.start()
    const raw = await RawHttp2.open(port.address)
    let taken = 0
    port.onBytes = () => {
      taken++
      // The time to decode a large request.
      for (const beganMs = systemClock.nowMs(); systemClock.nowMs() - beganMs < 2; );
    }
    const calls = LIMITS.callsPerConnectionMax
    raw.write(
      ...Array.from({ length: calls }, () => raw.call('/test.Port/Bytes', Buffer.from('1'.padStart(2_000)))),
    )
    let largest = 0
    let counted = 0
    while (taken < calls) {
      const before = taken
      await turn()
      if (taken > 0) counted = Math.max(counted, port.figures.bufferedBytes)
      largest = Math.max(largest, taken - before)
    }
    assert.ok(largest < calls / 4, `${largest} of ${calls} in one turn`)
    assert.ok(counted > calls * 1_000, `${counted} bytes were counted`)
    await until(() => port.figures.bufferedBytes === 0)
    raw.close()
    await until(() => port.figures.connections === 0)
    await port.stop()
  })
})

describe('calls that wait to be passed to gRPC', { timeout: 60_000 }, () => {
  const portWith = portsForTests()

  it('are read in many turns, and counted with their streams', async () => {
    const calls = 4_000
    const port = await portWith({ callsMax: 2 * calls, callsPerConnectionMax: calls, ...roomFor(calls) })
    const raw = await RawHttp2.open(port.address)
    await until(() => raw.receivedBytes > 0)
    port.crowd()
    raw.write(...Array.from({ length: calls }, () => raw.call(LISTEN)))
    let largest = 0
    while (port.figures.bufferedBytes < calls * WAITING_CALL_BYTES) {
      const before = port.figures.bufferedBytes
      await turn()
      largest = Math.max(largest, port.figures.bufferedBytes - before)
    }
    assert.ok(largest < (calls * WAITING_CALL_BYTES) / 2, `${largest} bytes in one turn`)
    assert.ok(port.figures.calls < 100, `${port.figures.calls} calls were passed`)
  })

  it('close their connection without waiting for its turn if many are reset at once', async () => {
    const port = await portWith(roomFor(CALLS))
    const raw = await RawHttp2.open(port.address)
    port.crowd()
    const waiting = Array.from({ length: 40 }, () => raw.call(LISTEN))
    const reset = Array.from({ length: CALLS }, () => [
      raw.call(LISTEN),
      frame(FRAME.reset, 0, raw.stream, RESET),
    ])
    let started = 0
    port.onStart = () => started++
    raw.write(...waiting, ...reset.flat())
    while (port.figures.connectionsClosed === 0) await turn()
    assert.ok(started < waiting.length, `after ${started} calls`)
  })
})

describe('messages of many calls that one read completes', { timeout: 60_000 }, () => {
  const portWith = portsForTests()

  it('are passed to the service in many turns', async (t) => {
    const calls = 300
    const port = await portWith({ callsMax: 4 * calls, callsPerConnectionMax: calls, ...roomFor(calls) })
    const raw = await RawHttp2.open(port.address)
    let started = 0
    port.onStart = () => started++
    raw.write(
      ...Array.from({ length: calls }, () => [
        raw.call(LISTEN),
        frame(FRAME.data, 0, raw.stream, whole(Buffer.alloc(0), 1)),
      ]).flat(),
    )
    await until(() => started === calls)
    raw.write(...Array.from({ length: calls }, (_, k) => frame(FRAME.data, 0, 2 * k + 1, Buffer.alloc(1))))
    let largest = 0
    for (let before = 0; before < calls && !t.signal.aborted; before = port.messages) {
      await turn()
      largest = Math.max(largest, port.messages - before)
    }
    assert.ok(largest < calls / 10, `${largest} messages in one turn`)
  })

  it('are passed on in many turns if they are large, even if each is the only one of its connection', async (t) => {
    const count = 100
    const connections = placesFor(count)
    const port = await portWith({ ...connections, callsMax: 4 * count, ...roomFor(2 * count) })
    const resumes: (() => void)[] = []
    port.onListen = (call) => {
      const setReading = readingSwitch(call)
      setReading(false)
      resumes.push(() => setReading(true))
    }
    const raws = await Promise.all(Array.from({ length: count }, () => RawHttp2.open(port.address)))
    for (const raw of raws)
      raw.write(raw.call(LISTEN), frame(FRAME.data, 0, raw.stream, whole(Buffer.alloc(1_000))))
    await until(() => resumes.length === count && port.figures.bufferedBytes > count * (CALL_BYTES + 1_000))
    assert.equal(port.messages, 0)
    for (const resume of resumes) resume()
    let largest = 0
    for (let before = 0; before < count && !t.signal.aborted; before = port.messages) {
      await turn()
      largest = Math.max(largest, port.messages - before)
    }
    assert.ok(largest < count / 4, `${largest} messages in one turn`)
  })

  it('let other work pass while they wait, if they are large', async () => {
    const { connections } = await portWith()
    const done: number[] = []
    for (const bytes of [...Array<number>(100).fill(30_000), 1_000]) {
      const connection = new PortConnection(new Socket(), 0, false)
      connections.scheduleReading(connection, new CallSteps(), () => done.push(bytes), bytes)
    }
    await until(() => done.length === 101)
    assert.ok(done.indexOf(1_000) <= 1, `after ${done.indexOf(1_000)} large ones`)
  })

  it('do not delay a connection with one small message at a time, although the port is busy', async () => {
    const port = await portWith()
    const raw = await RawHttp2.open(port.address)
    const busy = new PortConnection(new Socket(), 0, false)
    port.onListen = (call) =>
      call.on('data', () => {
        for (let k = 0; k < 10; k++) port.connections.deliver(busy, () => undefined)
        assert.equal(port.connections.hasTimeForMessage(busy, 1), false)
      })
    const message = (): Buffer => frame(FRAME.data, 0, raw.stream, whole(Buffer.alloc(1)))
    raw.write(raw.call(LISTEN), message())
    await until(() => port.messages === 1)
    port.crowd(10_000)
    for (let sent = 2; sent <= 4; sent++) {
      // The port's turn ends after this phase: before that, it would be the second message in one turn.
      await turn()
      raw.write(message())
      let turns = 0
      for (; port.messages < sent && turns < 5_000; turns++) await turn()
      assert.equal(port.messages, sent, `after ${turns} turns`)
    }
  })

  it('count as more steps if they are large requests, which the service decodes afterwards', async (t) => {
    const client = await (await portWith()).client()
    const { mock } = t.mock.method(GrpcConnections.prototype, 'schedule')
    const request = Buffer.from('1'.padStart(100 * REQUEST_BYTES_PER_STEP))
    assert.equal(await client.call('Bytes').send(request).end().read().status, 'OK OK')
    assert.ok(mock.calls.some(({ arguments: [, , , countsAs = 0] }) => countsAs > 100))
  })
})
