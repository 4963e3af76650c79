import assert from 'node:assert/strict'
import { it } from 'node:test'
import { CallFrameReader, CallFrameWriter, OversizedFrameError } from '../../../src/protocol/frames.js'
import fc from '../../support/fast-check.js'

it('frames are read as they were written, wherever the stream is cut into pieces', async () => {
  const frame = fc.tuple(fc.nat(255), fc.nat(2 ** 32 - 1), fc.uint8Array({ maxLength: 40 }))
  const cuts = fc.array(fc.integer({ min: 1, max: 60 }), { minLength: 1 })
  await fc.assert(
    fc.property(fc.array(frame, { minLength: 1 }), cuts, (frames, lengths) => {
      const read = []
      const reader = new CallFrameReader(40, (type, call, payload) =>
        read.push([type, call, new Uint8Array(payload)]),
      )
      const writer = new CallFrameWriter({ soon: () => undefined }, (bytes) => {
        for (let at = 0, k = 0; at < bytes.length; at += lengths[k++ % lengths.length])
          reader.read(bytes.subarray(at, at + lengths[k % lengths.length]))
      })
      for (const [type, call, payload] of frames) writer.add(type, call, payload)
      writer.flush()
      assert.deepEqual(read, frames)
      assert.equal(reader.bufferedBytes, 0)
    }),
  )
})

it('a frame that is too large is refused by its header', () => {
  const reader = new CallFrameReader(40, () => assert.fail('a frame'))
  reader.read(Buffer.from([0, 0, 0, 41]))
  assert.throws(() => reader.read(Buffer.from([1, 0, 0, 0, 1])), OversizedFrameError)
})
