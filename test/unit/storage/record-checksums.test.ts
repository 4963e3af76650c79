import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { Checksums } from '../../../src/storage/checkpoints/checksums.js'
import type { Totals } from '../../../src/storage/checkpoints/totals.js'
import fc from '../../support/fast-check.js'

describe('the table of checksums', () => {
  it('has the totals of a naive model after any sequence of changes', async () => {
    const change = fc.tuple(
      fc.integer({ min: 0, max: 60 }),
      fc.option(fc.integer({ min: 0, max: 0xffff_ffff }), { nil: undefined }),
    )
    await fc.assert(
      fc.property(fc.array(change, { maxLength: 400 }), (changes) => {
        const table = new Checksums()
        const model = new Map<string, number>()
        for (const [key, checksum] of changes) follow(table, model, `c${key}`, checksum)
        assert.deepEqual(table.totals, totalsOf(model))
      }),
    )
  })

  it('tells keys apart that were chosen to have the same hash without a seed', () => {
    const table = new Checksums()
    table.set('vch6vK340SHkiFidifG9WegN6MxO2Ztt4PUC7oTVpaAm5xE0RpRFwxNxzjjYSHKXUVoS69Cz', 1)
    table.set('J2KrvK34ti8UiFidifG9CkJiV7eT2ZttMcNc7oTVpaAm5xE0RpRFqQPL1GVtCvabGDpOJl5b', 2)
    assert.deepEqual(table.totals, { count: 2, sum: 3 })
  })

  it('has the right totals while a hundred thousand records are added, changed and deleted', () => {
    const table = new Checksums()
    const model = new Map<string, number>()
    for (let k = 0; k < 100_000; k++) follow(table, model, `s${k}`, (k * 2_654_435_761) % 2 ** 32)
    for (let k = 0; k < 100_000; k += 3) follow(table, model, `s${k}`, k)
    for (let k = 0; k < 100_000; k += 2) follow(table, model, `s${k}`, undefined)
    assert.deepEqual(table.totals, totalsOf(model))
    for (let k = 0; k < 100_000; k++) follow(table, model, `s${k}`, undefined)
    assert.deepEqual(table.totals, { count: 0, sum: 0 })
  })
})

function follow(
  table: Checksums,
  model: Map<string, number>,
  key: string,
  checksum: number | undefined,
): void {
  if (checksum === undefined) {
    table.delete(key)
    model.delete(key)
  } else {
    table.set(key, checksum)
    model.set(key, checksum)
  }
}

function totalsOf(model: Map<string, number>): Totals {
  let sum = 0
  for (const checksum of model.values()) sum += checksum
  return { count: model.size, sum: sum % 2 ** 48 }
}
