import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { countersIn, figuresBetween } from '../../../src/cli/printing/lock-figures.js'

function reading(atS, { fast = 0, slow = 0, beyond = 0, queued = 0, deadlocks = 0, sumS = 0 }) {
  const all = fast + slow + beyond
  const samples = ['a', 'b'].flatMap((prefix) => [
    `lock_wait_seconds_bucket{le="1",prefix="${prefix}"} ${fast}`,
    `lock_wait_seconds_bucket{le="3",prefix="${prefix}"} ${fast + slow}`,
    `lock_wait_seconds_bucket{le="+Inf",prefix="${prefix}"} ${all}`,
    `lock_wait_seconds_count{prefix="${prefix}"} ${all}`,
    `lock_wait_seconds_sum{prefix="${prefix}"} ${sumS}`,
    `lock_queued_total{prefix="${prefix}"} ${queued}`,
  ])
  samples.push(`refusals_total{code="DEADLOCK"} ${deadlocks}`, `refusals_total{code="BUSY"} ${atS}`)
  return countersIn(samples.map((sample) => `lockkeeper_${sample}\n`).join(''), atS)
}

describe('the figures of the web page', () => {
  const first = reading(0, { fast: 1_000, queued: 7 })

  it('count only what has happened between two readings, for all prefixes', () => {
    const figures = figuresBetween(
      first,
      reading(10, { fast: 1_098, slow: 2, sumS: 102, queued: 32, deadlocks: 5 }),
    )
    assert.deepEqual(figures, {
      atS: 10,
      waitP99Ms: 2_000,
      waitedPercent: 25,
      locksPerS: 20,
      deadlocksPerS: 0.5,
    })
  })

  it('never show more than the longest wait', () => {
    assert.equal(figuresBetween(first, reading(1, { fast: 1_000, slow: 1, sumS: 1.25 })).waitP99Ms, 1_250)
    assert.equal(figuresBetween(first, reading(1, { fast: 1_009, slow: 1, sumS: 2 })).waitP99Ms, 1_000)
  })

  it('show the last bound for waits beyond all buckets', () => {
    assert.equal(figuresBetween(first, reading(1, { fast: 1_000, beyond: 9 })).waitP99Ms, 3_000)
  })

  it('have no wait without a grant, and are absent after a restart', () => {
    assert.equal(figuresBetween(first, reading(1, { fast: 1_000 })).waitP99Ms, undefined)
    assert.equal(figuresBetween(first, reading(1, { fast: 3 })), undefined)
  })
})
