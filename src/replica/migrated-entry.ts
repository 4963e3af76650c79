/**
 * An entry that `lockkeeper migrate` has converted. A node can't know which entries at the end of its log are committed, so
 * migration applies none of them. Each keeps its index and term, and its commands are replaced by the records that they
 * changed. Raft then commits or discards it like any other entry, and all nodes reach the same state.
 *
 *     payload = ["migrated", deflate of msgpack of [[key, record or null], …]]
 *
 * Such entries come before all others, and only on the first start of a migrated cluster.
 */
import { deflateRawSync, inflateRawSync } from 'node:zlib'
import { Machine } from '../machine/machine.js'
import { type MemberAddresses, readMachineRecord } from '../machine/records/generated.js'
import { changeOf, type Recorded, RecordReader } from '../machine/records/records.js'
import { finish } from '../machine/steps.js'
import { pack, unpack } from './msgpack.js'
import type { StateRecordChange } from './ports/state-record.js'

const TAG = 'migrated'
/** An entry begins with these bytes, which stand for an array of two and the tag. */
const START = Buffer.from(pack([TAG, 0]).subarray(0, -1))

/** `changes` must include the summary. */
export function encodeMigrated(changes: readonly StateRecordChange[]): Uint8Array {
  const rows = changes.map(({ key, value }) => [key, value ?? null])
  return new Uint8Array(pack([TAG, deflateRawSync(pack(rows))]))
}

export function isMigrated(payload: Uint8Array): boolean {
  return payload[1] === START[1] && START.equals(payload.subarray(0, START.length))
}

/** The addresses of all members, if the entry has changed any. */
export function membersIn(payload: Uint8Array): readonly MemberAddresses[] {
  const value = new Map(rowsOf(payload)).get('members')
  const record = value ? readMachineRecord(unpack(value)) : undefined
  return record?.kind === 'members' ? record.all : []
}

/** Applies migrated entries by building a new machine, so it is best given all of them at once. */
export class MigratedEntries {
  /** All calls add to this list, because there may have been no checkpoint between them. */
  readonly #removed: Recorded[] = []

  /** Returns the machine after these entries. Its next checkpoint writes all its records. */
  apply(before: Machine, payloads: readonly Uint8Array[]): Machine {
    const changes = new Map(payloads.flatMap(rowsOf))
    const reader = new RecordReader()
    for (const thing of thingsOf(before)) {
      const { key, fields } = changeOf(thing)
      if (!changes.has(key)) reader.read(key, unpack(pack(fields!)))
      else if (changes.get(key) === null) this.#removed.push(thing)
    }
    for (const [key, value] of changes) if (value !== null) reader.read(key, unpack(value))
    const machine = finish(
      Machine.restoring(reader, new Machine(undefined, before.levelMax, before.hashSeed)),
    )
    for (const thing of thingsOf(machine)) machine.dirtyRecords.touch(thing)
    // Copies, because a checkpoint of the machine before may be in progress. The `kind` of a stored result is a getter, which a spread omits.
    for (const thing of this.#removed)
      machine.dirtyRecords.remove({
        ...thing,
        kind: thing.kind,
        isRecorded: true,
        dirty: undefined,
      } as Recorded)
    return machine
  }
}

function rowsOf(payload: Uint8Array): [key: string, value: Uint8Array | null][] {
  const [, rows] = unpack(payload) as [string, Uint8Array]
  return unpack(inflateRawSync(rows)) as [string, Uint8Array | null][]
}

/** All that a machine can have before its first entry with commands. */
function* thingsOf(machine: Machine): Generator<Recorded, void> {
  for (const session of machine.sessions.values()) {
    yield session
    yield* session.slots.values()
  }
  yield* machine.claims.values()
  yield* machine.nameAttributes.values()
  yield* [machine.members, machine.disks, machine.interventions]
}
