import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import { checkMachine } from '../../../src/machine/inspection/invariants.js'
import { Machine } from '../../../src/machine/machine.js'
import type { RecordChange } from '../../../src/machine/records/dirty-records.js'
import fc from '../../support/fast-check.js'
import { effort } from '../../support/full-run.js'
import { heapBytes } from '../../support/heap-bytes.js'
import { acquire, CheckedMachine, machineWith, options, release } from '../../unit/machine/commands.js'
import { crowdedEntriesWith } from '../../unit/machine/crowded-stories.js'
import { keyEntriesWith } from '../../unit/machine/key-stories.js'
import { onceEntriesWith } from '../../unit/machine/once-stories.js'
import { poolEntriesWith } from '../../unit/machine/pool-stories.js'
import { portrait } from '../../unit/machine/portrait.js'
import { scheduleEntriesWith } from '../../unit/machine/schedule-stories.js'
import { entriesWith } from '../../unit/machine/stories.js'
import { appliedInWords } from '../../unit/machine/twin-words.js'

/** What a checkpoint writes to: all of it or nothing. */
class Shelf {
  readonly records = new Map<string, unknown>()

  constructor(readonly workMax?: number) {}

  put(changes: readonly RecordChange[]): void {
    for (const { key, fields } of changes) {
      if (fields === undefined) assert.ok(this.records.delete(key), `${key} goes, and was never there`)
      // As any encoding would: nothing is shared with the machine.
      else this.records.set(key, structuredClone(fields))
    }
  }

  restore(): Machine {
    const machine = Machine.restore(this.records, this.workMax)
    checkMachine(machine)
    return machine
  }
}

/** A whole checkpoint at once. */
function checkpoint(machine: Machine): readonly RecordChange[] {
  const changes = [machine.beginCheckpoint()]
  for (let slice = machine.dirtyRecords.take(7); slice.length > 0; slice = machine.dirtyRecords.take(7))
    changes.push(...slice)
  return changes
}

const storiesWith = (workMax: number) =>
  fc.oneof(
    entriesWith(workMax),
    crowdedEntriesWith(workMax),
    keyEntriesWith(workMax),
    poolEntriesWith(workMax),
    onceEntriesWith(workMax),
    scheduleEntriesWith(workMax),
  )

/** What one entry does of what nobody asked for in it: all, or so little that much is left to the next. */
for (const workMax of [LIMITS.workMax, 1, 3])
  describe(`a checkpoint, if an entry does ${workMax} of what is due`, () => {
    it('has the state at its beginning, however slices and entries alternate', async () => {
      const slices = fc.iterator(fc.integer({ min: 0, max: 5 }), { minLength: Infinity })
      const property = fc.property(storiesWith(workMax), slices, (story, sizes) => {
        const machine = new CheckedMachine(workMax)
        const shelf = new Shelf(workMax)
        let pending: { changes: RecordChange[]; portrait: object; replayed: Machine | undefined } | undefined
        for (const entry of story) {
          const size = sizes.next().value!
          if (pending === undefined && size > 2) {
            pending = {
              portrait: portrait(machine),
              changes: [machine.beginCheckpoint()],
              replayed: undefined,
            }
          }
          machine.apply(entry)
          if (pending === undefined || size === 0) continue
          const slice = machine.dirtyRecords.take(size)
          pending.changes.push(...slice)
          if (slice.length > 0) continue
          shelf.put(pending.changes)
          assert.deepEqual(portrait(shelf.restore()), pending.portrait)
          pending = undefined
        }
        if (pending !== undefined) shelf.put([...pending.changes, ...machine.dirtyRecords.take(Infinity)])
        shelf.put(checkpoint(machine))
        assert.deepEqual(portrait(shelf.restore()), portrait(machine))
      })
      await fc.assert(property, { numRuns: effort(40, 400) })
    })

    it('restores a machine that continues exactly like the original (fault 23)', async () => {
      const property = fc.property(storiesWith(workMax), fc.nat(40), (story, cut) => {
        const machine = new CheckedMachine(workMax)
        const shelf = new Shelf(workMax)
        for (const entry of story.slice(0, cut)) machine.apply(entry)
        shelf.put(checkpoint(machine))
        const restored = shelf.restore()
        for (const entry of story.slice(cut))
          assert.deepEqual(appliedInWords(restored.apply(entry)), appliedInWords(machine.apply(entry)))
        assert.deepEqual(portrait(restored), portrait(machine))
        shelf.put(checkpoint(restored))
        assert.deepEqual(portrait(shelf.restore()), portrait(machine))
      })
      await fc.assert(property, { numRuns: effort(40, 400) })
    })
  })

describe('a checkpoint', () => {
  it('comes in slices of the requested size, although much of it changed before its slice', () => {
    const machine = machineWith(1)
    for (let slot = 0; slot < 50; slot++) machine.do(acquire(1, { slot, names: [`name ${slot}`] }))
    const changes = [machine.beginCheckpoint()]
    machine.pass(1_000_000)
    for (let slice = machine.dirtyRecords.take(7); slice.length > 0; slice = machine.dirtyRecords.take(7)) {
      assert.ok(slice.length <= 7, `${slice.length} records`)
      changes.push(...slice)
    }
    const shelf = new Shelf()
    shelf.put(changes)
    assert.equal(shelf.restore().claims.size, 50)
  })

  it('restores the claims of an owner in the order of their grants, on which limited searches depend', () => {
    const machine = machineWith(2)
    const owned = options({ owner: 'o' })
    machine.do(acquire(2))
    machine.do(acquire(1, { slot: 10, options: owned }))
    for (const slot of [11, 12]) machine.do(acquire(1, { slot, names: [`name ${slot}`], options: owned }))
    machine.do(release(2, 1))
    const heldBy = ({ sessions }: Machine): number[] =>
      [...sessions.tasks.get(1, 'o')!.held].map(({ claim }) => claim.id)
    assert.deepEqual(heldBy(machine), [3, 4, 2])
    const shelf = new Shelf()
    shelf.put(checkpoint(machine))
    assert.deepEqual(heldBy(shelf.restore()), [3, 4, 2])
  })

  it('has no records of claims that came and went since the last one', () => {
    const machine = machineWith(1)
    checkpoint(machine)
    for (let seq = 1; seq <= 100; seq++) {
      machine.do(acquire(1, { seq }))
      machine.do(release(1, seq, { seq }))
    }
    const keys = checkpoint(machine).map(({ key }) => key)
    assert.deepEqual(keys, ['summary', 'slot/1.0', 'slot/1.1'])
  })

  it('has all of a large number of changes', () => {
    const machine = machineWith(1)
    const count = 10_000
    const commands = Array.from({ length: count }, (_, slot) => acquire(1, { slot, names: [`name ${slot}`] }))
    machine.apply({ at: machine.at, commands })
    const shelf = new Shelf()
    shelf.put(checkpoint(machine))
    assert.deepEqual(portrait(shelf.restore()), portrait(machine))
    assert.equal(checkpoint(machine).length, 1)
  })

  it('deletes the records of claims that have left', () => {
    const machine = machineWith(1)
    machine.do(acquire(1))
    const shelf = new Shelf()
    shelf.put(checkpoint(machine))
    assert.deepEqual([...shelf.records.keys()], ['summary', 'session/1', 'claim/1', 'slot/1.0'])
    machine.pass(1_000_000)
    shelf.put(checkpoint(machine))
    assert.deepEqual([...shelf.records.keys()], ['summary'])
    assert.equal(shelf.restore().claims.nextToken, 2)
  })

  it('does not keep the claims in memory whose records it will delete', async () => {
    const machine = machineWith(1)
    machine.do(acquire(1))
    const claim = new WeakRef(machine.claims.get(1)!)
    checkpoint(machine)
    machine.pass(1_000_000)
    machine.pass(1_000_001)
    await new Promise(setImmediate).then(heapBytes)
    assert.equal(claim.deref(), undefined)
    assert.ok(checkpoint(machine).some(({ key, fields }) => key === 'claim/1' && fields === undefined))
  })

  it('of another format is refused, not guessed at', () => {
    const { key, fields = [] } = machineWith(1).beginCheckpoint()
    const [kind, , ...others] = fields
    assert.throws(() => Machine.restore([[key, [kind, 3, ...others]]]), /format 3; upgrade this node/)
    assert.throws(
      () => Machine.restore([['robot/1', [99, 1]]]),
      /does not understand record 'robot\/1'; upgrade/,
    )
  })

  it('without its summary is refused as incomplete, which no upgrade would change', () => {
    assert.throws(() => Machine.restore([]), /'summary' is missing; use another copy/)
  })
})
