import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { decodeSegment, encodeLogRecord } from '../../../src/storage/log/log-record.js'

const MARKER = Buffer.from('a marker')
const SECTOR = 512
/** Records that end well inside a sector, and at each place near the end of one. */
const SIZES = [200, 507, 508, 509, 510, 511, 512, 513, 1_100, 2_048]

function segmentWith(recordBytes: number): Buffer {
  const head = { lastIndex: 2, lastTerm: 1, writes: 1 }
  const entries = [Buffer.alloc(recordBytes - 103, 'x'), Buffer.alloc(40, 'y')]
  const record = encodeLogRecord(MARKER, { hardState: { term: 1, vote: 1 }, head, base: undefined, entries })
  assert.equal(record.length, recordBytes)
  return Buffer.concat([record], 8 * SECTOR)
}

const tailOf = (file: Buffer) => decodeSegment(MARKER, file).tail

describe('the last record of a segment', () => {
  it('is damaged if a bit has flipped, also in a length', () => {
    for (const size of SIZES) {
      const file = segmentWith(size)
      for (let bit = 0; bit < 8 * size; bit += bit < 8 * 64 ? 1 : 13) {
        file[bit >> 3]! ^= 1 << (bit % 8)
        assert.equal(tailOf(file), 'damaged', `bit ${bit} of ${size} bytes`)
        file[bit >> 3]! ^= 1 << (bit % 8)
      }
    }
  })

  it('is damaged if it has garbage, or zeros that do not fill a sector', () => {
    for (const [filling, from, to] of [
      [0xa5, 0, 512],
      [0xa5, 512, 1_024],
      [0xa5, 8, 16],
      [0, 0, 100],
      [0, 600, 1_050],
    ])
      assert.equal(tailOf(segmentWith(1_100).fill(filling!, from, to)), 'damaged', `${from} to ${to}`)
  })

  it('is torn if any of its sectors were not written, or the file ends before them', () => {
    // In the first sizes, the length of the second entry crosses the end of a sector.
    for (const size of [552, 553, 554, 555, 556, ...SIZES]) {
      const sectors = Math.ceil(size / SECTOR)
      for (let lost = 1; lost < 2 ** sectors - 1; lost++) {
        const file = segmentWith(size)
        for (let k = 0; k < sectors; k++) if (lost & (1 << k)) file.fill(0, k * SECTOR, (k + 1) * SECTOR)
        assert.equal(tailOf(file), 'torn')
      }
      for (let k = 1; k < sectors; k++)
        assert.equal(tailOf(segmentWith(size).subarray(0, k * SECTOR)), 'torn')
    }
  })
})
