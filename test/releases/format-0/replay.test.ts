import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { convertRecord } from '../../../src/cluster/format-0/records.js'
import { OldMachine } from '../../../src/cluster/format-0/replay/machine.js'
import { checkMachine } from '../../../src/machine/inspection/invariants.js'
import { encodeMigrated, MigratedEntries } from '../../../src/replica/migrated-entry.js'
import { encodeChange, MachineRestorer } from '../../../src/replica/record-codec.js'
import { readFixture } from './fixtures.js'

const stories = readFixture('stories')
const bytes = (hex) => Buffer.from(hex, 'hex')
const oldRecords = (records = []) => records.map(([key, value]) => ({ key, value: bytes(value) }))
/** One of these without content is the same as none. */
const LISTS = ['members', 'disks', 'interventions']

function putInto(disk, changes) {
  for (const { key, value } of changes) {
    const isNone = value === undefined || (LISTS.includes(key) && value.length <= 3)
    if (isNone) disk.delete(key)
    else disk.set(key, Buffer.from(value).toString('hex'))
  }
  return disk
}

const converted = (records) => putInto(new Map(), oldRecords(records).map(convertRecord))

describe('a log of format 0', () => {
  it('leads to the records that its own version had, from every checkpoint', () => {
    for (const story of stories) {
      for (const [from, { records }] of [[-1, { records: [] }], ...story.entries()]) {
        if (records === undefined) continue
        const machine = new OldMachine(oldRecords(records))
        const disk = converted(records)
        for (const entry of story.slice(from + 1)) {
          putInto(disk, machine.apply(bytes(entry.payload)))
          if (entry.records !== undefined) assert.deepEqual(disk, converted(entry.records))
        }
      }
    }
  })

  it('leads today’s machine and its next checkpoint to those records, however its entries are committed', () => {
    for (const story of stories.filter(({ length }) => length > 4)) {
      const checkpoint = oldRecords(story[3].records)
      const old = new OldMachine(checkpoint)
      const payloads = story.slice(4).map(({ payload }) => encodeMigrated(old.apply(bytes(payload))))
      const restorer = new MachineRestorer()
      restorer.take(checkpoint.map(convertRecord))
      let machine = restorer.finish()
      const migrated = new MigratedEntries()
      for (let k = 0; k < payloads.length; k += 5) {
        machine = migrated.apply(machine, payloads.slice(k, k + 5))
        checkMachine(machine)
      }
      assert.equal(machine.level, 1)
      const changes = [machine.beginCheckpoint(), ...machine.dirtyRecords.take(Number.POSITIVE_INFINITY)]
      assert.deepEqual(
        putInto(converted(story[3].records), changes.map(encodeChange)),
        converted(story.at(-1).records),
      )
    }
  })
})
