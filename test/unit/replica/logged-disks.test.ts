import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { Packr } from 'msgpackr/pack'
import type { Configuration, Entry, NodeView } from '../../../raft/index.js'
import type { Command } from '../../../src/machine/commands/command.js'
import { DEFAULT_PRINCIPAL } from '../../../src/machine/commands/generated.js'
import { Machine } from '../../../src/machine/machine.js'
import { LoggedDisks } from '../../../src/replica/logged-disks.js'
import { encodeCommands, encodePayload, registrationsIn } from '../../../src/replica/payload.js'
import { acquire } from '../machine/commands.js'

const OTHERS: readonly Command[] = [
  { op: 'openSession', key: 0x930a, ttlMs: 1_000, label: '\u0093\n', principal: DEFAULT_PRINCIPAL },
  { op: 'forgetMember', node: 3 },
]

/** A node registers its own disk. */
function payload(...commands: Command[]): Uint8Array {
  const batches = commands.map((command) => {
    const origin = 'node' in command ? command.node : 1
    return { origin, first: 9, count: 1, commands: encodeCommands([command]) }
  })
  return encodePayload(1, [
    { origin: 1, first: 1, count: OTHERS.length, commands: encodeCommands(OTHERS) },
    ...batches,
  ])
}

/** A log with a machine, both driven by hand. */
class HandLog {
  entries: Entry[] = []
  appliedIndex = 0
  machine = new Machine()
  readonly disks = new LoggedDisks({ view: () => this.#view }, this)

  append(term: number, ...commands: Command[]): void {
    this.entries.push({ index: this.entries.length + 1, term, payload: payload(...commands) })
  }

  appendMembers(term: number, config: Configuration): void {
    this.entries.push({ index: this.entries.length + 1, term, payload: new Uint8Array(), config })
  }

  apply(...commands: Command[]): void {
    this.appliedIndex++
    this.machine.apply({ at: 1, commands })
  }

  get #view(): NodeView {
    const last = this.entries.at(-1)
    return {
      lastIndex: last?.index ?? 0,
      lastTerm: last?.term ?? 0,
      entryAt: (index: number) => this.entries[index - 1],
    } as NodeView
  }
}

describe('the registered disks in a log', () => {
  it('are known as soon as they are in the log, and after they have been applied', () => {
    const log = new HandLog()
    assert.equal(log.disks.get(3), undefined)
    log.append(1)
    log.append(1, { op: 'registerDisk', node: 3, disk: 33 })
    log.appendMembers(1, { voters: [1, 3], outgoing: [], learners: [] })
    assert.deepEqual([log.disks.get(3), log.disks.get(2)], [33, undefined])
    log.apply()
    log.apply({ op: 'registerDisk', node: 3, disk: 33 })
    assert.equal(log.disks.get(3), 33)
  })

  it('are those of the present log: truncated entries do not count', () => {
    const log = new HandLog()
    log.append(1)
    log.append(1, { op: 'registerDisk', node: 3, disk: 33 })
    assert.equal(log.disks.get(3), 33)
    log.entries.length = 1
    assert.equal(log.disks.get(3), undefined, 'the log is shorter')
    log.append(1, { op: 'registerDisk', node: 3, disk: 33 })
    assert.equal(log.disks.get(3), 33)
    log.entries.length = 1
    log.append(2, { op: 'registerDisk', node: 3, disk: 44 })
    assert.equal(log.disks.get(3), 44, 'the same length, of another term')
  })

  it('are known for a node that is to be forgotten until that is applied', () => {
    const log = new HandLog()
    log.append(1, { op: 'registerDisk', node: 3, disk: 33 })
    log.append(1, { op: 'forgetMember', node: 3 }, { op: 'registerDisk', node: 3, disk: 44 })
    assert.equal(log.disks.get(3), 33)
    log.apply({ op: 'registerDisk', node: 3, disk: 33 })
    assert.equal(log.disks.get(3), 33)
    log.apply({ op: 'forgetMember', node: 3 }, { op: 'registerDisk', node: 3, disk: 44 })
    assert.equal(log.disks.get(3), 44)
  })

  it('are those of the machine alone when a snapshot has replaced the log', () => {
    const log = new HandLog()
    log.append(1, { op: 'registerDisk', node: 3, disk: 33 })
    assert.equal(log.disks.get(3), 33)
    log.machine = new Machine()
    log.appliedIndex = 9
    assert.equal(log.disks.get(3), undefined, 'Raft has not been notified yet')
    log.entries.length = 0
    assert.equal(log.disks.get(3), undefined)
  })

  it('are reported as new once', () => {
    const log = new HandLog()
    log.append(1)
    assert.equal(log.disks.refresh(), false)
    log.append(1, { op: 'registerDisk', node: 3, disk: 33 })
    assert.deepEqual([log.disks.refresh(), log.disks.refresh()], [true, false])
  })
})

it('registrations are found among other commands, whatever their numbers, and no other command is taken for one', () => {
  const registrations = [
    { op: 'registerDisk', node: 1, disk: 1 },
    { op: 'registerDisk', node: 64_003, disk: 2 ** 48 - 2 },
  ] as const
  assert.deepEqual(registrationsIn(payload(...registrations)), registrations)
  assert.deepEqual(registrationsIn(payload({ op: 'raiseFeatureLevel', level: 10 })), [])
  const ofAnother = { origin: 2, first: 9, count: 1, commands: encodeCommands(registrations.slice(0, 1)) }
  assert.deepEqual(
    registrationsIn(encodePayload(1, [ofAnother])),
    [],
    'no node registers the disk of another',
  )
  assert.deepEqual(registrationsIn(new Uint8Array()), [])
})

it('the commands of clients are not decoded in search of registrations, whatever bytes they contain', (t) => {
  const marked = acquire(1, { seq: 0x91930700, data: 'x'.repeat(100) })
  const bytes = payload(marked, { op: 'registerDisk', node: 3, disk: 33 })
  const unpack = t.mock.method(Packr.prototype, 'unpack')
  assert.equal(registrationsIn(bytes).length, 1)
  assert.equal(unpack.mock.callCount(), 2, 'the payload and the registration')
})

it('a registration is found in the bytes of existing logs', () => {
  const commands = Buffer.from('9193070321', 'hex')
  const bytes = encodePayload(1, [{ origin: 3, first: 1, count: 1, commands }])
  assert.deepEqual(registrationsIn(bytes), [{ op: 'registerDisk', node: 3, disk: 33 }])
})
