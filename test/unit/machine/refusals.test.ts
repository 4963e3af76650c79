import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Acquire, Command } from '../../../src/machine/commands/command.js'
import { utf8Bytes } from '../../../src/machine/commands/fields.js'
import { LIMITS } from '../../../src/machine/commands/limits.js'
import { permissionDenied, quoted } from '../../../src/machine/commands/refusals.js'
import { validateCommand } from '../../../src/machine/commands/validate.js'
import { NODE_LIMITS } from '../../../src/protocol/node-limits.js'
import { MESSAGE_BYTES_MAX, REQUEST_LIMITS } from '../../../src/protocol/request-limits.js'
import fc from '../../support/fast-check.js'
import { effort, fullTest } from '../../support/full-run.js'
import {
  acquire,
  cancel,
  granted,
  keepAlive,
  machineWith,
  namesQuery,
  open,
  outcome,
  release,
} from './commands.js'

describe('an invalid command is refused by the front end and by the machine alike (fault 12)', () => {
  const poison: readonly (readonly [string, Command, string])[] = [
    ['no names', acquire(1, { names: [] }), 'INVALID'],
    ['an empty name', acquire(1, { names: [''] }), 'INVALID'],
    ['a name with NUL', acquire(1, { names: ['a\0b'] }), 'INVALID'],
    ['a name with a line end', acquire(1, { names: ['a\nb'] }), 'INVALID'],
    ['half a surrogate pair', acquire(1, { names: ['a\ud83d'] }), 'INVALID'],
    ['a name too long', acquire(1, { names: ['x'.repeat(LIMITS.nameBytesMax + 1)] }), 'LIMIT'],
    [
      'a name too long in bytes only',
      acquire(1, { names: ['é'.repeat(LIMITS.nameBytesMax / 2 + 1)] }),
      'LIMIT',
    ],
    ['the same name twice', acquire(1, { names: ['a', 'b', 'a'] }), 'INVALID'],
    ['too many names', acquire(1, { names: Array.from({ length: 65 }, (_, i) => `n${i}`) }), 'LIMIT'],
    ['a negative wait', acquire(1, { waitMs: -1 }), 'INVALID'],
    ['a wait too long', acquire(1, { waitMs: LIMITS.waitMsMax + 1 }), 'INVALID'],
    ['a label too long', acquire(1, { label: 'x'.repeat(LIMITS.labelBytesMax + 1) }), 'LIMIT'],
    ['a label that moves the cursor', acquire(1, { label: '\u001b[2J' }), 'INVALID'],
    ['a slot beyond the last', acquire(1, { slot: LIMITS.slotsPerSessionMax }), 'INVALID'],
    ['a slot that is a half', acquire(1, { slot: 0.5 }), 'INVALID'],
    ['seq 0', acquire(1, { seq: 0 }), 'INVALID'],
    ['a seq beyond the safe integers', cancel(1, { seq: 2 ** 53 }), 'INVALID'],
    ['session 0', keepAlive(0), 'INVALID'],
    ['a session that is not a number', keepAlive(Number.NaN), 'INVALID'],
    ['a negative key', keepAlive(1, -1), 'INVALID'],
    ['token 0', release(1, 0), 'INVALID'],
    ['a TTL too short', open(7, LIMITS.ttlMsMin - 1), 'INVALID'],
    ['a TTL too long', open(7, LIMITS.ttlMsMax + 1), 'INVALID'],
    ['an unknown command', { op: 'unknown' }, 'UNSUPPORTED'],
  ]
  for (const [what, command, code] of poison) {
    it(what, () => {
      const machine = machineWith(1)
      assert.equal(outcome(machine.do(command)), code)
      assert.equal(validateCommand(command)?.code, code)
      assert.equal(machine.claims.nextId, 1)
    })
  }
})

describe('a message about a long name', () => {
  it('never has half of a character, which gRPC could not send', () => {
    for (let before = 0; before < 70; before++) {
      const name = `${'a'.repeat(before)}${'😀'.repeat(30)}${'b'.repeat(before % 3)}`
      assert.doesNotMatch(permissionDenied(name, 'read', name).message, /\p{Cs}/u)
    }
  })
})

describe('unusual names (fault 58)', () => {
  const longest = '€'.repeat(Math.floor(LIMITS.nameBytesMax / 3))
  for (const name of ['__proto__', 'constructor', 'toString', ' ', 'é', 'e\u0301', '🔒', longest]) {
    it(`${JSON.stringify(name).slice(0, 20)} is a name like any other`, () => {
      const machine = machineWith(1)
      assert.equal(machine.name(name), undefined)
      assert.deepEqual(machine.do(acquire(1, { names: [name] })), granted(1, 1))
      assert.equal([...machine.names(namesQuery('', '', 10)).views][0]?.name, name)
    })
  }

  it('are different locks if they only look alike', () => {
    const machine = machineWith(1)
    machine.do(acquire(1, { names: ['é'] }))
    assert.deepEqual(machine.do(acquire(1, { slot: 1, names: ['e\u0301'] })), granted(2, 2))
  })

  it('are measured in bytes of UTF-8', () => {
    for (const text of ['', 'door', 'é', '€', '🔒', 'a€🔒é']) {
      assert.equal(utf8Bytes(text), Buffer.byteLength(text))
    }
  })
})

describe('limits', () => {
  it('are consistent with each other', () => {
    const largestRequest = LIMITS.namesPerClaimMax * LIMITS.nameBytesMax + LIMITS.labelBytesMax
    assert.ok(largestRequest < REQUEST_LIMITS.bytesMax)
    assert.ok(REQUEST_LIMITS.bytesMax < MESSAGE_BYTES_MAX.attach)
    assert.ok(MESSAGE_BYTES_MAX.attach < NODE_LIMITS.unread.shareBytesMax)
    assert.ok(LIMITS.slotsPerSessionMax <= LIMITS.claimsPerSessionMax)
    assert.ok(LIMITS.claimsPerNameMax <= LIMITS.claimsMax)
  })

  fullTest('one name has at most 131,072 claims (fault 58)', () => {
    const machine = machineWith(4)
    const last = LIMITS.claimsPerNameMax - 1
    const crowd = (session: number, count: number): Acquire[] =>
      Array.from({ length: count }, (_, slot) => acquire(session, { slot }))
    const sessions = [1, 2].flatMap((session) => crowd(session, LIMITS.claimsPerNameMax / 2))
    machine.apply({ at: 1_000, commands: sessions })
    assert.equal(machine.name('door')?.waiterCount, last)
    const refused = machine.do(acquire(3))
    assert.equal(outcome(refused), 'LIMIT')
    assert.match(refused.kind === 'refused' ? refused.message : '', /131072/)
    machine.do(release(1, 1, { slot: 65_536 }))
    assert.equal(outcome(machine.do(acquire(3))), 'LIMIT', 'a repeated request has one answer')
    assert.equal(outcome(machine.do(acquire(3, { seq: 2 }))), 'queued')
  })

  it('one session has a limited number of claims (fault 58)', () => {
    const machine = machineWith(1)
    const commands = Array.from({ length: LIMITS.claimsPerSessionMax + 1 }, (_, i) =>
      acquire(1, { seq: i + 1, names: [`n${i}`] }),
    )
    const { replies } = machine.apply({ at: 1_000, commands })
    assert.equal(outcome(replies.at(-2)), 'granted')
    assert.equal(outcome(replies.at(-1)), 'LIMIT')
  })
})

describe('the clock of the log', () => {
  it('never goes back: the machine throws', () => {
    const machine = machineWith(1)
    assert.throws(() => machine.pass(999), /never goes back/)
    assert.throws(() => machine.pass(Number.NaN), /never goes back/)
  })
})

it('a message quotes the first and the last 32 characters of a longer text', async () => {
  const characters = fc.array(fc.constantFrom('a', '€', '😀', '\n'), { maxLength: 100 })
  const property = fc.property(characters, (all) => {
    const shown = all.length > 64 ? [...all.slice(0, 32), '...', ...all.slice(-32)] : all
    assert.equal(quoted(all.join('')), `'${shown.join('')}'`)
  })
  await fc.assert(property, { numRuns: effort(400, 2_000) })
})
