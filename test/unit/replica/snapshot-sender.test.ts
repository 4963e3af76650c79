import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import { NO_MEMBERS } from '../../../raft/index.js'
import type { Clock } from '../../../src/platform/clock.js'
import { DamagedRecordsError } from '../../../src/replica/ports/disk-errors.js'
import type { RecordStore } from '../../../src/replica/ports/record-store.js'
import {
  ClosedSnapshotError,
  NoSuchChunkError,
  type SnapshotSource,
} from '../../../src/replica/ports/snapshot.js'
import type { Transport } from '../../../src/replica/ports/transport.js'
import { SnapshotSender } from '../../../src/replica/snapshot-sender.js'
import { FakeClock } from '../../support/fake-clock.js'

const START = { index: 7, term: 2, config: NO_MEMBERS }
const CLOCK: Clock = {
  nowMs: () => 0,
  after: () => ({ cancel: () => undefined }),
  soon: (action) => action(),
}
const CLOSED = new ClosedSnapshotError('closed')
const DAMAGED = new DamagedRecordsError('record 3 is missing')
const BUG = new TypeError('x is not a function')

/** Sends node 2 a snapshot that can't be opened, or of which no chunk can be read, and returns the outcome. */
async function outcome(failure: {
  open?: Error
  chunk?: Error
}): Promise<{ ended: number; failed: unknown[] }> {
  const source: SnapshotSource = {
    start: START,
    chunk: () => Promise.reject(failure.chunk),
    close: async () => undefined,
  }
  const openSnapshot = () => (failure.open ? Promise.reject(failure.open) : Promise.resolve(source))
  const result = { ended: 0, failed: [] as unknown[] }
  const sender = new SnapshotSender(
    { openSnapshot } as unknown as RecordStore,
    { send: () => undefined } as unknown as Transport,
    CLOCK,
    { onEnded: () => result.ended++, onFailed: (error) => result.failed.push(error) },
  )
  await sender.send(2)
  sender.onWanted(2, START.index, 1)
  await turn()
  return result
}

describe('a snapshot that cannot be sent', () => {
  it('ends if it was closed, or has no chunk with that number', async () => {
    assert.deepEqual(await outcome({ open: CLOSED }), { ended: 1, failed: [] })
    assert.deepEqual(await outcome({ chunk: CLOSED }), { ended: 1, failed: [] })
    assert.deepEqual(await outcome({ chunk: new NoSuchChunkError(START, 1) }), { ended: 1, failed: [] })
  })

  it('stops the node if the checkpoint is damaged, or because of a bug', async () => {
    for (const error of [DAMAGED, BUG]) {
      assert.deepEqual(await outcome({ open: error }), { ended: 1, failed: [error] })
      assert.deepEqual(await outcome({ chunk: error }), { ended: 1, failed: [error] })
    }
  })
})

describe('a snapshot whose chunk takes long to read', () => {
  it('goes on, and ends only when the peer does not respond to the chunk', async () => {
    const clock = new FakeClock()
    const chunk = { sequence: 0, isLast: false, data: new Uint8Array(1) }
    const source: SnapshotSource = {
      start: START,
      chunk: () => new Promise((resolve) => clock.after(20_000, () => resolve(chunk))),
      close: async () => undefined,
    }
    const events: string[] = []
    const sender = new SnapshotSender(
      { openSnapshot: async () => source } as unknown as RecordStore,
      { send: (_, { kind }) => void events.push(kind) } as Transport,
      clock,
      { onEnded: () => events.push('ended'), onFailed: (error) => assert.ifError(error) },
    )
    await sender.send(2)
    sender.onWanted(2, START.index, 0)
    await clock.pass(20_500)
    assert.deepEqual(events, ['snapshot_offer', 'snapshot_chunk'])
    await clock.pass(10_000)
    assert.equal(events.at(-1), 'ended')
  })
})
