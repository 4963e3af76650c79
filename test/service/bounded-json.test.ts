import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { parseBounded } from '../../src/service/bounded-json.js'
import fc from '../fast-check.js'

const LIMITS = { valuesMax: 10_000, textLengthMax: 1_000 }

describe('a request in JSON', () => {
  it('is read as JSON.parse reads it', () => {
    fc.assert(
      fc.property(fc.json({ stringUnit: 'binary' }), (json) => {
        assert.equal(JSON.stringify(parseBounded(json, LIMITS)), JSON.stringify(JSON.parse(json)))
      }),
      { numRuns: 1_000 },
    )
  })

  it('is refused if it is not valid', () => {
    for (const json of [
      ' ',
      '{',
      '{"a":1,}',
      '{a:1}',
      '{} {}',
      '[1 2]',
      '{/**/}',
      '"\n"',
      '"\\x"',
      '01',
      '-',
    ])
      assert.throws(() => parseBounded(json, LIMITS), SyntaxError, json)
  })

  it('is refused at the first value or key beyond the limits, whatever follows', () => {
    assert.throws(() => parseBounded(`[${'0,'.repeat(10_000)}!`, LIMITS), /too many fields/)
    assert.throws(() => parseBounded(`["${'k'.repeat(1_001)}"!`, LIMITS), /a string has 1001 characters/)
    assert.throws(() => parseBounded(`{"${'k'.repeat(65)}":!`, LIMITS), /a key has 65 characters/)
  })

  it('is refused at a key that V8 would take for the index of an array', () => {
    assert.throws(() => parseBounded('{"1023":!', LIMITS), /the key "1023" begins with a digit/)
  })

  it('has objects without a prototype, for which V8 makes no hidden classes', () => {
    const parsed = parseBounded('{"__proto__":{"a":1}}', LIMITS) as object
    assert.deepEqual([parsed, ...Object.values(parsed)].map(Object.getPrototypeOf), [null, null])
  })
})
