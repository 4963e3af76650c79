import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { entryBytes } from '../../../raft/index.js'
import { Machine } from '../../../src/machine/machine.js'
import type { CheckpointSource } from '../../../src/machine/readonly-machine.js'
import type { Clock } from '../../../src/platform/clock.js'
import { Checkpointer } from '../../../src/replica/checkpointer.js'
import type { Backup } from '../../../src/replica/ports/snapshot.js'
import { MachineRestorer } from '../../../src/replica/record-codec.js'
import { SnapshotUnpacker } from '../../../src/storage/checkpoints/index.js'
import { MemoryDisk, type MemoryNodeDisk } from '../../../src/testing/simulated/memory-disk.js'
import { HandDrivenNode, open } from './hand-driven.js'

/** Longer than the slices of a small checkpoint take. */
const SLICES_MS = 20
const START = { index: 3, term: 1, config: { voters: [1], outgoing: [], learners: [] } }

/** The machine in a backup. */
async function contentOf({ source }: Backup): Promise<Machine> {
  const unpacker = new SnapshotUnpacker(source.start)
  const restorer = new MachineRestorer()
  for (let sequence = 0, isLast = false; !isLast; sequence++) {
    const chunk = await source.chunk(sequence)
    restorer.take(unpacker.take(chunk.data))
    isLast = chunk.isLast
  }
  unpacker.finish()
  return restorer.finish()
}

/** A checkpointer with its own disk, which writes only the checkpoints that are requested. `machine` returns that of now. */
function alone(
  clock: Clock,
  machine: () => CheckpointSource,
): { disk: MemoryDisk; opened: MemoryNodeDisk; checkpoints: Checkpointer } {
  const disk = new MemoryDisk({ sync: (done) => done(), random: () => 0 })
  const opened = disk.open()
  const parts = { disk: opened, intervalBytes: Number.POSITIVE_INFINITY, clock }
  const checkpoints = new Checkpointer(new Machine(), parts, {
    current: () => ({ machine: machine(), start: START }),
    logStart: () => undefined,
    onCompacted: () => assert.fail('nothing is compacted'),
    onWritten: () => undefined,
    onFailed: (error) => assert.fail(String(error)),
  })
  return { disk, opened, checkpoints }
}

async function openSessions(node: HandDrivenNode, ...keys: number[]): Promise<void> {
  node.submit(...keys.map((key) => open(key)))
  await node.clock.pass(SLICES_MS)
}

describe('a backup', () => {
  it('is of the moment of the request, or a later one, even while another is being written', async () => {
    const node = await HandDrivenNode.leading()
    await openSessions(node, 1, 2)
    const first = node.replica.openBackup()
    const firstIndex = node.replica.appliedIndex
    // Applied before the slices are taken: not in the first checkpoint.
    node.submit(open(3))
    await node.clock.turn()
    assert.ok(node.replica.appliedIndex > firstIndex)
    const secondIndex = node.replica.appliedIndex
    const later = [node.replica.openBackup(), node.replica.openBackup()]
    await node.clock.pass(5 * SLICES_MS)

    assert.equal((await first).source.start.index, firstIndex)
    assert.equal((await contentOf(await first)).sessions.size, 2)
    for (const backup of await Promise.all(later)) {
      assert.ok(backup.source.start.index >= secondIndex)
      const content = await contentOf(backup)
      assert.equal(content.sessions.size, 3)
      assert.deepEqual([content.at, content.claims.nextToken], [backup.at, backup.nextToken])
    }
    assert.deepEqual(node.fatal, [])
  })

  it('leaves the part of the log that followers may need, and no more, even if one is always in progress', async () => {
    const checkpointBytes = 1_000
    const node = await HandDrivenNode.leading({ checkpointBytes })
    let last = node.replica.openBackup()
    for (let key = 1; key <= 200; key++) {
      const next = node.replica.openBackup()
      await openSessions(node, key)
      await (await last).source.close()
      last = next
    }
    const bytes = node.disk.entries.reduce((sum, entry) => sum + entryBytes(entry), 0)
    assert.ok(bytes >= 8 * checkpointBytes && bytes < 10 * checkpointBytes, `${bytes} bytes of log`)
    await node.restart()
    await node.clock.pass(1_000)
    assert.equal(node.machine.sessions.size, 200, 'and the node restarts from the newest')
  })

  it('is never ahead of the log on this disk: others may have committed entries that are not on it yet', async () => {
    const { clock, machine } = await HandDrivenNode.leading()
    const { disk, checkpoints } = alone(clock, () => machine)
    const backup = checkpoints.backup()
    checkpoints.onPersisted(START.index - 1)
    await clock.pass(SLICES_MS)
    assert.equal(disk.checkpoint, undefined)
    checkpoints.onPersisted(START.index)
    await clock.pass(SLICES_MS)
    assert.deepEqual((await backup).source.start, START)
  })

  it('is rejected when the node stops', async () => {
    const node = await HandDrivenNode.leading()
    await openSessions(node, 1)
    const inProgress = assert.rejects(node.replica.openBackup(), /interrupted: this node is stopping/)
    await node.clock.turn()
    const waiting = assert.rejects(node.replica.openBackup(), /interrupted: this node is stopping/)
    const stopped = node.replica.stop()
    await Promise.all([inProgress, waiting, stopped])
    await assert.rejects(node.replica.openBackup(), /interrupted/)
  })

  it("continues if a peer's snapshot is not installed after all", async () => {
    const node = await HandDrivenNode.leading()
    await openSessions(node, 1)
    const { disk, checkpoints } = alone(node.clock, () => node.machine)
    checkpoints.onPersisted(START.index)
    const backup = checkpoints.backup()
    await checkpoints.pause()
    await node.clock.pass(SLICES_MS)
    assert.equal(disk.checkpoint, undefined)
    checkpoints.resume(undefined)
    await node.clock.pass(SLICES_MS)
    assert.equal((await contentOf(await backup)).sessions.size, 1)
  })

  it("is rejected when a peer's snapshot is installed, and works again afterwards", async () => {
    const node = await HandDrivenNode.leading()
    await openSessions(node, 1)
    let { machine } = node
    const { opened, checkpoints } = alone(node.clock, () => machine)
    const replaced = assert.rejects(checkpoints.backup(), /interrupted: this node has received the snapshot/)
    const waiting = assert.rejects(checkpoints.backup(), /interrupted: this node has received the snapshot/)
    await checkpoints.pause()
    opened.records.installed()
    await node.clock.pass(SLICES_MS)
    checkpoints.resume(START)
    await Promise.all([replaced, waiting])

    // The new machine, which has no checkpoint in progress.
    machine = (await HandDrivenNode.leading()).machine
    checkpoints.onPersisted(START.index)
    const again = checkpoints.backup()
    await node.clock.pass(SLICES_MS)
    assert.equal((await again).source.start.index, START.index)
  })
})
