import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { FEATURE_LEVEL } from '../../../src/machine/cluster/feature-level.js'
import type { Command } from '../../../src/machine/commands/command.js'
import { Machine } from '../../../src/machine/machine.js'
import { CheckedMachine, outcome } from './commands.js'
import { disksOf } from './portrait.js'

function named(node: number, disk: number): Command {
  return { op: 'registerDisk', node, disk }
}

function apply(machine: Machine, ...commands: Command[]): string[] {
  return machine.apply({ at: machine.at, commands }).replies.map(outcome)
}

describe('the feature level of the cluster', () => {
  it('begins with 1 and never falls', () => {
    const machine = new CheckedMachine(undefined, 3)
    assert.equal(machine.level, 1)
    apply(machine, { op: 'raiseFeatureLevel', level: 3 }, { op: 'raiseFeatureLevel', level: 2 })
    assert.equal(machine.level, 3)
  })

  it('stops a node that does not know it, in the log and in records (fault 18)', () => {
    const machine = new CheckedMachine()
    const above = { op: 'raiseFeatureLevel', level: FEATURE_LEVEL + 1 } as const
    assert.throws(() => apply(machine, above), { name: 'FeatureLevelError', message: /upgrade this node/ })
    const { key, fields = [] } = machine.beginCheckpoint()
    const [kind, format, , ...others] = fields
    const restore = (): Machine => Machine.restore([[key, [kind, format, FEATURE_LEVEL + 1, ...others]]])
    assert.throws(restore, { name: 'FeatureLevelError' })
  })

  for (const level of [0, -1, 0.5, Number.NaN])
    it(`is never ${level}`, () => {
      assert.deepEqual(apply(new CheckedMachine(), { op: 'raiseFeatureLevel', level }), ['INVALID'])
    })
})

describe('the disks of the nodes (fault 17)', () => {
  it('are registered once: another disk of the same node is refused', () => {
    const cluster = new CheckedMachine()
    assert.deepEqual(apply(cluster, named(3, 77), named(3, 77), named(3, 78)), [
      'accepted',
      'accepted',
      'INVALID',
    ])
    assert.deepEqual(disksOf(cluster), [{ node: 3, disk: 77 }])
  })

  it('are forgotten with their member', () => {
    const cluster = new CheckedMachine()
    apply(cluster, named(3, 77), { op: 'forgetMember', node: 3 })
    assert.deepEqual(disksOf(cluster), [])
  })

  it('have a revision that increases with each change', () => {
    const cluster = new CheckedMachine()
    const revisions = [named(3, 77), named(3, 77), { op: 'forgetMember', node: 9 } as const].map(
      (command) => {
        apply(cluster, command)
        return cluster.disks.revision
      },
    )
    assert.deepEqual(revisions, [1, 1, 1])
  })

  it('are refused if they are invalid', () => {
    const cluster = new CheckedMachine()
    assert.deepEqual(apply(cluster, named(0, 1), named(1, 0), named(1, 2 ** 53)), [
      'INVALID',
      'INVALID',
      'INVALID',
    ])
  })
})
