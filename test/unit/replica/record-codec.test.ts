import assert from 'node:assert/strict'
import { it } from 'node:test'
import { Machine } from '../../../src/machine/machine.js'
import { Sessions } from '../../../src/machine/sessions/sessions.js'
import { encodeChange, MachineRestorer } from '../../../src/replica/record-codec.js'
import { FakeClock } from '../../support/fake-clock.js'
import { acquire, open } from '../machine/commands.js'

const CLAIMS = 1_000

function restorerWithClaims(): MachineRestorer {
  const machine = new Machine()
  const acquires = Array.from({ length: CLAIMS }, (_, slot) => acquire(1, { slot, names: [`${slot}`] }))
  machine.apply({ at: 1, commands: [open(101), ...acquires] })
  const changes = [machine.beginCheckpoint(), ...machine.dirtyRecords.take(Number.POSITIVE_INFINITY)]
  const restorer = new MachineRestorer()
  restorer.take(changes.map(encodeChange).map(({ key, value }) => ({ key, value: value! })))
  return restorer
}

it('builds a machine in turns of limited time, however long its claims take', async (t) => {
  const restorer = restorerWithClaims()
  const clock = new FakeClock()
  const held = t.mock.method(Sessions.prototype, 'startHolding', () => clock.stall(0.1))
  const built = restorer.finishInTurns(clock, () => false)
  for (let before = 0; before < CLAIMS; await clock.nextTurn()) {
    assert.ok(held.mock.callCount() - before <= 100, `${held.mock.callCount() - before} claims in one turn`)
    before = held.mock.callCount()
    clock.stall(1)
  }
  assert.equal((await built)?.claims.size, CLAIMS)
})

it('gives up between two turns if its node stops', async (t) => {
  const restorer = restorerWithClaims()
  const clock = new FakeClock()
  const held = t.mock.method(Sessions.prototype, 'startHolding', () => clock.stall(0.1))
  const built = restorer.finishInTurns(clock, () => held.mock.callCount() > 0)
  await clock.pass(1)
  assert.equal(await built, undefined)
  assert.ok(held.mock.callCount() < CLAIMS)
})
