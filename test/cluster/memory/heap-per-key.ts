/**
 * Measures the heap that a stored key of `once` takes in the machine, as it is after the log is applied and after a restart.
 * Usage: node dist/test/cluster/memory/heap-per-key.js [KEYS]
 */
// A node loads the add-on that decodes texts.
import 'msgpackr'
import { FEATURE_LEVEL } from '../../../src/machine/cluster/feature-level.js'
import type { Command } from '../../../src/machine/commands/command.js'
import { Machine } from '../../../src/machine/machine.js'
import type { RecordChange } from '../../../src/machine/records/dirty-records.js'
import { pack, unpack } from '../../../src/replica/msgpack.js'
import { decodeCommands, encodeCommands } from '../../../src/replica/payload.js'
import { heapBytes } from '../../support/heap-bytes.js'
import { acquire, options } from '../../unit/machine/commands.js'

/** After a month, the cluster time is no small integer any more, which V8 stores without an object. Nor are ids and tokens. */
const AT = 2 ** 32
const BATCH = 100
export const RESULT = '{"id":17}'

interface HeapPerKey {
  readonly appliedBytes: number
  readonly restoredBytes: number
  readonly estimatedBytes: number
}

/** V8 may free a machine late, during the next measurement. So none is freed. */
const kept: Machine[] = []

/** The key and the user have 40 characters together. The figures include a result of nine bytes. */
export function heapPerKey(count: number): HeapPerKey {
  const machine = new Machine()
  const session = open(machine)
  const before = heapBytes()
  for (let first = 0; first < count; first += BATCH) apply(machine, runsOf(session, first))
  const records = checkpointOf(machine)
  const applied = heapBytes()
  kept.push(machine, Machine.restore(recordsIn(records)))
  return {
    appliedBytes: Math.round((applied - before) / count),
    restoredBytes: Math.round((heapBytes() - applied) / count),
    estimatedBytes: Math.round(machine.resultQuota.heldBytes / count),
  }
}

function open(machine: Machine): number {
  apply(machine, [{ op: 'raiseFeatureLevel', level: FEATURE_LEVEL }])
  apply(machine, [{ op: 'foundCluster', foundingId: 1, wallMs: Date.UTC(2027, 0), tokensFromClock: true }])
  const session = machine.sessions.nextId
  apply(machine, [
    { op: 'openSession', key: 7, ttlMs: 60_000, label: '', principal: { name: 'payments', roles: [] } },
  ])
  return session
}

function runsOf(session: number, first: number): Command[] {
  return Array.from({ length: BATCH }, (_, slot): Command[] => {
    const name = `charges/${String(first + slot).padStart(24, '0')}`
    const [run, request] = [2 ** 50 + first + slot, { session, key: 7, slot }]
    const work = { run, ttlMs: 86_400_000, description: '', repeatable: false }
    const usual = { notDone: false, ttlMs: 0, afterSession: 0, repeatable: false, fingerprint: '' }
    return [
      acquire(session, {
        ...request,
        seq: 2 * first + 1,
        names: [name],
        options: options({ fingerprint: '' }),
        work,
      }),
      {
        op: 'finish',
        ...request,
        seq: 2 * first + 2,
        name,
        run,
        result: RESULT,
        ...usual,
        failed: false,
        exitCode: undefined,
        dropsResult: false,
      },
    ]
  }).flat()
}

/** The commands go through their encoding, so that each has texts of its own. */
function apply(machine: Machine, sent: readonly Command[]): void {
  const commands: Command[] = []
  decodeCommands(encodeCommands(sent), sent.length, commands, FEATURE_LEVEL)
  machine.apply({ at: AT, commands })
}

/** The buffers are outside the heap. */
function checkpointOf(machine: Machine): Buffer[] {
  const slices: Buffer[] = []
  for (
    let slice: readonly RecordChange[] = [machine.beginCheckpoint()];
    slice.length > 0;
    slice = machine.dirtyRecords.take(1_000)
  )
    slices.push(Buffer.from(pack(slice.map(({ key, fields }) => [key, Buffer.from(pack(fields!))]))))
  return slices
}

function* recordsIn(slices: readonly Buffer[]): Generator<[string, unknown]> {
  for (const slice of slices)
    for (const [key, value] of unpack(slice) as [string, Buffer][]) yield [key, unpack(value)]
}

if (import.meta.main) console.log(heapPerKey(Number(process.argv[2] ?? 100_000)))
