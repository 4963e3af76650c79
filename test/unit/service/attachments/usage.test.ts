import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { Machine } from '../../../../src/machine/machine.js'
import { UNUSED, UsageStatistics } from '../../../../src/service/attachments/usage.js'
import { acquire, open, release } from '../../machine/commands.js'

describe('the statistics of a name', () => {
  function machineOf(usage: UsageStatistics): Machine {
    class Watched extends Machine {
      override apply(batch: Parameters<Machine['apply']>[0]): ReturnType<Machine['apply']> {
        const applied = super.apply(batch)
        usage.onChanges(applied.changes)
        return applied
      }
    }
    const machine = new Watched()
    machine.apply({ at: 0, commands: [open(101), open(102), open(103)] })
    return machine
  }

  it('count grants, waiting times, holding times and claims that gave up', () => {
    const usage = new UsageStatistics(0)
    const machine = machineOf(usage)
    machine.apply({ at: 100, commands: [acquire(1)] })
    machine.apply({ at: 200, commands: [acquire(2)] })
    machine.apply({ at: 300, commands: [acquire(3, { waitMs: 50 })] })
    machine.apply({ at: 500, commands: [release(1, 1)] })
    machine.apply({ at: 1_500, commands: [release(2, 2)] })
    assert.deepEqual(usage.of('door'), {
      grants: 2,
      waitedMs: 300,
      waitedMsMax: 300,
      releases: 2,
      heldMs: 1_400,
      heldMsMax: 1_000,
      gaveUp: 1,
    })
    assert.equal(usage.of('gate'), UNUSED)
  })

  it('are dropped for the names that were used least recently', () => {
    const usage = new UsageStatistics(0)
    const machine = machineOf(usage)
    for (let i = 0; i <= 10_000; i++) {
      machine.apply({ at: 0, commands: [acquire(1, { seq: i + 1, names: [`n${i}`], waitMs: 0 })] })
    }
    assert.equal(usage.of('n4999'), UNUSED)
    assert.equal(usage.of('n5000').grants, 1)
    assert.equal(usage.of('n10000').grants, 1)
  })
})
