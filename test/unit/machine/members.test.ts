import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Command } from '../../../src/machine/commands/command.js'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import { CheckedMachine, outcome } from './commands.js'
import { membersOf } from './portrait.js'

function addresses(node: number, peer = 'a:1', client = 'a:2'): Command {
  return { op: 'setMemberAddresses', node, peer, client }
}

function apply(machine: CheckedMachine, ...commands: Command[]): string[] {
  return machine.apply({ at: machine.at, commands }).replies.map(outcome)
}

describe('the addresses of the members', () => {
  it('are set, replaced and forgotten, and each command may be repeated', () => {
    const machine = new CheckedMachine()
    assert.deepEqual(apply(machine, addresses(4), addresses(4), addresses(5)), [
      'accepted',
      'accepted',
      'accepted',
    ])
    assert.deepEqual(apply(machine, addresses(5, 'b:1', 'b:2')), ['accepted'])
    assert.deepEqual(membersOf(machine), [
      { id: 4, peer: 'a:1', client: 'a:2' },
      { id: 5, peer: 'b:1', client: 'b:2' },
    ])
    const forget = { op: 'forgetMember', node: 4 } as const
    assert.deepEqual(apply(machine, forget, forget), ['accepted', 'accepted'])
    assert.deepEqual(membersOf(machine), [{ id: 5, peer: 'b:1', client: 'b:2' }])
  })

  it('have a revision that increases with each change', () => {
    const machine = new CheckedMachine()
    const revisions = [
      addresses(4),
      addresses(4),
      addresses(4, 'b:1'),
      { op: 'forgetMember', node: 9 } as const,
    ].map((command) => {
      apply(machine, command)
      return machine.members.revision
    })
    assert.deepEqual(revisions, [1, 1, 2, 2])
  })

  it('are refused beyond the limit', () => {
    const machine = new CheckedMachine()
    for (let node = 1; node <= LIMITS.membersMax; node++) apply(machine, addresses(node))
    assert.deepEqual(apply(machine, addresses(LIMITS.membersMax + 1), addresses(1, 'b:1')), [
      'LIMIT',
      'accepted',
    ])
  })

  const invalid: [string, object, string][] = [
    ['node 0', { node: 0 }, 'INVALID'],
    ['a node beyond the last', { node: LIMITS.nodeIdMax + 1 }, 'INVALID'],
    ['an empty address', { peer: '' }, 'INVALID'],
    ['an address with a line end', { client: 'a:1\n' }, 'INVALID'],
    ['an address too long', { peer: `${'x'.repeat(LIMITS.addressBytesMax)}:1` }, 'LIMIT'],
  ]
  for (const [what, change, code] of invalid) {
    it(`are not taken from a command with ${what}`, () => {
      const machine = new CheckedMachine()
      assert.deepEqual(apply(machine, { ...addresses(4), ...change } as Command), [code])
      assert.deepEqual(membersOf(machine), [])
    })
  }
})
