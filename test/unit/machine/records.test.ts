import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { refuse } from '../../../src/machine/commands/refusals.js'
import { RECORD } from '../../../src/machine/records/definitions.js'
import {
  type MachineRecord,
  readMachineRecord,
  writeMachineRecord,
} from '../../../src/machine/records/generated.js'
import { RecordReader, SHARED_REFUSALS_MAX } from '../../../src/machine/records/records.js'
import fc from '../../support/fast-check.js'
import { anyOf } from './any-value.js'

const anyRecord = anyOf(RECORD) as fc.Arbitrary<MachineRecord>

describe('a record of the machine', () => {
  it('is read as it was written', async () => {
    const property = fc.property(anyRecord, (record) => {
      assert.deepEqual(readMachineRecord(structuredClone(writeMachineRecord(record))), record)
    })
    await fc.assert(property, { numRuns: 1_000 })
  })

  it('that has more fields than this version knows is not read', async () => {
    const property = fc.property(anyRecord, (record) => {
      const fields = writeMachineRecord(record)
      assert.equal(readMachineRecord([...fields, ...Array<number>(30).fill(1)]), undefined)
    })
    await fc.assert(property)
  })
})

it('slots that are read share equal refusals, of which the reader remembers a limited number', () => {
  const reader = new RecordReader()
  const read = (message: string) => {
    const reply = refuse('CONFLICT', message)
    const slot = { kind: 'slot', session: 1, number: 1, seq: 1, hash: 1, reply, refusedSeq: 0 } as const
    reader.read('slot/1.1', writeMachineRecord(slot))
    return reader.slots.at(-1)!.reply
  }
  const first = read('frequent')
  assert.equal(read('frequent'), first)
  for (let k = 0; k < SHARED_REFUSALS_MAX; k++) read(`rare ${k}`)
  const later = read('frequent')
  assert.notEqual(later, first)
  assert.equal(read('frequent'), later)
})
