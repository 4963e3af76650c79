import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { Machine } from '../../../src/machine/machine.js'
import type { ClaimRecord } from '../../../src/machine/records/generated.js'
import { RecordReader } from '../../../src/machine/records/records.js'
import { finish, forEach, type Steps, sorted } from '../../../src/machine/steps.js'
import fc from '../../support/fast-check.js'
import { effort } from '../../support/full-run.js'
import { acquire } from './commands.js'

/** What `work` did in each step, by the count that `done` gives. */
function perStep<T>(work: Steps<T>, done: () => number): { result: T; counts: number[] } {
  const counts: number[] = []
  for (let before = done(); ; before = done()) {
    const step = work.next()
    counts.push(done() - before)
    if (step.done) return { result: step.value, counts }
  }
}

describe('work in steps', () => {
  it('is done for each item, and never for many in one step', () => {
    let seen = 0
    const items = Array.from({ length: 50_000 }, (_, k) => k)
    const { counts } = perStep(
      forEach(items, (item) => {
        assert.equal(item, seen++)
      }),
      () => seen,
    )
    assert.equal(seen, items.length)
    assert.ok(counts.length >= 25 && Math.max(...counts) <= 2_000, counts.join())
  })

  it('restores claims with many names in many steps', () => {
    const NAMES = 64
    const { claims } = new Machine()
    const records = Array.from({ length: 500 }, (_, k): ClaimRecord => {
      const names = Array.from({ length: NAMES }, (_, i) => `${k}/${i}`)
      const rest = { holdCount: 1, since: 1, waitLimit: undefined, rank: 0, permitNumbers: undefined }
      return { ...acquire(1, { names }), kind: 'claim', id: 1 + k, token: 1 + k, ...rest }
    })
    let [entered, held] = [0, 0]
    const steps = claims.restoreAll(
      records,
      () => entered++,
      () => held++,
    )
    const { counts } = perStep(steps, () => (entered + held) * NAMES)
    assert.deepEqual([entered, held], [500, 500])
    assert.ok(Math.max(...counts) <= 4_200, counts.join())
  })

  it('restores attributes of long names in many steps', () => {
    const reader = new RecordReader()
    const { key, fields } = new Machine().beginCheckpoint()
    reader.read(key, fields)
    for (let id = 1; id <= 2_000; id++)
      reader.nameAttributes.push({ kind: 'cooldown', id, name: `${id}`.padStart(512), untilAt: 1, user: '' })
    const machine = new Machine()
    const { counts } = perStep(Machine.restoring(reader, machine), () => machine.nameAttributes.size)
    assert.equal(machine.nameAttributes.size, 2_000)
    assert.ok(Math.max(...counts) <= 20, counts.join())
  })

  it('sorts like Array, and is stable', async () => {
    const rows = fc.array(fc.tuple(fc.nat(30), fc.nat()), { maxLength: 100 })
    const compare = (a: readonly number[], b: readonly number[]): number => a[0]! - b[0]!
    const property = fc.property(rows, fc.integer({ min: 1, max: 400 }), (some, times) => {
      const all = Array.from({ length: times }, () => some).flat()
      assert.deepEqual(finish(sorted(all, compare)), [...all].sort(compare))
    })
    await fc.assert(property, { numRuns: effort(10, 50) })
  })

  it('sorts a hundred thousand items without many comparisons in one step', () => {
    let compared = 0
    const compare = (a: number, b: number): number => {
      compared++
      return a - b
    }
    for (const key of [(k: number) => k, (k: number) => -k, (k: number) => Math.imul(k, 0x9e3779b1)]) {
      const items = Array.from({ length: 100_000 }, (_, k) => key(k))
      const { result, counts } = perStep(sorted(items, compare), () => compared)
      assert.deepEqual(
        result,
        items.sort((a, b) => a - b),
      )
      assert.ok(Math.max(...counts) <= 200_000, counts.join())
    }
  })
})
