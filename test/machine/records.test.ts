import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { RECORD } from '../../src/machine/records/definitions.js'
import {
  type MachineRecord,
  readMachineRecord,
  writeMachineRecord,
} from '../../src/machine/records/generated.js'
import fc from '../fast-check.js'
import { anyOf } from './any-value.js'

const anyRecord = anyOf(RECORD) as fc.Arbitrary<MachineRecord>

describe('a record of the machine', () => {
  it('is read as it was written', () => {
    const property = fc.property(anyRecord, (record) => {
      assert.deepEqual(readMachineRecord(structuredClone(writeMachineRecord(record))), record)
    })
    fc.assert(property, { numRuns: 1_000 })
  })

  it('that has more fields than this version knows is not read', () => {
    const property = fc.property(anyRecord, (record) => {
      const fields = writeMachineRecord(record)
      assert.equal(readMachineRecord([...fields, ...Array<number>(30).fill(1)]), undefined)
    })
    fc.assert(property)
  })
})
