// runner: own-process

import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { Packr } from 'msgpackr'
import { FEATURE_LEVEL } from '../../../src/machine/cluster/feature-level.js'
import type { Command } from '../../../src/machine/commands/command.js'
import { COMMAND } from '../../../src/machine/commands/definitions.js'
import { checkCommandFields, DEFAULT_PRINCIPAL } from '../../../src/machine/commands/generated.js'
import { checkMachine } from '../../../src/machine/inspection/invariants.js'
import { Machine } from '../../../src/machine/machine.js'
import {
  decodeCommands,
  decodePayload,
  encodeCommands,
  encodePayload,
  PayloadError,
} from '../../../src/replica/payload.js'
import fc from '../../support/fast-check.js'
import { effort } from '../../support/full-run.js'
import { heapBytes } from '../../support/heap-bytes.js'
import { anyOf } from '../machine/any-value.js'
import { acquire, release } from '../machine/commands.js'

const id = fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER })
const command = anyOf(COMMAND) as fc.Arbitrary<Command>

/** The kinds of values that nodes write. With any other, none of the batch is read. */
const { writable } = fc.letrec((tie) => ({
  writable: fc.oneof(
    { maxDepth: 3 },
    fc.constantFrom(null, true, false),
    fc.integer({ min: -1, max: 130 }),
    fc.double(),
    fc.string(),
    fc.uint8Array(),
    fc.array(tie('writable')),
  ),
}))
/** Anything that msgpack can encode: a newer version, or a bug, may have put it in the place of a command. */
const anything = fc.oneof(
  { arbitrary: writable, weight: 9 },
  { arbitrary: fc.anything({ withTypedArray: true, withDate: true, withMap: true }), weight: 1 },
)
/** No command has a field of this kind. */
const WRONG_KIND = Buffer.from('bytes')
const packr = new Packr({ useRecords: true })

const bytes = fc.oneof(
  fc.uint8Array({ maxLength: 300 }),
  fc.array(fc.array(anything)).map((value) => new Uint8Array(packr.pack(value))),
)

function decoded(commands: Uint8Array, count: number): Command[] {
  const into: Command[] = []
  decodeCommands(commands, count, into, FEATURE_LEVEL)
  return into
}

/** With a session that the malformed commands may name. */
function withSession(): Machine {
  const machine = new Machine()
  const open = { op: 'openSession', key: 1, ttlMs: 1_000, label: '', principal: DEFAULT_PRINCIPAL } as const
  machine.apply({ at: 1, commands: [open] })
  return machine
}

const RAISE = 6
/** Commands of the right shape with a wrong value in one field. Without those that raise the level, which are meant to stop a node. */
const nearly = fc
  .record({ command, field: fc.nat(9), inner: fc.nat(9), isInner: fc.boolean(), value: anything })
  .map(({ command: whole, field, inner, isInner, value }) => {
    const [fields] = packr.unpack(encodeCommands([whole])) as [unknown[]]
    // The existing session.
    fields.splice(1, 2, 1, 1)
    const list = fields[field % fields.length]
    if (isInner && Array.isArray(list)) list[inner % Math.max(list.length, 1)] = value
    else fields[field % fields.length] = value
    if (fields[0] === RAISE) fields[0] = 0
    return new Uint8Array(packr.pack([fields]))
  })

/** The position of each value, in nested lists. */
function pathsOf(list: readonly unknown[]): number[][] {
  return list.flatMap((value, k) => [
    [k],
    ...(Array.isArray(value) ? pathsOf(value).map((path) => [k, ...path]) : []),
  ])
}

function replaced(list: readonly unknown[], [first, ...rest]: number[], value: unknown): unknown[] {
  return list.map((each, k) => {
    if (k !== first) return each
    return rest.length === 0 ? value : replaced(each as unknown[], rest, value)
  })
}

describe('the payload of an entry', () => {
  it('uses no more memory than its bytes, because the log keeps many', () => {
    const batch = { origin: 1, first: 1, count: 1, commands: new Uint8Array(10_000) }
    for (let k = 0; k < 20; k++) {
      const payload = encodePayload(k, [batch, batch])
      assert.equal(payload.buffer.byteLength, payload.length)
    }
  })

  it('does not stay in memory because of a single text of one of its commands', () => {
    const names = Array.from({ length: 64 }, (_, k) => `${'name'.repeat(20)}/${k}`)
    const other = acquire(1, { names, label: 'a label of its own' })
    const work = { result: 'the result of the work', resultTtlMs: 1 }
    const batch = encodeCommands([other, other, release(1, 1, { result: work }), other])
    const kept: unknown[] = []
    const before = heapBytes()
    for (let k = 0; k < 1_000; k++) {
      const [first, , third] = decoded(batch, 4)
      assert(first?.op === 'acquire' && third?.op === 'release')
      kept.push(first.names[7], first.label, third.result?.result)
    }
    const bytes = (heapBytes() - before) / kept.length
    assert(bytes < 300, `${bytes} bytes for each text`)
  })

  it('is decoded to what was encoded', async () => {
    await fc.assert(
      fc.property(
        fc.array(command, { minLength: 1 }),
        fc.array(command, { minLength: 1 }),
        id,
        (first, second, at) => {
          const batches = [first, second].map((commands, k) => ({
            origin: k + 1,
            first: at - k,
            count: commands.length,
            commands: encodeCommands(commands),
          }))
          const payload = decodePayload(encodePayload(at, batches))
          assert.equal(payload.at, at)
          assert.deepEqual(
            payload.batches.map(({ origin, first: number, count }) => ({ origin, first: number, count })),
            batches.map(({ origin, first: number, count }) => ({ origin, first: number, count })),
          )
          assert.deepEqual(
            payload.batches.flatMap((batch) => decoded(batch.commands, batch.count)),
            [...first, ...second],
          )
        },
      ),
    )
  })

  it('has exactly as many commands as it says, whatever the bytes, and whatever was read before (fault 12)', async () => {
    await fc.assert(
      fc.property(bytes, fc.nat(20), bytes, (poison, count, other) => {
        const once = decoded(poison, count)
        assert.equal(once.length, count)
        decoded(other, 3)
        assert.deepEqual(decoded(poison, count), once)
      }),
      { numRuns: effort(600, 3_000) },
    )
  })

  it('never fails in the machine: every command read from any bytes gets a reply (fault 12)', async () => {
    await fc.assert(
      fc.property(bytes, fc.nat(20), (poison, count) => {
        const { replies } = withSession().apply({ at: 1, commands: decoded(poison, count) })
        assert.equal(replies.length, count)
      }),
      { numRuns: effort(600, 3_000) },
    )
  })

  it('with a wrong field is refused, or read in the same way by all nodes (fault 12)', async () => {
    await fc.assert(
      fc.property(nearly, (poison) => {
        const [once, again] = [decoded(poison, 1), decoded(poison, 1)]
        assert.deepEqual(once, again)
        const [machine, other] = [withSession(), withSession()]
        assert.deepEqual(machine.apply({ at: 1, commands: once }), other.apply({ at: 1, commands: again }))
        checkMachine(machine)
      }),
      { numRuns: effort(1_000, 5_000) },
    )
  })

  it('keeps everything that a command may have, and only the numbers of one with a field of a wrong type', async () => {
    await fc.assert(
      fc.property(command, (sound) => {
        assert.equal(checkCommandFields(sound), undefined)
        const [tuple] = packr.unpack(encodeCommands([sound])) as [unknown[]]
        for (const path of pathsOf(tuple)) {
          const [poisoned] = decoded(packr.pack([replaced(tuple, path, WRONG_KIND)]), 1)
          const field = `${sound.op}, field ${path.join('.')}`
          assert.match(poisoned!.op, /^unknown/, field)
          // Opcode, session, key, slot and seq come first.
          if (!('seq' in sound) || path[0]! < 5) continue
          const { session, key, slot, seq } = sound
          assert.deepEqual(poisoned, { op: 'unknownRequest', session, key, slot, seq }, field)
        }
      }),
      { numRuns: effort(200, 1_000) },
    )
  })

  it('has the same commands however much stack is free, even if a peer nests arrays (fault 12)', () => {
    const read = (bytes: Uint8Array, frames: number): Command[] =>
      frames === 0 ? decoded(bytes, 1) : [...read(bytes, frames - 1)]
    for (let depth = 1; depth < 20_000; depth += 250) {
      // [[keepAlive, 1, 2], [[…[0]…]]]
      const nested = Buffer.from([0x92, 0x93, 2, 1, 2, ...Array(depth).fill(0x91), 0])
      assert.deepEqual(read(nested, 2_000), read(nested, 0), `${depth} arrays`)
    }
  })

  it('is refused with a reason if a peer nests arrays in the place of its time', () => {
    for (let depth = 1; depth < 20_000; depth += 250) {
      const nested = Buffer.from([0x92, 1, ...Array(depth).fill(0x91), 0])
      assert.throws(() => decodePayload(nested), PayloadError)
    }
  })

  it('is short for simple commands', () => {
    const who = { key: 2, slot: 3, seq: 4 }
    const plain = [acquire(1, { ...who, names: ['a'], waitMs: 5, label: 'l' }), release(1, 6, who)]
    assert.equal(
      Buffer.from(encodeCommands(plain)).toString('hex'),
      '9298400102030491a16105a16c96410102030406',
    )
  })

  it('keeps the commands next to one that cannot be read', () => {
    const known = { op: 'keepAlive' as const, session: 1, key: 2 }
    const commands = packr.pack([
      [2, 1, 2],
      [63, 'of a later level'],
      'none',
      [2, 'one', WRONG_KIND],
      [2, 1, 2],
    ])
    const nameless = packr.pack([[64, 1, 2, 0, 1, 'no list', null, '']])
    assert.deepEqual(decoded(nameless, 1), [{ op: 'unknownRequest', session: 1, key: 2, slot: 0, seq: 1 }])
    assert.deepEqual(decoded(commands, 6), [
      known,
      { op: 'unknown' },
      { op: 'unknown' },
      { op: 'unknown' },
      known,
      { op: 'unknown' },
    ])
  })

  it('keeps the numbers of a request of a later level, so that the reply is stored', () => {
    const numbers = { session: 1, key: 2, slot: 3, seq: 4 }
    const later = [
      [99, 1, 2, 3, 4],
      [99, 1, 2, 3, 4, 'more'],
      [64, 1, 2, 3, 4, ['a'], null, '', '', [99], '', false, 0, false, 0, 0, 0, null],
      [64, 1, 2, 3, 4, ['a'], null, '', ''],
      [66, 1, 2, 3, 4, 'a field more'],
    ]
    const commands = decoded(packr.pack(later), later.length)
    assert.deepEqual(
      commands,
      later.map(() => ({ op: 'unknownRequest', ...numbers })),
    )
    const [spoiled] = decoded(packr.pack([[99, 'x', WRONG_KIND]]), 1)
    assert.deepEqual(
      withSession()
        .apply({ at: 1, commands: [spoiled!] })
        .replies.map(({ kind }) => kind),
      ['refused'],
    )
  })

  it('stops the node with a PayloadError if its format is another one, or missing', async () => {
    await fc.assert(
      fc.property(bytes, (foreign) => {
        try {
          decodePayload(foreign)
        } catch (error) {
          assert(error instanceof PayloadError, String(error))
        }
      }),
    )
    assert.throws(() => decodePayload(new Uint8Array()), PayloadError)
    assert.throws(() => decodePayload(packr.pack([{ toString: 'no function' }])), PayloadError)
    assert.throws(() => decodePayload(packr.pack([2, 1_000])), /format 2; this version reads format 1/)
  })
})
