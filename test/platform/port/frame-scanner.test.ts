import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { FRAME, frame } from '../../../scripts/attack/raw-http2.js'
import { FrameScanner, FULL_PIECE } from '../../../src/platform/port/frame-scanner.js'
import { READ_BYTES_MAX } from '../../../src/platform/port/limits.js'
import fc from '../../fast-check.js'

const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n')
const HEADER_BYTE = 0xbe

/** RFC 7541, section 5.1. `prefix`: the greatest value of the bits that the first byte has next to `pattern`. */
function integer(pattern: number, prefix: number, value: number): number[] {
  if (value < prefix) return [pattern | value]
  const bytes = [pattern | prefix]
  let rest = value - prefix
  for (; rest >= 128; rest >>= 7) bytes.push(0x80 | (rest & 0x7f))
  return [...bytes, rest]
}

const STRING = fc
  .tuple(fc.constantFrom(0, 0x80), fc.constantFrom(0, 1, 9, 126, 127, 128, 255, 300), fc.nat(255))
  .map(([huffman, length, byte]) => [...integer(huffman, 0x7f, length), ...Array<number>(length).fill(byte)])
const INDEX = fc.constantFrom(1, 14, 15, 16, 31, 32, 62, 63, 64, 127, 180)
const literal = (pattern: number, prefix: number) => {
  const indexed = INDEX.map((index) => integer(pattern, prefix, index))
  const spelled = STRING.map((name) => [pattern, ...name])
  return fc.tuple(fc.oneof(indexed, spelled), STRING).map((parts) => parts.flat())
}
/** RFC 7541, section 6. */
const FIELD = fc.oneof(
  INDEX.map((index) => integer(0x80, 0x7f, index)),
  fc.nat(4_096).map((size) => integer(0x20, 0x1f, size)),
  literal(0x40, 0x3f),
  literal(0x10, 0x0f),
  literal(0x00, 0x0f),
)

/** The parts of each piece of these frames, if the socket reads `readBytes` at a time. */
function partsOf(frames: readonly Buffer[], readBytes: number): Buffer[][] {
  const data = Buffer.concat([PREFACE, ...frames])
  const scanner = new FrameScanner()
  const pieces: Buffer[][] = []
  for (let at = 0; at < data.length; ) {
    if (!scanner.hasRoom || at % readBytes === 0) {
      scanner.beginPiece(FULL_PIECE)
      pieces.push([])
    }
    const part = scanner.nextPart(data.subarray(at, at + readBytes - (at % readBytes)))
    pieces.at(-1)!.push(part)
    at += part.length
  }
  return pieces
}

function piecesOf(frames: readonly Buffer[], readBytes: number): Buffer[] {
  return partsOf(frames, readBytes).map((parts) => Buffer.concat(parts))
}

describe('the frames of a client', () => {
  it('are divided into pieces with few header fields, in however many frames these are', () => {
    const headers = (kind: number, bytes: number): Buffer =>
      frame(kind, 0, 1, Buffer.alloc(bytes, HEADER_BYTE))
    const frames = [
      frame(FRAME.data, 0, 1, Buffer.alloc(16_000)),
      headers(FRAME.headers, 5_000),
      headers(FRAME.continuation, 5_000),
      ...Array(300)
        .fill([headers(FRAME.headers, 50), frame(FRAME.data, 0, 1, Buffer.alloc(1))])
        .flat(),
      ...Array<Buffer>(300).fill(headers(FRAME.headers, 50)),
    ]
    const pieces = piecesOf(frames, 16_384)
    assert.deepEqual(Buffer.concat(pieces), Buffer.concat([PREFACE, ...frames]))
    assert.equal(Math.max(...pieces.map(({ length }) => length)), READ_BYTES_MAX)
    const headerBytes = pieces.map((piece) => piece.filter((byte) => byte === HEADER_BYTE).length)
    assert.equal(Math.max(...headerBytes), FULL_PIECE.fields)
  })

  it('end a piece after the same number of fields, however these are encoded, padded and continued', () => {
    const [PADDED, PRIORITY] = [0x08, 0x20]
    const fields = fc.array(FIELD, { minLength: FULL_PIECE.fields, maxLength: FULL_PIECE.fields })
    const padding = fc.option(fc.uint8Array({ maxLength: 255 }))
    const property = fc.property(
      fields,
      padding,
      fc.boolean(),
      fc.nat(),
      (fields, padding, hasPriority, cut) => {
        const block = fields.flat()
        const first = block.splice(0, cut % block.length)
        const prefix = [...(padding ? [padding.length] : []), ...(hasPriority ? [0, 0, 0, 0, 15] : [])]
        const flags = (padding ? PADDED : 0) | (hasPriority ? PRIORITY : 0)
        const frames = [
          frame(FRAME.headers, flags, 1, Buffer.from([...prefix, ...first, ...(padding ?? [])])),
          frame(FRAME.continuation, flags, 1, Buffer.from([...block, HEADER_BYTE])),
        ]
        fc.pre(Buffer.concat([PREFACE, ...frames]).length < READ_BYTES_MAX)
        assert.deepEqual(piecesOf(frames, 16_384).slice(1), [Buffer.from([HEADER_BYTE])])
      },
    )
    fc.assert(property, { numRuns: 300 })
  })

  it('open few streams in one piece, even if they have no headers', () => {
    const empty = frame(FRAME.headers, 5, 1, Buffer.alloc(0))
    const [, ...pieces] = piecesOf(Array<Buffer>(1_000).fill(empty), 16_384)
    const most = Math.max(...pieces.map(({ length }) => length)) / empty.length
    assert.ok(most <= 16, `${most} streams`)
  })

  it('reset few streams in one piece', () => {
    const reset = frame(FRAME.reset, 0, 1, Buffer.alloc(4))
    const [, ...pieces] = piecesOf(Array<Buffer>(1_000).fill(reset), 16_384)
    const most = Math.max(...pieces.map(({ length }) => length)) / reset.length
    assert.ok(most <= 16, `${most} streams`)
  })

  it('have nothing after data in a part', () => {
    const data = frame(FRAME.data, 0, 1, Buffer.alloc(1))
    const ping = frame(FRAME.ping, 0, 0, Buffer.alloc(8))
    assert.deepEqual(partsOf([data, data, ping, data, ping], 16_384), [
      [Buffer.concat([PREFACE, data]), data, Buffer.concat([ping, data]), ping],
    ])
  })

  it('have a limited number of parts in a piece', () => {
    const frames = Array<Buffer>(FULL_PIECE.parts + 1).fill(frame(FRAME.data, 0, 1, Buffer.alloc(0)))
    assert.deepEqual(
      partsOf(frames, 16_384).map(({ length }) => length),
      [FULL_PIECE.parts, 1],
    )
  })

  it('lose the dependencies of their streams, and nothing else, wherever the reads end', () => {
    const [PADDED, PRIORITY] = [0x08, 0x20]
    const framesWith = (dependency: readonly number[]): Buffer[] => [
      frame(FRAME.headers, PRIORITY, 3, Buffer.from([...dependency, 15, 0x83, 0x86])),
      frame(FRAME.continuation, PRIORITY, 3, Buffer.alloc(8, HEADER_BYTE)),
      frame(FRAME.headers, PRIORITY | PADDED, 5, Buffer.from([1, ...dependency, 15, 0x83, 9])),
      frame(FRAME.headers, 0, 7, Buffer.alloc(8, HEADER_BYTE)),
      frame(FRAME.headers, PRIORITY, 9, Buffer.from(dependency.slice(0, 2))),
      frame(FRAME.data, PRIORITY, 7, Buffer.alloc(8, HEADER_BYTE)),
    ]
    for (let readBytes = 1; readBytes < 140; readBytes++)
      assert.deepEqual(
        Buffer.concat(piecesOf(framesWith([0x81, 2, 3, 5]), readBytes)),
        Buffer.concat([PREFACE, ...framesWith([0, 0, 0, 0])]),
      )
  })

  for (const hidden of ['goAway', 'priority'] as const)
    it(`stay as they are except for the type of a ${hidden.toUpperCase()}, wherever the reads end`, () => {
      const ofKind = (kind: number): Buffer => frame(kind, 0, 0, Buffer.alloc(8))
      const others = [
        frame(FRAME.settings, 0, 0, Buffer.alloc(0)),
        frame(FRAME.data, 0, 7, ofKind(FRAME[hidden])),
      ]
      for (let readBytes = 1; readBytes < 40; readBytes++)
        assert.deepEqual(
          Buffer.concat(piecesOf([...others, ofKind(FRAME[hidden]), ...others], readBytes)),
          Buffer.concat([PREFACE, ...others, ofKind(0xff), ...others]),
        )
    })
})
