/**
 * Log entries that `lockkeeper migrate` has converted. A node cannot know which entries at the end of its log
 * are committed, so migration applies none of them. Each keeps its index and term, and its commands are
 * replaced by the records that they changed. Raft then commits or discards it like any other entry.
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
/** The first bytes of a migrated payload: the header of an array of two, and the tag. */
const START = Buffer.from(pack([TAG, 0]).subarray(0, -1))

/** `changes` must include the summary record. */
export function encodeMigrated(changes: readonly StateRecordChange[]): Uint8Array {
  const rows = changes.map(({ key, value }) => [key, value ?? null])
  return new Uint8Array(pack([TAG, deflateRawSync(pack(rows))]))
}

export function isMigrated(payload: Uint8Array): boolean {
  return payload[1] === START[1] && START.equals(payload.subarray(0, START.length))
}

/** Returns the addresses of all members if the entry has changed any, and otherwise an empty list. */
export function membersIn(payload: Uint8Array): readonly MemberAddresses[] {
  const value = new Map(rowsOf(payload)).get('members')
  const record = value ? readMachineRecord(unpack(value)) : undefined
  return record?.kind === 'members' ? record.all : []
}

/** Applies migrated entries. Each call builds a new state machine, so pass all entries at once. */
export class MigratedEntries {
  /**
   * The records deleted by all calls of `apply` so far. They accumulate, because the next checkpoint must
   * delete them all.
   */
  readonly #removed: Recorded[] = []

  /** Returns the state machine after these entries, with all its records marked for the next checkpoint. */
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
    // Pass copies, because a checkpoint of the old machine may be in progress. `kind` is copied explicitly
    // because it can be a getter, which a spread omits.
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

/** Yields the recorded objects that a state machine can have before its first regular entry. */
function* thingsOf(machine: Machine): Generator<Recorded, void> {
  for (const session of machine.sessions.values()) {
    yield session
    yield* session.slots.values()
  }
  yield* machine.claims.values()
  yield* machine.nameAttributes.values()
  yield* [machine.members, machine.disks, machine.interventions]
}
