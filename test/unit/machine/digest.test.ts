import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { Digest } from '../../../src/machine/digest.js'

function digestOf(data: string): number {
  const digest = new Digest(0)
  digest.reply({ kind: 'storedResult', token: 1, data })
  return digest.value
}

describe('the digest', () => {
  it('depends on the beginning of a text and its length only, so that thousands of large results cost little', () => {
    const [a, b] = [`${'x'.repeat(100)}a`, `${'x'.repeat(100)}b`]
    assert.equal(digestOf(a), digestOf(b))
    assert.notEqual(digestOf(a), digestOf(`${a}a`))
    assert.notEqual(digestOf('a'), digestOf('b'))
  })
})
