import assert from 'node:assert/strict'
import { it } from 'node:test'
import { DamagedLogError } from '../../../src/replica/ports/disk-errors.js'
import { decodeChecksummed } from '../../../src/storage/log/checksummed-entry.js'
import { encodeEntry } from '../../../src/storage/log/format.js'

it('refuses to repair a log with an intact entry of another term (fault 31)', () => {
  const bytes = encodeEntry({ index: 7, term: 2, payload: Uint8Array.of(1) }, 1)
  assert.equal(decodeChecksummed(bytes, { index: 7, term: 2 }).previousTerm, 1)
  assert.throws(() => decodeChecksummed(bytes, { index: 7, term: 3 }), DamagedLogError)
})
