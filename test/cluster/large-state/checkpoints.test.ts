// runner: full-only

import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { entryBytes, type Message } from '../../../raft/index.js'
import { encodeCommands } from '../../../src/replica/payload.js'
import { BATCH_COMMANDS_MAX } from '../../../src/replica/ports/proposal-batch.js'
import { acquire, open, options, release } from '../../unit/machine/commands.js'
import { portrait } from '../../unit/machine/portrait.js'
import { HandDrivenNode } from '../../unit/replica/hand-driven.js'

const CHECKPOINT_BYTES = 4_000
const ALONE = { checkpointBytes: CHECKPOINT_BYTES }
const TTL_MS = 3_600_000
const WINDOW_INTERVALS = 8
/** The window, the log until the next checkpoint is due, and until it is written. */
const LOG_INTERVALS_MAX = WINDOW_INTERVALS + 2

/** Session 1 acquires and releases the lock `door` this many times. */
async function cycles(node: HandDrivenNode, first: number, count: number): Promise<void> {
  for (let seq = first; seq < first + count; seq++) {
    const [reply] = node.submit(acquire(1, { seq }))
    await node.clock.turn()
    const { nextToken } = node.machine.claims
    node.submit(release(1, nextToken - 1, { seq }))
    await node.clock.pass(10)
    assert.notEqual(reply?.kind, 'refused')
  }
}

/** A leader with session 1, which holds the lock `kept`. */
async function holding(): Promise<HandDrivenNode> {
  const node = await HandDrivenNode.leading(ALONE)
  node.submit(open(101, TTL_MS))
  await node.clock.turn()
  node.submit(acquire(1, { slot: 9, names: ['kept'], label: 'held all the time' }))
  await node.clock.turn()
  return node
}

function logBytes({ disk }: HandDrivenNode): number {
  return disk.entries.reduce((bytes, entry) => bytes + entryBytes(entry), 0)
}

/** The log behind the newest checkpoint is the window, and little more. */
function assertWindow(node: HandDrivenNode): void {
  const { index } = node.disk.checkpoint!.start
  const window = node.disk.entries.filter((entry) => entry.index <= index)
  const bytes = window.reduce((sum, entry) => sum + entryBytes(entry), 0)
  assert(bytes >= WINDOW_INTERVALS * CHECKPOINT_BYTES, `${bytes} bytes behind the checkpoint`)
  assert(logBytes(node) < LOG_INTERVALS_MAX * CHECKPOINT_BYTES, `${logBytes(node)} bytes of log`)
}

function checkpointIndex({ disk }: HandDrivenNode): number {
  return disk.checkpoint!.start.index
}

async function serves(node: HandDrivenNode): Promise<void> {
  for (let ms = 0; !node.replica.status.serving; ms += 10) {
    assert(ms < 5_000, 'it serves again')
    await node.clock.pass(10)
  }
}

describe('checkpoints', () => {
  it('keep the log on disk and in memory bounded, however long the node runs', async () => {
    const node = await holding()
    await cycles(node, 1, 1_000)
    assertWindow(node)
    assert(node.disk.checkpoint!.rows.size < 10, `${node.disk.checkpoint!.rows.size} records`)
  })

  it('are rarer while small requests change large records, and as frequent as before afterwards', async () => {
    const node = await holding()
    const owned = (slot: number, seq: number) =>
      acquire(1, { slot, seq, names: [`${slot}`], options: options({ owner: 'me', reentrant: true }) })
    for (let k = 0; k < 20; k++) node.submit({ ...owned(10 + k, 1), data: 'x'.repeat(16_000) })
    await node.clock.pass(1_000)
    /** How many checkpoints are written while `step` is repeated for 32 intervals of log. */
    const checkpointsOf = async (step: (k: number) => Promise<void>): Promise<number> => {
      const indexes = new Set<number>()
      for (let k = 0, bytes = 0; bytes < 32 * CHECKPOINT_BYTES; k++) {
        const before = node.replica.appliedIndex
        await step(k)
        for (const entry of node.disk.entries) if (entry.index > before) bytes += entryBytes(entry)
        indexes.add(checkpointIndex(node))
      }
      return indexes.size - 1
    }
    const large = await checkpointsOf(async (k) => {
      node.submit(owned(10 + (k % 20), 2 + k))
      await node.clock.pass(10)
    })
    const small = await checkpointsOf((k) => cycles(node, 1 + k, 1))
    assert(large >= 3 && large <= 5 && small >= 16, `${large} and ${small} checkpoints`)
  })

  it('leave a window of the log for followers that lag a little, whichever process of the node wrote it', async () => {
    const node = await holding()
    await cycles(node, 1, 300)
    assertWindow(node)
    for (let run = 0; run < 20; run++) {
      await node.restart()
      await serves(node)
      const before = checkpointIndex(node)
      for (let seq = 1_000 * (run + 1); checkpointIndex(node) === before; seq++) await cycles(node, seq, 1)
      assertWindow(node)
    }
  })

  it('lead to the same machine after a restart, together with the log after them, at whatever moment the node crashes', async () => {
    for (const survives of [0, 0.9]) {
      const node = await holding()
      node.survives = survives
      for (let run = 0; run < 30; run++) {
        await cycles(node, 1 + 100 * run, 7 + run)
        node.diskStalled = run % 2 === 0
        node.submit(acquire(1, { seq: 1 + 100 * run + 50 }))
        await node.clock.pass(run)
        const before = node.diskStalled ? undefined : portrait(node.machine)
        await node.restart()
        node.diskStalled = false
        await serves(node)
        if (before !== undefined) assert.deepEqual(portrait(node.machine), before)
        assert.equal(node.machine.name('kept')?.holders[0]?.token, 1)
        assert.deepEqual(node.fatal, [])
      }
    }
  })

  it('replay at most two intervals', async () => {
    const node = await holding()
    await cycles(node, 1, 300)
    const { lastIndex } = node.replica.status
    await node.restart()
    const applied: number[] = []
    node.onApplied = ({ index }) => applied.push(index)
    await serves(node)
    assert(applied.length < lastIndex / 4, `${applied.length} of ${lastIndex} entries applied again`)
    assert(applied[0]! > node.disk.checkpoint!.start.index)
  })

  it('are never ahead of the log of their own node, even if others have committed more', async () => {
    const node = await HandDrivenNode.start({ voters: [1, 2, 3], checkpointBytes: 100 })
    let begun = 0
    node.onCheckpoint = async () => {
      begun++
    }
    node.diskStalled = true
    node.hears(2, appendOf(10))
    await node.clock.pass(100)
    assert.equal(node.replica.appliedIndex, 10, 'what is committed is applied')
    assert.equal(begun, 0)
    node.diskStalled = false
    await node.sync()
    await node.clock.pass(100)
    assert.equal(checkpointIndex(node), 2, 'the entry that completed the hundred bytes')
  })

  it('stop the node if they fail, with one error (fault 27)', async () => {
    const node = await holding()
    node.onCheckpoint = () => Promise.reject(new Error('no space left on device'))
    await cycles(node, 1, 60)
    assert.deepEqual(
      node.fatal.map((error) => (error as Error).message),
      ['no space left on device'],
    )
    await node.replica.stop()
  })

  it('in progress are completed before the node has stopped, and none is begun any more', async () => {
    const node = await holding()
    let begun = 0
    let goOn!: () => void
    node.onCheckpoint = () => {
      begun++
      return new Promise((resolve) => {
        goOn = resolve
      })
    }
    await cycles(node, 1, 200)
    assert.equal(begun, 1, 'one at a time')
    assert.equal(checkpointIndex(node), 0)
    let stopped = false
    const stopping = node.replica.stop().then(() => {
      stopped = true
    })
    await node.clock.pass(100)
    assert.equal(stopped, false)
    goOn()
    await stopping
    assert(checkpointIndex(node) > 0)
    await node.clock.pass(100)
    assert.equal(begun, 1)
  })

  it('delay nothing: requests get replies while one is written, and between two slices', async () => {
    const node = await holding()
    const claims = Array.from({ length: 5_000 }, (_, slot) =>
      acquire(1, { slot: 10 + slot, names: [`n${slot}`] }),
    )
    for (let start = 0; start < claims.length; start += BATCH_COMMANDS_MAX) {
      const batch = claims.slice(start, start + BATCH_COMMANDS_MAX)
      const commands = encodeCommands(batch)
      node.replica.propose({ origin: node.id, first: 1_000_000 + start, count: batch.length, commands })
    }
    let written = 0
    node.onCheckpoint = async () => {
      written++
    }
    // The first checkpoint has the first batch. The second has the others: 16 slices of 500 records, and a pause before each.
    for (let ms = 0; written === 0 && ms < 500; ms++) await node.clock.pass(1)
    await node.clock.pass(40)
    assert.equal(written, 1, 'a slice at a time')
    const replies = node.submit(acquire(1, { slot: 6_000, names: ['meanwhile'] }))
    await node.clock.turn()
    assert.equal(replies[0]?.kind, 'granted')
    assert.equal(written, 1)
    await node.clock.pass(500)
    assert.ok(written > 1)
    await node.restart()
    await serves(node)
    assert.equal(node.machine.name('meanwhile')?.holders.length, 1)
  })

  it('have slices of limited size, however large their records are', async () => {
    const node = await HandDrivenNode.leading({ checkpointBytes: 4_000_000 })
    node.submit(open(101, TTL_MS))
    const data = 'd'.repeat(16_000)
    const { dirtyRecords } = node.machine
    let largest = 0
    for (let slot = 1; node.checkpoints.length === 0; slot++) {
      node.submit(acquire(1, { slot, names: [`large/${slot}`], data }))
      const before = dirtyRecords.untaken
      await node.clock.pass(1)
      largest = Math.max(largest, before - dirtyRecords.untaken)
    }
    assert(largest > 0 && largest < 100, `${largest} records in a slice, every other one of 16 KB`)
  })

  it('have slices of limited time, however long their records take', async (t) => {
    const node = await HandDrivenNode.leading(LOADED)
    node.submit(open(101, TTL_MS))
    await takeLocks(node, 1)
    const { dirtyRecords } = node.machine
    const take = dirtyRecords.take.bind(dirtyRecords)
    const takes = t.mock.method(dirtyRecords, 'take', (count: number) => {
      node.clock.stall(3)
      return take(count)
    })
    node.replica.openBackup().catch(() => undefined)
    await node.clock.pass(4)
    assert.equal(takes.mock.callCount(), 3)
  })

  it('take no further records while the disk is behind with the earlier ones', async () => {
    const node = await holding()
    node.isDraftFull = true
    const { length } = node.checkpoints
    await cycles(node, 1, 100)
    assert(node.machine.dirtyRecords.untaken > 0)
    assert.equal(node.checkpoints.length, length)
    node.isDraftFull = false
    await node.clock.pass(100)
    assert(node.checkpoints.length > length)
  })

  it('take most of the time until the next one, so that requests never pay for much at once', async () => {
    const { node, writtenAtMs } = await loaded({ until: 6 })
    for (const k of [2, 3, 4, 5]) {
      const share = node.checkpoints[k]!.ms / (writtenAtMs[k]! - writtenAtMs[k - 1]!)
      assert(share > 0.6 && share < 0.95, `${share} of the time between two`)
    }
  })

  it('take no longer than the log does, when load begins after an idle time', async () => {
    const node = await HandDrivenNode.leading(LOADED)
    node.submit(open(101, TTL_MS))
    await node.clock.pass(600_000)
    for (let slot = 1; slot < 60_000; slot += LOCKS) {
      await takeLocks(node, slot)
      assert(logBytes(node) < LOG_INTERVALS_MAX * LOADED.checkpointBytes, `${logBytes(node)} bytes of log`)
    }
  })

  it('keep few records in memory that change again before their slice', async () => {
    const node = await HandDrivenNode.leading({ checkpointBytes: 4_000_000 })
    node.submit(open(101, TTL_MS))
    const { dirtyRecords } = node.machine
    const label = 'large in the log'.repeat(16)
    let held = 0
    for (; dirtyRecords.untaken < 5_000; held += LOCKS) await takeLocks(node, held + 1, label)
    // Short entries: the log gives no reason to hurry.
    for (let slot = 1; slot < held; slot += LOCKS) {
      const tokens = Array.from({ length: LOCKS }, (_, k) => slot + k)
      node.submit(...tokens.map((token) => release(1, token, { slot: token, seq: 2 })))
      await node.clock.pass(10)
      assert(dirtyRecords.overtaken <= 1_000, `${dirtyRecords.overtaken} changes; two slices have 1,000`)
    }
    assert.equal(node.machine.claims.size, 0)
  })

  it('are written faster when a backup waits for them', async () => {
    const { node, slot: end } = await loaded({ until: 3 })
    for (let slot = end; node.machine.dirtyRecords.untaken < 10_000; slot += LOCKS)
      await takeLocks(node, slot)
    const asked = node.replica.openBackup()
    let isThere = false
    void asked.then(() => {
      isThere = true
    })
    await node.clock.pass(250)
    assert.equal(isThere, true)
    await (await asked).source.close()
  })
})

const LOCKS = 200
/** In 10 ms, this load causes 16,000 changes from one checkpoint to the next. */
const LOADED = { checkpointBytes: 200_000 }

/** A node that acquires locks all the time, each in its own slot, until it has written this many checkpoints. */
async function loaded({ until }: { until: number }) {
  const node = await HandDrivenNode.leading(LOADED)
  node.submit(open(101, TTL_MS))
  const writtenAtMs: number[] = []
  let slot = 1
  for (; node.checkpoints.length < until; slot += LOCKS) {
    await takeLocks(node, slot)
    if (node.checkpoints.length > writtenAtMs.length) writtenAtMs.push(node.clock.nowMs())
  }
  return { node, writtenAtMs, slot }
}

/** Acquires `LOCKS` at once, in slots from this one on; then ten milliseconds pass. */
async function takeLocks(node: HandDrivenNode, slot: number, label = ''): Promise<void> {
  const names = Array.from({ length: LOCKS }, (_, k) => slot + k)
  node.submit(...names.map((name) => acquire(1, { slot: name, names: [`held/${name}`], label })))
  await node.clock.pass(10)
}

function appendOf(count: number): Message {
  const entries = Array.from({ length: count }, (_, k) => ({
    index: k + 1,
    term: 1,
    payload: new Uint8Array(),
  }))
  return { kind: 'append_entries', term: 1, prevIndex: 0, prevTerm: 0, entries, commit: count, round: 0 }
}
