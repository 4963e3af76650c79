import type { LogStart } from '../../../raft/index.js'
import type { Machine } from '../../../src/machine/machine.js'
import type { RecordStore } from '../../../src/replica/ports/record-store.js'
import type { StateRecordChange } from '../../../src/replica/ports/state-record.js'
import { encodeChange } from '../../../src/replica/record-codec.js'
import { MemoryDisk } from '../../../src/testing/simulated/memory-disk.js'

/** Writes a complete checkpoint. */
export async function writeCheckpoint(
  records: Pick<RecordStore, 'begin'>,
  start: LogStart,
  changes: readonly StateRecordChange[],
): Promise<void> {
  const draft = records.begin(start)
  draft.put(changes)
  await draft.write()
}

/** The chunks of a checkpoint of `start`, as a peer sends them. */
export async function snapshotChunks(machine: Machine, start: LogStart): Promise<Uint8Array[]> {
  const store = new MemoryDisk({ sync: (done) => done(), random: () => 0 }).open().records
  const changes = [machine.beginCheckpoint(), ...machine.dirtyRecords.take(Number.POSITIVE_INFINITY)]
  await writeCheckpoint(store, start, changes.map(encodeChange))
  const source = await store.openSnapshot()
  const chunks: Uint8Array[] = []
  for (let isLast = false; !isLast;) {
    const chunk = await source.chunk(chunks.length)
    chunks.push(chunk.data)
    isLast = chunk.isLast
  }
  return chunks
}
