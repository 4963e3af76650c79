import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { REQUEST_LIMITS } from '../../../src/protocol/request-limits.js'
import { RequestReader } from '../../../src/protocol/request-reader.js'
import { decodedLater } from '../../../src/service/messages/malformed.js'
import { nextPart } from '../../../src/service/stream/frame-parts.js'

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
  const reader = new RequestReader(frame)
  const kinds: string[] = []
  do kinds.push(nextPart(reader).kind)
  while (reader.pos < frame.length && kinds.at(-1) !== 'unreadable')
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
})

it('a text that is longer than its request is not decoded', (t) => {
  const name = 'x'.repeat(500)
  const decode = t.mock.method(TextDecoder.prototype, 'decode')
  const frame = frameWith(names(1, name.length))
  const read = () => {
    decode.mock.resetCalls()
    return [kindsIn(frame)[0], decode.mock.calls.some(({ result }) => result === name)]
  }
  assert.deepEqual(read(), ['request', true])
  // The length of the request becomes 20, still in two bytes.
  frame.set([0x80 | 20, 0], 1)
  assert.deepEqual(read(), ['unreadable', false])
})
