import assert from 'node:assert/strict'
import { it } from 'node:test'
import { readUnsigned, writeUnsigned } from '../../../src/protocol/schema/big-endian.js'

it('writes and reads the same bytes as a Buffer, around each power of two', () => {
  for (let length = 1; length <= 6; length++)
    for (let bits = 1; bits <= 8 * length; bits++)
      for (const value of [2 ** (bits - 1) - 1, 2 ** (bits - 1), 2 ** bits - 1]) {
        const [own, expected] = [Buffer.alloc(8, 7), Buffer.alloc(8, 7)]
        assert.equal(writeUnsigned(own, value, 1, length), expected.writeUIntBE(value, 1, length))
        assert.deepEqual(own, expected)
        assert.equal(readUnsigned(own, 1, length), value)
      }
})

it('refuses a number or an offset that does not fit', () => {
  for (const value of [-1, 2 ** 32, Number.NaN, Number.POSITIVE_INFINITY])
    assert.throws(() => writeUnsigned(Buffer.alloc(4), value, 0, 4), RangeError)
  for (const at of [-1, 1]) assert.throws(() => writeUnsigned(Buffer.alloc(4), 1, at, 4), RangeError)
  for (const at of [-1, 1]) assert.throws(() => readUnsigned(Buffer.alloc(4), at, 4), RangeError)
})
