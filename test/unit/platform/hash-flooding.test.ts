import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { releaseWithHashFix } from '../../../src/server/process/hash-flooding.js'

describe('the upgrade against hash flooding', () => {
  it('is the next release of Node.js with the fix', () => {
    const affected = ['20.19.6', '20.20.1', '21.7.3', '22.3.9', '23.11.1', '24.14.0', '25.7.0']
    const fixed = ['20.20.2', '20.20.2', '22.22.2', '22.22.2', '24.14.1', '24.14.1', '25.8.2']
    assert.deepEqual(affected.map(releaseWithHashFix), fixed)
  })

  it('is not needed from that release on', () => {
    for (const version of ['20.20.2', '22.22.10', '24.16.0', '25.8.2', '26.0.0', '27.0.0-nightly'])
      assert.equal(releaseWithHashFix(version), undefined, version)
  })
})
