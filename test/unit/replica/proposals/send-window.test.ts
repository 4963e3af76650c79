import assert from 'node:assert/strict'
import { describe, it, type TestContext } from 'node:test'
import type { Command } from '../../../../src/machine/commands/command.js'
import { Machine } from '../../../../src/machine/machine.js'
import { APPLY_BUDGET } from '../../../../src/replica/applier.js'
import { SendWindow } from '../../../../src/replica/proposals/send-window.js'
import { acquire } from '../../machine/commands.js'
import { HandDrivenNode, keepAlive, open } from '../hand-driven.js'

/** In small commands. */
const WINDOW = 64
const LIMITS = { windowBytes: WINDOW * 520, heldBytesMax: 8 * 1024 * 1024 }

/** Returns a function that floods a leader with commands that take `commandMs` each, and resolves with how many it has in flight afterwards. */
async function floodedLeader(t: TestContext) {
  const node = await HandDrivenNode.leading({ limits: LIMITS })
  node.submit(open(101))
  await node.clock.turn()
  const { apply } = Machine.prototype
  const { mock } = t.mock.method(Machine.prototype, 'apply')
  return async (command: Command, commandMs: number): Promise<number> => {
    mock.mockImplementation(function (this: Machine, entry) {
      node.clock.stall(entry.commands.length * commandMs)
      return apply.call(this, entry)
    })
    const flood = async (): Promise<void> => {
      const replies = node.submit(...Array<Command>(2 * WINDOW).fill(command))
      while (replies.length < 2 * WINDOW) await node.clock.nextTurn()
    }
    await flood()
    const before = node.batches.length
    await flood()
    return node.batches[before]!.count
  }
}

describe('the window of a node', { timeout: 60_000 }, () => {
  it('shrinks to what one turn can apply, and grows again when commands are fast', async (t) => {
    const inFlight = await floodedLeader(t)
    const slow = await inFlight(acquire(1), APPLY_BUDGET.ms / 10)
    assert.ok(slow === 10 || slow === 11, `${slow} commands in flight`)
    assert.equal(await inFlight(acquire(1), 0), WINDOW + 1)
  })

  it('keeps a sixteenth, however slow commands are', async (t) => {
    const inFlight = await floodedLeader(t)
    assert.equal(await inFlight(acquire(1), APPLY_BUDGET.ms), WINDOW / 16 + 1)
  })

  it('stays open for a burst after many single commands', () => {
    const window = new SendWindow(LIMITS.windowBytes)
    for (let k = 0; k < 1_000; k++) window.onApplied(520, 3 * 520, 0.4)
    assert.equal(window.bytes, LIMITS.windowBytes)
  })

  it('does not shrink for renewals', async (t) => {
    const inFlight = await floodedLeader(t)
    assert.equal(await inFlight(keepAlive(1, 101), APPLY_BUDGET.ms / 10), WINDOW + 1)
  })
})
