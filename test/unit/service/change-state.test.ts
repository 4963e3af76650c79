import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { changeState } from '../../../src/service/messages/state-messages.js'
import { acquire, machineWith, options } from '../machine/commands.js'

describe('a change of a name', () => {
  it('shows a watcher that reads it late the claim as it was at the change', () => {
    const machine = machineWith(1)
    const reentrant = { options: options({ owner: 'task', reentrant: true }) }
    const { changes } = machine.apply({ at: 1_000, commands: [acquire(1, reentrant)] })
    machine.do(acquire(1, { slot: 1, ...reentrant }))
    const [granted] = changes.map((change) => changeState(change, machine, machine.at, () => true))
    assert.equal(granted?.claim?.holdCount, 1)
  })
})
