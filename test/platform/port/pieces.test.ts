import assert from 'node:assert/strict'
import { once } from 'node:events'
import { rm } from 'node:fs/promises'
import type { ServerHttp2Session } from 'node:http2'
import { Duplex } from 'node:stream'
import { describe, it, type TestContext } from 'node:test'
import { connect as connectTls } from 'node:tls'
import {
  END_STREAM,
  FRAME,
  frame,
  openSocket,
  openWindows,
  RawHttp2,
  repeatedNames,
  whole,
} from '../../../scripts/attack/raw-http2.js'
import { Connections } from '../../../src/platform/port/connections.js'
import { FrameScanner, SMALL_PIECE } from '../../../src/platform/port/frame-scanner.js'
import { GrpcConnections } from '../../../src/platform/port/grpc-connections.js'
import { CALL_BYTES, READ_BYTES_MAX, WAITING_CALL_BYTES } from '../../../src/platform/port/limits.js'
import { CredentialFiles } from '../../../src/platform/tls/credential-files.js'
import { readingSwitch } from '../../../src/service/reading-switch.js'
import { heapBytes } from '../../heap-bytes.js'
import { until } from '../../service/one-node.js'
import { TestCertificates } from '../../tls/certificates.js'
import { portsForTests, roomFor } from './test-port.js'

const TIMEOUT = { timeout: 30_000 }
const LISTEN = '/test.Port/Listen'
const MESSAGE = whole(Buffer.from('1'))
const portWith = portsForTests()
const turn = (): Promise<void> => new Promise(setImmediate)

/** Waits until `count` is `all`, and returns by how much it has grown at most in one turn. */
async function largestStep(count: () => number, all: number): Promise<number> {
  let largest = 0
  for (let before = count(); before < all; before = count()) {
    await turn()
    largest = Math.max(largest, count() - before)
  }
  return largest
}

/** A call whose service has stopped reading, and whose further frames are therefore kept by the port. */
async function pausedCall() {
  const port = await portWith()
  const raw = await RawHttp2.open(port.address)
  const service = { messages: 0, resume: (): unknown => undefined }
  port.onListen = (call) => {
    service.resume = () => call.resume()
    call.removeAllListeners('data').on('data', () => service.messages++)
    call.pause()
  }
  raw.write(raw.call(LISTEN), frame(FRAME.data, 0, raw.stream, Buffer.concat(Array(40).fill(MESSAGE))))
  await until(() => port.figures.calls === 1)
  return { port, raw, service }
}

describe('tiny pieces of a call that is not being read', TIMEOUT, () => {
  it('are counted until the call ends', async () => {
    const { port, raw } = await pausedCall()
    raw.write(...Array(3_000).fill(frame(FRAME.data, 0, raw.stream, MESSAGE)))
    await until(() => port.figures.bufferedBytes > 3_000 * MESSAGE.length)
    raw.write(frame(FRAME.reset, 0, raw.stream, Buffer.from([0, 0, 0, 8])))
    await until(() => port.figures.bufferedBytes === 0)
  })

  it('are read in many turns', async () => {
    const { port, raw, service } = await pausedCall()
    raw.write(...Array(3_000).fill(frame(FRAME.data, 0, raw.stream, MESSAGE)))
    await until(() => port.figures.bufferedBytes > 3_000 * MESSAGE.length)
    const most = largestStep(() => service.messages, 3_040)
    service.resume()
    assert.ok((await most) < 300, `${await most} messages in one turn`)
  })

  it('take no more memory than their bytes', async () => {
    const { port, raw } = await pausedCall()
    const pieces = 60_000
    const before = heapBytes()
    raw.write(Buffer.alloc(10 * pieces, frame(FRAME.data, 0, raw.stream, Buffer.alloc(1))))
    await until(() => raw.socket.writableLength === 0)
    raw.write(raw.call(LISTEN))
    await until(() => port.figures.calls === 2)
    assert.ok(port.figures.bufferedBytes > pieces)
    const more = heapBytes() - before
    assert.ok(more < 25 * pieces, `${more} bytes`)
  })

  it('use up the window of the client, which is opened again when they are read', async () => {
    const port = await portWith()
    const client = await port.client()
    let resume = (): unknown => undefined
    port.onListen = (call) => {
      const setReading = readingSwitch(call)
      call.once('data', () => setReading(false))
      resume = () => setReading(true)
    }
    const call = client.call('Listen').read()
    await until(() => port.figures.calls === 1)
    for (let k = 0; k < 500; k++) call.send(Buffer.alloc(1_000))
    await until(() => port.figures.bufferedBytes > 30_000)
    for (let k = 0; k < 20; k++) await client.call('Bytes').send(Buffer.from('1')).end().read().status
    assert.ok(port.figures.bufferedBytes < 80_000, `${port.figures.bufferedBytes} bytes`)
    resume()
    await until(() => port.messages === 500)
  })
})

describe('calls that are reset while the port is busy', TIMEOUT, () => {
  const RESET = Buffer.from([0, 0, 0, 8])

  it('drop their data while they wait to be passed to gRPC', async () => {
    const port = await portWith()
    const raw = await RawHttp2.open(port.address)
    port.crowd(100_000)
    const calls = Array.from({ length: 10 }, () => raw.call(LISTEN))
    raw.write(...calls, raw.call(LISTEN), frame(FRAME.data, 0, raw.stream, Buffer.alloc(16_000)))
    await until(() => port.figures.bufferedBytes > 11 * WAITING_CALL_BYTES + 16_000)
    raw.write(frame(FRAME.reset, 0, raw.stream, RESET))
    const ofCalls = (): number =>
      port.figures.calls * (CALL_BYTES - WAITING_CALL_BYTES) + 11 * WAITING_CALL_BYTES
    await until(() => port.figures.bufferedBytes < ofCalls() + 16_000)
    assert.ok(port.figures.calls < 10)
  })

  it('are not kept in memory by the steps that were left for them', async (t) => {
    const port = await portWith()
    const raw = await RawHttp2.open(port.address)
    let call: WeakRef<object> | undefined
    port.onListen = (started) => {
      call = new WeakRef(started)
    }
    raw.write(raw.call(LISTEN))
    await until(() => call !== undefined)
    const scheduled = t.mock.method(GrpcConnections.prototype, 'schedule')
    port.crowd(100_000)
    raw.write(frame(FRAME.data, END_STREAM, raw.stream, Buffer.alloc(0)))
    await until(() => scheduled.mock.callCount() > 0)
    scheduled.mock.resetCalls()
    raw.write(frame(FRAME.reset, 0, raw.stream, RESET))
    await until(() => port.figures.calls === 0)
    for (let turns = 0; turns < 5; turns++) await turn().then(heapBytes)
    assert.equal(call!.deref(), undefined)
  })
})

it('frames that arrive together with the headers of their call are all read', TIMEOUT, async () => {
  const port = await portWith()
  const raw = await RawHttp2.open(port.address)
  const received: string[] = []
  port.onListen = (call) => call.on('data', (message: Buffer) => received.push(`${message}`))
  port.onEnd = () => received.push('end')
  const frameOf = (text: string, flags = 0): Buffer => frame(FRAME.data, flags, 1, whole(Buffer.from(text)))
  raw.write(raw.call(LISTEN), frameOf('a'), frameOf('b'))
  await until(() => received.length > 0)
  raw.write(frameOf('c', END_STREAM))
  await until(() => received.includes('end'))
  assert.deepEqual(received, ['a', 'b', 'c', 'end'])
})

it(
  'frames behind data at which HTTP/2 pauses wait for the next turn of their connection',
  TIMEOUT,
  async () => {
    const port = await portWith()
    const raw = await RawHttp2.open(port.address, 0)
    port.onListen = (call) => call.write(Buffer.alloc(20_000))
    raw.write(raw.call(LISTEN))
    await until(() => port.figures.bufferedBytes >= 20_000 && raw.receivedBytes > 60)
    const { socket, session } = port.connectionOf(raw)!
    await until(() => raw.receivedBytes === socket.bytesWritten && !socket.isPaused())
    const before = raw.receivedBytes
    const runStep = port.holdInput()
    // With a large reply waiting, data makes Node.js 20 write the acknowledgement of the ping at once.
    const ping = frame(FRAME.ping, 0, 0, Buffer.alloc(8))
    const data = frame(FRAME.data, 0, raw.stream, Buffer.alloc(1))
    const smallPiece = Array<Buffer>(SMALL_PIECE.parts).fill(
      frame(FRAME.data, 0, raw.stream, Buffer.alloc(0)),
    )
    raw.write(...smallPiece, ping, data, raw.call(LISTEN))
    await runStep().then(runStep)
    const newestInTurn = session!.state.lastProcStreamID
    await until(() => raw.receivedBytes > before && !socket.isPaused())
    await turn()
    assert.equal(session!.state.lastProcStreamID, newestInTurn)
    if (newestInTurn !== raw.stream) await runStep()
    await until(() => port.figures.calls === 2)
  },
)

it('a read that waits is not divided into its hundreds of parts yet', TIMEOUT, async (t) => {
  const port = await portWith()
  const raw = await RawHttp2.open(port.address)
  raw.write(raw.call(LISTEN))
  await until(() => port.figures.calls === 1)
  const { input } = port.connectionOf(raw)!
  const runStep = port.holdInput()
  const { mock } = t.mock.method(FrameScanner.prototype, 'nextPart')
  raw.write(...Array<Buffer>(200).fill(frame(FRAME.data, 0, raw.stream, MESSAGE)))
  await until(() => input!.heldBytes > 0)
  assert.equal(mock.callCount(), 0)
  while (input!.heldBytes > 0) await runStep()
  await until(() => port.messages === 200)
})

it(
  'many small frames are passed on in two steps of their connection, a small and a full one',
  TIMEOUT,
  async () => {
    const port = await portWith()
    const raw = await RawHttp2.open(port.address)
    // HTTP/2 would pause for a reply.
    port.onListen = (call) => call.removeAllListeners('data').on('data', () => port.messages++)
    raw.write(raw.call(LISTEN))
    await until(() => port.figures.calls === 1 && raw.receivedBytes > 0)
    const runStep = port.holdInput()
    raw.write(...Array<Buffer>(50).fill(frame(FRAME.data, 0, raw.stream, MESSAGE)))
    await runStep().then(runStep)
    await until(() => port.messages === 50)
  },
)

it('a tiny message does not keep the rest of its read in memory', TIMEOUT, async () => {
  const port = await portWith()
  const raw = await RawHttp2.open(port.address)
  const kept: number[] = []
  port.onListen = (call) => call.on('data', (message: Buffer) => kept.push(message.buffer.byteLength))
  raw.write(raw.call(LISTEN))
  await until(() => port.figures.calls === 1)
  const ignored = frame(0x77, 0, 0, Buffer.alloc(1_000))
  raw.write(ignored, frame(FRAME.data, 0, raw.stream, MESSAGE))
  await until(() => kept.length > 0)
  assert.ok(kept[0]! <= MESSAGE.length, `${kept} bytes`)
})

for (const [what, announcedBytes] of [
  ['its last message', 400_000],
  ['an incomplete message after which the client has ended it', 400_001],
] as const)
  it(`a stream does not keep ${what} in memory`, TIMEOUT, async () => {
    const port = await portWith()
    const client = await port.client()
    let ends = 0
    port.onListen = (call) => call.removeAllListeners('end').on('end', () => ends++)
    const keptBytes = async (): Promise<number> => {
      for (let turns = 0; turns < 5; turns++) await turn().then(heapBytes)
      return process.memoryUsage().arrayBuffers
    }
    const before = await keptBytes()
    for (let k = 1; k <= 20; k++) {
      client.call('Listen').send(Buffer.alloc(400_000), announcedBytes).end().read()
      await until(() => ends === k)
    }
    const more = (await keptBytes()) - before
    assert.ok(more < 2_000_000, `${more} bytes`)
    assert.ok(port.figures.bufferedBytes < 100_000)
  })

it('replies for which one frame opens the windows are followed up in many turns', TIMEOUT, async () => {
  const calls = 500
  const port = await portWith({ callsMax: 4 * calls, callsPerConnectionMax: calls, ...roomFor(calls) })
  const raw = await RawHttp2.open(port.address, 0)
  let [sent, written] = [0, 0]
  port.onListen = (call) => {
    sent++
    call.write(Buffer.from('1'), () => written++)
  }
  raw.write(...Array.from({ length: calls }, () => raw.call(LISTEN)))
  await until(() => sent === calls)
  raw.write(openWindows())
  const most = await largestStep(() => written, calls)
  assert.ok(most < calls / 2, `${most} of ${calls} in one turn`)
})

it('a client that does not acknowledge pings is closed, and one that does is not', TIMEOUT, async () => {
  const port = await portWith({ pingMs: 2_000 })
  const [deaf, other] = [await RawHttp2.open(port.address), await port.client()]
  deaf.write(deaf.call('/test.Port/Wait', Buffer.from('1')))
  await other.call('Bytes').send(Buffer.from('1')).end().read().status
  await until(() => port.figures.calls === 1)
  for (let second = 0; second < 8; second++) {
    await port.clock.pass(1_000)
    // A round trip, behind which the acknowledgement can't be.
    for (const _ of [1, 2]) await other.call('Bytes').send(Buffer.from('1')).end().read().status
  }
  assert.equal(await deaf.closed(10_000), true)
  assert.equal(other.isClosed, false)
  assert.match(port.logged.join(), /it has not acknowledged a ping within 2000 ms/)
})

describe('a session never reads a frame when it is closed', TIMEOUT, () => {
  /** The session of the next connection. */
  function nextSession(t: TestContext): () => ServerHttp2Session {
    const { mock } = t.mock.method(Connections.prototype, 'observeEnd')
    return () => mock.calls[0]!.arguments[0].session!
  }

  it('so the GOAWAY of a client has no effect', async (t) => {
    const [port, session] = [await portWith(), nextSession(t)]
    const raw = await RawHttp2.open(port.address)
    const goAway = (code: number): Buffer =>
      frame(FRAME.goAway, 0, 0, Buffer.from([0, 0, 0, 0, 0, 0, 0, code]))
    raw.write(raw.call(LISTEN), goAway(0), raw.call(LISTEN), goAway(2), raw.call(LISTEN))
    await until(() => port.figures.calls === 3)
    assert.equal(session().closed, false)
  })

  it('so it is closed after its last call, and starts no others meanwhile', async (t) => {
    const [port, session] = [await portWith(), nextSession(t)]
    const raw = await RawHttp2.open(port.address)
    let started = 0
    port.onStart = () => started++
    raw.write(raw.call(LISTEN))
    await until(() => started === 1)
    raw.write(raw.call(LISTEN), frame(FRAME.data, 0, 1, MESSAGE))
    session().close()
    await until(() => port.messages === 1)
    assert.deepEqual([session().closed, started], [false, 1])
    raw.write(frame(FRAME.data, END_STREAM, 1, MESSAGE))
    assert.equal(await raw.closed(10_000), true)
    await until(() => port.figures.connections === 0)
  })

  it('so it serves a call whose headers had begun to arrive', async (t) => {
    const [port, session] = [await portWith(), nextSession(t)]
    const raw = await RawHttp2.open(port.address)
    let isServed = false
    port.onBytes = () => {
      isServed = true
    }
    const call = raw.call('/test.Port/Bytes', Buffer.from('1'))
    raw.write(call.subarray(0, 20))
    await until(() => raw.receivedBytes > 0 && session().state.lastProcStreamID === 1)
    session().close()
    raw.write(call.subarray(20))
    assert.equal(await raw.closed(10_000), true)
    assert.ok(isServed)
  })

  /** A client that does not close its side when the port does. */
  async function endedWhileIdle() {
    const port = await portWith({ idleMsMax: 1_000, pingMs: 20_000 })
    const raw = await RawHttp2.open(port.address)
    raw.socket.allowHalfOpen = true
    raw.write(raw.call('/test.Port/Bytes', Buffer.from('1')))
    await until(() => raw.receivedBytes > 60 && port.figures.calls === 0)
    await Promise.all([once(raw.socket, 'end'), port.clock.pass(3_000)])
    return { port, raw }
  }

  it('and its connection is cut if the client leaves it open', async () => {
    const { port, raw } = await endedWhileIdle()
    await port.clock.pass(12_000)
    assert.equal(port.figures.connections, 0)
    raw.close()
  })

  it('and its connection is closed if the client goes on sending', async () => {
    const { port, raw } = await endedWhileIdle()
    raw.write(Buffer.alloc(1_000_000))
    await until(() => port.figures.connections === 0)
    raw.close()
  })

  it('so it discards what arrives afterwards', async (t) => {
    const [port, session] = [await portWith(), nextSession(t)]
    const raw = await RawHttp2.open(port.address)
    raw.write(raw.call('/test.Port/Bytes', Buffer.from('1')))
    await until(() => raw.receivedBytes > 60 && port.figures.calls === 0)
    const onData = t.mock.fn()
    port.connectionOf(raw)!.socket.on('data', onData)
    raw.socket.pause()
    raw.write(...Array.from({ length: 2_000 }, () => raw.call(LISTEN)))
    session().close()
    raw.socket.end()
    await until(() => port.figures.connections === 0)
    assert.equal(onData.mock.callCount(), 0)
    raw.close()
  })
})

it(
  'a call of an unknown method counts until its refusal is written, which repeats little of its path',
  TIMEOUT,
  async (t) => {
    const port = await portWith()
    const { mock } = t.mock.method(Connections.prototype, 'countReceived')
    const status = await (await port.client()).call('x'.repeat(4_000)).end().read().status
    assert.match(status, /^UNIMPLEMENTED .{100,300}$/)
    await until(() => port.figures.bufferedBytes === 0)
    assert.ok(mock.calls.some(({ arguments: [, bytes] }) => bytes > CALL_BYTES + 4_000))
  },
)

it('the small messages of a refused call do not close its connection', TIMEOUT, async () => {
  const port = await portWith({ callsPerConnectionMax: 1 })
  const raw = await RawHttp2.open(port.address)
  raw.write(raw.call(LISTEN))
  await until(() => port.figures.calls === 1)
  raw.write(raw.call(LISTEN), ...Array(300).fill(frame(FRAME.data, 0, raw.stream, MESSAGE)))
  await until(() => port.figures.callsRefused === 1)
  let isEnded = false
  port.onEnd = () => {
    isEnded = true
  }
  raw.write(frame(FRAME.data, END_STREAM, 1, MESSAGE))
  await until(() => isEnded || raw.isClosed)
  assert.equal(port.figures.connectionsClosed, 0)
})

describe('a connection with TLS', TIMEOUT, () => {
  async function secure() {
    const certificates = await TestCertificates.create()
    const credentials = new CredentialFiles(await certificates.issue())
    const { ca } = credentials.current()
    const port = await portWith(
      { callsPerConnectionMax: 512 },
      { credentials, refusalWithoutCertificate: () => undefined },
    )
    const below = (await openSocket(port.address)).on('error', () => undefined)
    // The end of TLS does not end this socket.
    const kept = new Duplex({ read() {}, write: (bytes, _, done) => below.write(bytes, done) })
    below.on('data', (bytes) => kept.push(bytes)).on('close', () => kept.destroy())
    const socket = connectTls({ socket: kept, host: '127.0.0.1', ca, ALPNProtocols: ['h2'] })
    await once(socket, 'secureConnect')
    await rm(certificates.root, { recursive: true })
    return { port, raw: RawHttp2.over(socket) }
  }

  it('is closed in the middle of a record whose headers repeat a long name', async (t) => {
    const { port, raw } = await secure()
    const closing = t.mock.method(Connections.prototype, 'closeAbusive')
    const [first, others] = repeatedNames(500)
    raw.write(first)
    await until(() => raw.receivedBytes > 60)
    raw.write(others)
    assert.equal(await raw.closed(10_000), true)
    const reasons = closing.mock.calls.map(({ arguments: [, reason] }) => reason)
    assert.match(reasons[0]!, /headers of more than 16384 bytes/)
    assert.ok(reasons.length <= (500 * READ_BYTES_MAX) / others.length + 1, `${reasons.length} were read`)
    await until(() => port.figures.connections === 0)
  })

  it('is read no faster than HTTP/2 takes its data', async (t) => {
    const observe = t.mock.method(Connections.prototype, 'observeEnd')
    const { port, raw } = await secure()
    let isReceived = false
    port.onWait = () => {
      isReceived = true
    }
    // HTTP/2 pauses while it writes each acknowledgement.
    const piece = [frame(FRAME.ping, 0, 0, Buffer.alloc(8)), frame(0x77, 0, 0, Buffer.alloc(4_070))]
    raw.write(...Array(200).fill(piece).flat(), raw.call('/test.Port/Wait', Buffer.from('1')))
    const [connection] = observe.mock.calls[0]!.arguments
    let most = 0
    for (; !isReceived; await turn()) most = Math.max(most, connection.input?.heldBytes ?? 0)
    assert.ok(most <= 10 * READ_BYTES_MAX, `${most} bytes were held`)
  })

  it('counts tiny records that wait as more than their bytes, and passes them on together', async (t) => {
    const observe = t.mock.method(Connections.prototype, 'observeEnd')
    const { port, raw } = await secure()
    raw.write(raw.call(LISTEN))
    await until(() => port.figures.calls === 1)
    const [{ input }] = observe.mock.calls.at(-1)!.arguments
    const runStep = port.holdInput()
    for (const records of [1, 2, 3]) {
      const before = input!.heldBytes
      raw.write(frame(FRAME.data, 0, raw.stream, MESSAGE))
      await until(() => input!.heldBytes > before)
      assert.ok(input!.heldBytes > 100 * records, `${input!.heldBytes} bytes`)
    }
    await runStep()
    await until(() => port.messages === 3)
    raw.close()
  })

  it('ends its calls when the client ends TLS, although TCP stays open', async () => {
    const { port, raw } = await secure()
    raw.write(raw.call(LISTEN), frame(FRAME.data, 0, raw.stream, MESSAGE))
    await until(() => port.figures.calls === 1)
    raw.socket.end(frame(FRAME.data, 0, raw.stream, MESSAGE))
    await until(() => port.figures.connections === 0)
  })
})
