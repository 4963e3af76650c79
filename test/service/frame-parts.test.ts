import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { REQUEST_LIMITS } from '../../src/protocol/request-limits.js'
import { decodedLater } from '../../src/service/messages/malformed.js'
import { ClientFrames } from '../../src/service/stream/client-frames.js'

/** A field with this number that is a message, text or bytes. */
function field(number: number, bytes: Uint8Array): Buffer {
  const head = [(number << 3) | 2]
  let length = bytes.length
  for (; length > 127; length = Math.floor(length / 128)) head.push((length % 128) | 128)
  return Buffer.concat([Buffer.from([...head, length]), bytes])
}

/** An `AcquireRequest` with this many names of this length. */
function names(count: number, bytes = 1): Buffer {
  return Buffer.concat(Array(count).fill(field(4, Buffer.alloc(bytes, 'x'))))
}

function frameWith(acquire: Buffer): Buffer {
  return field(2, field(3, acquire))
}

function kindsIn(frame: Uint8Array): string[] {
  const frames = new ClientFrames()
  frames.push(frame, false)
  const kinds: string[] = []
  for (let part = frames.next(); part !== undefined; part = frames.next()) {
    kinds.push(part.kind)
    if (part.kind === 'unreadable') break
  }
  return kinds
}

describe('a request with more fields than any valid one', () => {
  const [fewer, more] = [REQUEST_LIMITS.fieldsMax - 10, REQUEST_LIMITS.fieldsMax + 10]

  it('is not decoded in a frame, where each request has its own limit', () => {
    const frame = Buffer.concat([fewer, fewer, more].map((count) => frameWith(names(count))))
    assert.deepEqual(kindsIn(frame), ['request', 'request', 'unreadable'])
  })

  it('is not decoded in a unary call', () => {
    assert.equal(decodedLater('acquire', names(fewer))().names.length, fewer)
    assert.throws(decodedLater('acquire', names(more)), { code: 'INVALID' })
  })
})

describe('the parts of a frame', () => {
  it('are not decoded if they are larger than any valid request or hello', () => {
    assert.deepEqual(kindsIn(frameWith(names(1, REQUEST_LIMITS.bytesMax - 100))), ['request'])
    assert.deepEqual(kindsIn(frameWith(names(1, REQUEST_LIMITS.bytesMax + 100))), ['unreadable'])
    assert.deepEqual(kindsIn(field(1, field(2, Buffer.alloc(REQUEST_LIMITS.bytesMax, 'x')))), ['unreadable'])
  })

  it('are skipped if they are unknown, but not a million of them', () => {
    const unknown = (count: number): Buffer => Buffer.alloc(2 * count, Buffer.from([0x78, 1]))
    assert.deepEqual(kindsIn(unknown(500)), ['end'])
    assert.deepEqual(kindsIn(unknown(1_000_000)), ['unreadable'])
  })

  it('are not skipped if they are longer than their frame', () => {
    const unknown = field(15, Buffer.alloc(10))
    assert.deepEqual([kindsIn(unknown), kindsIn(unknown.subarray(0, -1))], [['end'], ['unreadable']])
  })

  it('are not skipped if they are groups or endless numbers, which may fill the frame', () => {
    const group = (tag: number): Buffer => Buffer.from([tag, 0x78, 1, tag + 1])
    const number = (bytes: number): Buffer => Buffer.from([0x78, ...Array(bytes - 1).fill(0x80), 1])
    assert.deepEqual(kindsIn(group(0x7b)), ['unreadable'])
    assert.deepEqual(kindsIn(field(2, group(0x7b))), ['unreadable'], 'in a request')
    assert.deepEqual(kindsIn(field(2, Buffer.from([0x7c, 0x78, 1]))), ['unreadable'], 'the end of one')
    assert.deepEqual([kindsIn(number(10)), kindsIn(number(11))], [['end'], ['unreadable']])
  })

  it('are searched for a renewal only as far as that takes no time', () => {
    const renewal = field(2, Buffer.from([0x32, 0]))
    const found = (before: number): boolean => {
      const frames = new ClientFrames()
      const frame = Buffer.concat([Buffer.alloc(2 * before, Buffer.from([0x12, 0])), renewal])
      return frames.push(frame, true) !== undefined
    }
    assert.deepEqual([found(100), found(1_000_000)], [true, false])
  })

  it('include a renewal only if it was not taken when the frame came', () => {
    const frame = field(2, Buffer.from([0x32, 0]))
    for (const isTaken of [false, true]) {
      const frames = new ClientFrames()
      assert.equal(frames.push(frame, isTaken) !== undefined, isTaken)
      assert.equal(frames.next()?.kind, isTaken ? 'end' : 'request')
      assert.equal(frames.bytes, 0, 'the frame is dropped with its last part')
    }
  })
})

it('a small frame that waits behind others does not keep the rest of its buffer in memory', () => {
  const frames = new ClientFrames()
  const frame = frameWith(names(1))
  const pool = Buffer.alloc(8_192, frame)
  for (const _ of [1, 2]) frames.push(pool.subarray(0, frame.length), false)
  frames.next()
  pool.fill(0xff)
  assert.equal(frames.next()?.kind, 'request')
})

it('a text that is longer than its request is not decoded', (t) => {
  const name = 'x'.repeat(500)
  const decode = t.mock.method(TextDecoder.prototype, 'decode')
  const frame = frameWith(names(1, name.length))
  const read = () => {
    decode.mock.resetCalls()
    const frames = new ClientFrames()
    frames.push(frame, true)
    return [frames.next()?.kind, decode.mock.calls.some(({ result }) => result === name)]
  }
  assert.deepEqual(read(), ['request', true])
  // The length of the request becomes 20, still in two bytes.
  frame.set([0x80 | 20, 0], 1)
  assert.deepEqual(read(), ['unreadable', false])
})
