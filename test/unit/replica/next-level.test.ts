import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Command } from '../../../src/machine/commands/command.js'
import { COMMAND_SIZES } from '../../../src/machine/commands/generated.js'
import { decodeCommands, encodeCommands } from '../../../src/replica/payload.js'
import { acquire, CheckedMachine, open, outcome, release } from '../machine/commands.js'

/**
 * Two versions that apply the same log. The newer one knows level 2, which adds a command, `downgrade`, and fields to `release`.
 * The older one does not know them.
 */
const [RELEASE, DOWNGRADE] = [65, 68]
const OLDER: typeof COMMAND_SIZES = { ...COMMAND_SIZES, [RELEASE]: [6], [DOWNGRADE]: [0] }
const NEWER: typeof COMMAND_SIZES = { ...COMMAND_SIZES, [RELEASE]: [6, 9], [DOWNGRADE]: [0, 6] }

class Version {
  readonly machine: CheckedMachine

  constructor(
    levelMax: number,
    readonly sizes: typeof COMMAND_SIZES,
  ) {
    this.machine = new CheckedMachine(undefined, levelMax)
  }

  apply(bytes: Uint8Array, count: number): string[] {
    const commands: Command[] = []
    decodeCommands(bytes, count, commands, this.machine.level, this.sizes)
    return this.machine.apply({ at: 1_000, commands }).replies.map(outcome)
  }
}

const DOWNGRADED: Command = { op: 'downgrade', session: 1, key: 101, slot: 1, seq: 1, token: 1 }
const WITH_COOLDOWN = release(1, 1, {
  slot: 2,
  cooldownMs: 5,
})

describe('a feature level that only some of the nodes know (fault 18)', () => {
  it('has no effect until the log raises it: all nodes refuse its commands and fields alike, and store that reply', () => {
    const [older, newer] = [new Version(1, OLDER), new Version(2, NEWER)]
    const log = [[open(101), acquire(1)], [DOWNGRADED], [WITH_COOLDOWN], [DOWNGRADED, WITH_COOLDOWN]]
    for (const commands of log) {
      const entry = [encodeCommands(commands), commands.length] as const
      assert.deepEqual(newer.apply(...entry), older.apply(...entry))
      assert.equal(newer.machine.digest, older.machine.digest)
    }
    const slots = [...newer.machine.sessions.get(1)!.slots.values()]
    assert.deepEqual(
      slots.map(({ reply }) => outcome(reply)),
      ['granted', 'UNSUPPORTED', 'UNSUPPORTED'],
    )
  })

  it('stops the nodes that do not know it when the log raises it, and all others know it completely', () => {
    const [older, newer] = [new Version(1, OLDER), new Version(2, NEWER)]
    const begin = encodeCommands([open(101), acquire(1)])
    const raise = encodeCommands([{ op: 'raiseFeatureLevel', level: 2 }])
    for (const version of [older, newer]) version.apply(begin, 2)
    assert.throws(() => older.apply(raise, 1), { name: 'FeatureLevelError' })
    newer.apply(raise, 1)
    assert.deepEqual(newer.apply(encodeCommands([DOWNGRADED, WITH_COOLDOWN]), 2), ['done', 'released'])
  })
})
