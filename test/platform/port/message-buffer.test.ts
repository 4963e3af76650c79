import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { whole } from '../../../scripts/attack/raw-http2.js'
import { MessageBuffer } from '../../../src/platform/port/message-buffer.js'
import { heapBytes } from '../../heap-bytes.js'

function* piecesOf(data: Buffer, bytes: number): Generator<Buffer> {
  for (let at = 0; at < data.length; at += bytes) yield data.subarray(at, at + bytes)
}

describe('the buffer of a call', () => {
  it('returns the messages as they were sent, however they are divided and whenever they are read', () => {
    const sent = [0, 1, 300, 0, 0, 70_000, 5, 4_091, 200_000, 2].map((length, k) =>
      Buffer.alloc(length, `${k}abc`),
    )
    const data = Buffer.concat(sent.map((message) => whole(message)))
    for (const pieceBytes of [1, 3, 5, 6, 1_000, 4_096, 16_384, data.length])
      for (const readEvery of [1, 7, 1_000]) {
        const buffer = new MessageBuffer()
        const received: Buffer[] = []
        for (const [k, piece] of [...piecesOf(data, pieceBytes)].entries()) {
          buffer.push(piece)
          if (k % readEvery === 0 && buffer.hasMessage) received.push(buffer.shift())
        }
        while (buffer.hasMessage) received.push(buffer.shift())
        assert.deepEqual(received, sent)
        assert.equal(buffer.length, 0)
      }
  })

  it('grows with the data of a large message, and is copied only a few times', (t) => {
    const buffer = new MessageBuffer()
    const data = whole(Buffer.alloc(3_000_000))
    buffer.push(data.subarray(0, 1_000))
    const { mock } = t.mock.method(Buffer, 'allocUnsafeSlow')
    for (const piece of piecesOf(data.subarray(1_000), 1_000)) {
      buffer.push(piece)
      assert.ok(mock.calls.at(-1)!.arguments[0] <= 2 * buffer.length)
    }
    assert.ok(mock.callCount() < 30, `it was copied ${mock.callCount()} times`)
  })

  it('keeps little more memory for a large message than is counted for it', () => {
    for (let bytes = 1_000_000; bytes < 1_500_000; bytes += 100_000) {
      const buffer = new MessageBuffer()
      for (const piece of piecesOf(whole(Buffer.alloc(bytes)), 16_384)) buffer.push(piece)
      const keptBytes = buffer.shift().buffer.byteLength
      assert.ok(keptBytes < 1.1 * bytes, `${keptBytes} bytes for ${bytes}`)
    }
  })

  it('does not keep a large message for the few bytes that follow it', async () => {
    const buffer = new MessageBuffer()
    buffer.push(Buffer.concat([whole(Buffer.alloc(100_000)), Buffer.alloc(3)]))
    const memory = new WeakRef(buffer.shift().buffer)
    await new Promise(setImmediate).then(heapBytes)
    assert.deepEqual([memory.deref(), buffer.length], [undefined, 3])
  })
})
