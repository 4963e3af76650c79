import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { checkMachine } from '../../../src/machine/inspection/invariants.js'
import type { Machine } from '../../../src/machine/machine.js'
import { acquire, machineWith } from './commands.js'

/** Session 1 holds the front end, 2 waits without, 3 with a limit. */
function busyMachine(): Machine {
  const machine = machineWith(3)
  machine.apply({ at: 1_000, commands: [acquire(1), acquire(2), acquire(3, { waitMs: 500 })] })
  return machine
}

describe('the invariants detect', () => {
  const damages: readonly (readonly [string, RegExp, (machine: Machine) => void])[] = [
    ['a token counter that was set back', /P2/, (m) => setBack(m, { nextToken: 1 })],
    ['a claim counter that was set back', /drawn from the counter/, (m) => setBack(m, { nextId: 2 })],
    ['a waiter who overtook', /P3/, (m) => reorder(m)],
    ['a waiter forgotten at a free name', /P4/, (m) => forgetWaiter(m)],
    ['a waiter given the lock next to its holder', /P1/, (m) => grantSecond(m)],
    ['a session that nothing will end', /each session will expire/, (m) => forget(m)],
    ['a slot that lost its claim', /P5/, (m) => m.sessions.get(2)!.slots.takeLastPage()],
    ['a claim its session does not know', /known to its session/, (m) => forgetClaimOfSession(m)],
    ['a claim that its session has lost count of', /number of claims of a session/, (m) => unlink(m)],
  ]
  for (const [what, message, damage] of damages) {
    it(what, () => {
      const machine = busyMachine()
      checkMachine(machine)
      damage(machine)
      assert.throws(() => checkMachine(machine), message)
    })
  }
})

function reorder(machine: Machine): void {
  const { waiting } = machine.claims.queues.get('door')!
  const first = waiting.first!
  waiting.remove(first)
  waiting.append(first)
}

function forgetWaiter({ claims }: Machine): void {
  claims.leave(claims.get(1)!)
  claims.grantQueue.take()
}

function grantSecond(machine: Machine): void {
  const { granted, waiting } = machine.claims.queues.get('door')!
  const first = waiting.first!
  waiting.remove(first)
  granted.append(first)
}

function forget(machine: Machine): void {
  machine.expiries.remove(machine.sessions.get(1)!.expiry)
}

function forgetClaimOfSession(machine: Machine): void {
  machine.sessions.get(2)!.claims.remove(machine.claims.get(2)!)
}

/** The list of the claims of session 1 ends before the newer one. */
function unlink(machine: Machine): void {
  machine.apply({ at: 1_000, commands: [acquire(1, { slot: 2, names: ['gate'] })] })
  machine.claims.get(1)!.next = undefined
}

function setBack(machine: Machine, counters: { nextId?: number; nextToken?: number }): void {
  Object.assign(machine.claims, counters)
}
