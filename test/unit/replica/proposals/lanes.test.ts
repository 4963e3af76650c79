// runner: own-process

import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Command } from '../../../../src/machine/commands/command.js'
import { COMMAND } from '../../../../src/machine/commands/definitions.js'
import type { Machine } from '../../../../src/machine/machine.js'
import { mayGainWeight, traitsOf, weightOf } from '../../../../src/replica/command-traits/command-traits.js'
import { encodeCommands } from '../../../../src/replica/payload.js'
import fc from '../../../support/fast-check.js'
import { heapBytes } from '../../../support/heap-bytes.js'
import { anyOf } from '../../machine/any-value.js'
import { acquire, cancel, machineWith, options, release } from '../../machine/commands.js'

const anyCommand = anyOf(COMMAND) as fc.Arbitrary<Command>

describe('the weight of a command', () => {
  it('is never less than its length when encoded: otherwise a batch could be too large for the leader', async () => {
    const machine = machineWith(1)
    const property = fc.property(anyCommand, (command) => {
      assert.ok(weightOf(command, machine) >= encodeCommands([command]).length)
    })
    await fc.assert(property, { numRuns: 1_000 })
  })

  it('is as much for a claim on many names as for a claim on each of them', () => {
    const weight = (names: string[]): number => weightOf(acquire(1, { names }), machineWith(1))
    assert.equal(weight(['a', 'b', 'c']), 3 * weight(['a']))
  })

  it('is several times as much for an acquire that may cause a search', () => {
    const plain = weightOf(acquire(1), machineWith(1))
    const [free, held] = [machineWith(1), machineWith(1)]
    held.do(acquire(1))
    for (const searching of [options({ owner: 'p' }), options({ priority: 1 })]) {
      assert.ok(weightOf(acquire(1, { options: searching }), held) > 3 * plain)
      assert.ok(weightOf(acquire(1, { options: searching }), free) < 2 * plain)
      assert.equal(mayGainWeight(acquire(1, { options: searching }), free), true)
    }
    assert.equal(mayGainWeight(acquire(1), free), false)
    assert.ok(weightOf(acquire(1, { options: options({ owner: 'p', reentrant: true }) }), free) > 3 * plain)
  })

  it('is that of many names for a claim that this node does not know yet, and the command ends its batch', () => {
    const machine = machineWith(1)
    machine.do(acquire(1))
    const known = [release(1, 1), cancel(1)]
    const unknown = [release(1, 2), cancel(1, { slot: 9 }), cancel(1, { seq: 2 }), cancel(2)]
    for (const command of known) assert.equal(isClaimUnknown(command, machine), false)
    for (const command of unknown) {
      assert.equal(isClaimUnknown(command, machine), true)
      assert.equal(weightOf(command, machine), 16 * weightOf(known[0]!, machine))
    }
  })

  it('is twice as much for a release that leaves a cooldown', () => {
    const machine = machineWith(1)
    machine.do(acquire(1, { names: ['a', 'b'] }))
    assert.equal(weightOf(release(1, 1, { cooldownMs: 1 }), machine), 2 * weightOf(release(1, 1), machine))
  })

  it('is at least the memory of an access policy with short names', () => {
    const before = heapBytes()
    const commands = Array.from({ length: 20 }, (): Command => {
      const roles = (): string[] => Array.from({ length: 16 }, (_, k) => `r${k}`)
      const users = Array.from({ length: 1_000 }, (_, k) => ({ name: `u${k}`, roles: roles() }))
      const policy = { isEnabled: false, roles: [], users, tokens: [] }
      return { op: 'setAccessPolicy', by: { name: '', roles: [] }, ifRevision: 0, policy }
    })
    const bytes = (heapBytes() - before) / commands.length
    assert.ok(weightOf(commands[0]!, machineWith(1)) >= bytes, `each takes ${bytes} bytes`)
  })

  it('counts all of an access policy, which does not overtake other requests', () => {
    const hash = 'a'.repeat(64)
    const tokens = Array.from({ length: 4_000 }, () => ({ hash, user: 'ann' }))
    const command: Command = {
      op: 'setAccessPolicy',
      by: { name: 'ann', roles: [] },
      ifRevision: 0,
      policy: { isEnabled: true, roles: [], users: [], tokens },
    }
    assert.ok(weightOf(command, machineWith(1)) >= encodeCommands([command]).length)
    assert.equal(isUrgent(command), false)
  })
})

function isUrgent(command: Command) {
  return traitsOf(command).isUrgent(command)
}

function isClaimUnknown(command: Command, machine: Machine) {
  return traitsOf(command).isClaimUnknown(command, machine)
}
