import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { graceMs, lostMarginMs } from '../../../src/cli/jobs/wrapper/margin.js'
import { Lease } from '../../../src/client/renewal/lease.js'
import fc from '../../support/fast-check.js'

describe('the margin before the end of the TTL', () => {
  const ttlMs = fc.integer({ min: 1_000, max: 24 * 60 * 60 * 1_000 })

  it('leaves time for TERM and then KILL before the cluster can grant the lock to another client', async () => {
    await fc.assert(
      fc.property(ttlMs, (ttlMs) => {
        const lostAtMs = new Lease(0, ttlMs, lostMarginMs(ttlMs)).deadlineMs
        assert.ok(lostAtMs + graceMs(ttlMs) < ttlMs * 0.95)
      }),
    )
  })

  it('is not more than the client allows', async () => {
    await fc.assert(
      fc.property(ttlMs, (ttlMs) => {
        const lostAtMs = new Lease(0, ttlMs, lostMarginMs(ttlMs)).deadlineMs
        assert.ok(Math.abs(ttlMs - lostAtMs - lostMarginMs(ttlMs)) < 0.001)
      }),
    )
  })

  it('is two seconds for the default TTL of ten', () => {
    assert.equal(lostMarginMs(10_000), 2_000)
    assert.equal(lostMarginMs(60_000), 12_000)
    assert.equal(lostMarginMs(3_000), 1_000)
  })
})
