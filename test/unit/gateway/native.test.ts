import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { connect } from 'node:net'
import { after, before, describe, it } from 'node:test'
import * as wire from '../../../src/protocol/lockkeeper/v1/lockkeeper.js'
import { OneNode, until } from '../service/one-node.js'
import { acquire, helloOf, newKey } from '../service/raw-stream.js'

// This client is written from the page alone, without the code of the framing.
const PAGE = readFileSync('docs/internals/writing-a-client.md', 'utf8')
const PREFACE = 'LOCKKEEPER/1\r\n\r\n'
const [OPEN, MESSAGE, END, RESUME, PING, PONG] = [1, 2, 3, 4, 5, 6]

function frame(type: number, call: number, payload = new Uint8Array()): Buffer {
  const header = Buffer.alloc(9)
  header.writeUInt32BE(payload.length)
  header[4] = type
  header.writeUInt32BE(call, 5)
  return Buffer.concat([header, payload])
}

function open(call: number, method: string, request = new Uint8Array()): Buffer {
  return frame(
    OPEN,
    call,
    wire.CallStart.encode({ method, request, timeoutMs: 0, authorization: '' }).finish(),
  )
}

function refusalIn({ payload }): string {
  const { code, message } = wire.Refusal.decode(payload)
  return `${wire.RefusalCode[code]} ${message}`
}

describe('the native protocol', () => {
  let node: OneNode
  before(async () => {
    node = await OneNode.start()
  })
  after(() => node.stop())

  function dial(t, preface = PREFACE) {
    const socket = connect(Number(node.address.split(':')[1]), '127.0.0.1').on('error', () => undefined)
    t.after(() => socket.destroy())
    socket.write(preface)
    const frames = []
    let bytes = Buffer.alloc(0)
    let skipped = PREFACE.length
    socket.on('data', (piece) => {
      bytes = Buffer.concat([bytes, piece])
      if (skipped > 0) assert.equal(bytes.toString('latin1', 0, skipped), PREFACE)
      bytes = bytes.subarray(skipped)
      skipped = 0
      while (bytes.length >= 9 && bytes.length >= 9 + bytes.readUInt32BE()) {
        const end = 9 + bytes.readUInt32BE()
        frames.push({ type: bytes[4], call: bytes.readUInt32BE(5), payload: bytes.subarray(9, end) })
        bytes = bytes.subarray(end)
      }
    })
    const next = async (call: number) => {
      await until(() => frames.some((each) => each.call === call))
      return frames.splice(
        frames.findIndex((each) => each.call === call),
        1,
      )[0]
    }
    return { socket, frames, next }
  }

  it('answers the example of its page, also if that arrives byte by byte', async (t) => {
    const { socket, next } = dial(t, '')
    const example = Buffer.from(/```text\n(.*)/.exec(PAGE)[1].replaceAll(' ', ''), 'hex')
    socket.setNoDelay()
    for (const byte of Buffer.concat([Buffer.from(PREFACE), example]))
      await new Promise((resolve) => socket.write(Uint8Array.of(byte), () => setTimeout(resolve, 1)))
    assert.equal(wire.GetStatusResponse.decode((await next(1)).payload).clusterId, 'test')
    assert.deepEqual(await next(1), { type: END, call: 1, payload: Buffer.alloc(0) })
  })

  it('carries several sessions on one connection, which exclude each other', async (t) => {
    const { socket, next } = dial(t)
    const replyTo = async (call) => wire.AttachResponse.decode((await next(call)).payload)
    const request = wire.AttachRequest.encode({
      requests: [{ slot: 1, seq: 1, operation: acquire('a') }],
    }).finish()
    const sessions = []
    for (const call of [1, 2]) {
      socket.write(
        open(call, 'Attach', wire.AttachRequest.encode(helloOf({ id: 0, key: newKey() })).finish()),
      )
      sessions.push((await replyTo(call)).welcome.session)
      socket.write(frame(MESSAGE, call, request))
    }
    const first = (await replyTo(1)).replies[0].result.value.token
    await until(async () => (await node.call('getName', { name: 'a' })).name.waiterCount === 1)
    socket.write(open(3, 'CloseSession', wire.CloseSessionRequest.encode({ session: sessions[0] }).finish()))
    assert.ok((await replyTo(2)).replies[0].result.value.token > first)
  })

  it('sends the next response of a watch only when it is asked for, and nothing after a cancellation', async (t) => {
    const { socket, frames, next } = dial(t)
    socket.write(open(1, 'Watch', wire.WatchRequest.encode({ name: 'w' }).finish()))
    assert.equal(wire.WatchResponse.decode((await next(1)).payload).state.name, 'w')
    const claim = { ...wire.AcquireRequest.decode(new Uint8Array()), slot: 1, seq: 1, names: ['w'] }
    await node.call('acquire', { ...claim, session: await node.openSession() })
    socket.write(open(2, 'GetName', wire.GetNameRequest.encode({ name: 'w' }).finish()))
    await next(2)
    await next(2)
    assert.deepEqual(frames, [])
    socket.write(frame(RESUME, 1))
    assert.equal(wire.WatchResponse.decode((await next(1)).payload).changes.length, 1)
    socket.write(frame(END, 1))
    await until(async () => (await node.call('getStatus', {})).clientPort.calls === 1)
    assert.deepEqual(frames, [])
  })

  it('refuses a bad call alone, offers no internal call, ignores unknown frames, and answers pings', async (t) => {
    const { socket, next } = dial(t)
    const internal = ['swap', 'Swap', 'metrics', 'readiness', 'constructor']
    socket.write(Buffer.concat(internal.map((method, k) => open(10 + k, method))))
    socket.write(Buffer.concat([frame(OPEN, 1, Uint8Array.of(255)), open(2, 'GetName', Uint8Array.of(255))]))
    socket.write(
      Buffer.concat([frame(9, 0, Buffer.from('{}')), frame(MESSAGE, 77), frame(PING, 3, Uint8Array.of(7))]),
    )
    for (const k of internal.keys())
      assert.match(refusalIn(await next(10 + k)), /^UNSUPPORTED this node has no call/)
    assert.match(refusalIn(await next(1)), /^INVALID a call must begin with a CallStart/)
    assert.match(refusalIn(await next(2)), /^INVALID the message can't be read/)
    assert.deepEqual(await next(3), { type: PONG, call: 3, payload: Buffer.from([7]) })
  })

  for (const [what, preface, bytes, reason] of [
    ['another version', 'LOCKKEEPER/2\r\n\r\n', Buffer.alloc(0), /^UNSUPPORTED .*must begin with/],
    [
      'a frame that is too large',
      PREFACE,
      Buffer.from([1, 0, 0, 0, 1, 0, 0, 0, 1]),
      /^LIMIT a frame of 16777216/,
    ],
    [
      'a number that is in use',
      PREFACE,
      Buffer.concat([open(1, 'Attach'), open(1, 'Attach')]),
      /^INVALID a new call/,
    ],
  ])
    it(`closes the connection after ${what}, and says why`, async (t) => {
      const { socket, next } = dial(t, preface)
      const ended = once(socket, 'end')
      socket.write(bytes)
      assert.match(refusalIn(await next(0)), reason)
      await ended
    })

  it('stops reading a client that does not read, and loses none of its responses', async (t) => {
    const { socket } = dial(t)
    const PINGS = 1_500_000
    socket.removeAllListeners('data').pause()
    socket.write(Buffer.alloc(17 * PINGS, frame(PING, 1, Buffer.alloc(8))))
    const buffered = async () => (await node.call('getStatus', {})).clientPort.bufferedBytes
    await until(async () => (await buffered()) > 200_000)
    assert.ok((await buffered()) < 1_000_000 && socket.writableLength > 0)
    socket.resume()
    await until(() => socket.bytesRead === PREFACE.length + 17 * PINGS, 60_000)
  })

  it('ends streams with STOPPING when the node stops, and then the connection', async (t) => {
    const { socket, next } = dial(t)
    const ended = once(socket, 'end')
    socket.write(open(1, 'Attach', wire.AttachRequest.encode(helloOf({ id: 0, key: newKey() })).finish()))
    await next(1)
    await node.stopNode()
    assert.match(refusalIn(await next(1)), /^STOPPING/)
    await ended
  })
})
