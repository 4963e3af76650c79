// runner: own-process

import assert from 'node:assert/strict'
import { it } from 'node:test'
import * as msgpackr from 'msgpackr/pack'
import type { Command } from '../../../src/machine/commands/command.js'
import { pack, unpack, unpackFromPeer } from '../../../src/replica/msgpack.js'
import { decodeCommands, encodeCommands } from '../../../src/replica/payload.js'
import { encodeChange, MachineRestorer } from '../../../src/replica/record-codec.js'
import fc from '../../support/fast-check.js'
import { heapBytes } from '../../support/heap-bytes.js'
import { acquire, machineWith } from '../machine/commands.js'

/** Short and long ones are decoded by different code. */
const anyText = fc
  .tuple(
    fc.string({ unit: fc.constantFrom('\ufeff', '\ufffe', 'é', '🔒', 'a'), maxLength: 3 }),
    fc.constantFrom(1, 20, 70, 300),
  )
  .map(([start, length]) => start + 'x'.repeat(length))

async function assertTextsAreKept(): Promise<void> {
  const property = fc.property(anyText, anyText, (name, data) => {
    const command = acquire(1, { names: [name], data, work: undefined, offer: undefined })
    const decoded: Command[] = []
    decodeCommands(encodeCommands([command]), 1, decoded, 1)
    assert.deepEqual(decoded, [command])

    const machine = machineWith(1)
    machine.apply({ at: machine.at, commands: [command] })
    const restorer = new MachineRestorer()
    for (const change of [machine.beginCheckpoint(), ...machine.dirtyRecords.take(100)])
      restorer.take([{ key: change.key, value: encodeChange(change).value! }])
    const claim = restorer.finish().claims.get(1)!
    assert.deepEqual([claim.names, claim.data], [[name], data])
  })
  await fc.assert(property, { numRuns: 300 })
}

it('keeps the texts of commands and records as they are, with and without the native add-on', async () => {
  assert.equal(Reflect.get(msgpackr, 'isNativeAccelerationEnabled'), false)
  await assertTextsAreKept()
  await import('msgpackr')
  await assertTextsAreKept()
})

it('refuses the extension around anything but a text with a byte order mark', () => {
  const extension = Buffer.from([0xd4, 77, 0])
  for (const value of [[1, 2], '  text', '\ufeff']) {
    // Without the head of the array.
    const content = pack([value]).subarray(1)
    assert.throws(() => unpack(Buffer.concat([extension, content])), /not a text with a byte order mark/)
  }
})

it('reads nothing from a peer that leaves a byte order mark outside the extension', () => {
  for (const length of [0, 100, 1_000]) {
    const text = `\ufeff${'x'.repeat(length)}`
    assert.deepEqual(unpackFromPeer(msgpackr.pack([text])), [])
    assert.deepEqual(unpackFromPeer(pack([text])), [text])
    assert.equal(unpackFromPeer(pack([Buffer.from(text)])).length, 1)
  }
})

it('does not keep all names of a record in memory because of one of them', async () => {
  await import('msgpackr')
  const record = pack([Array.from({ length: 64 }, (_, k) => `${'name'.repeat(20)}/${k}`)])
  const before = heapBytes()
  const kept = Array.from({ length: 5_000 }, () => (unpack(record) as string[][])[0]![7])
  const bytes = (heapBytes() - before) / kept.length
  assert.ok(bytes < 500, `${bytes} bytes for each name`)
})
