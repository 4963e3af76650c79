import assert from 'node:assert/strict'
import { Machine } from '../../../src/machine/machine.js'
import type { ReadonlyMachine } from '../../../src/machine/readonly-machine.js'

/** The machine of a replica, with all that only checks may see. */
export function wholeMachine(machine: ReadonlyMachine): Machine {
  assert.ok(machine instanceof Machine)
  return machine
}
