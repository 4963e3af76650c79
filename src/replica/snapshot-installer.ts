import type { LogStart, RaftNode } from '../../raft/index.js'
import type { Machine } from '../machine/machine.js'
import type { Clock } from '../platform/clock.js'
import type { Checkpointer } from './checkpointer.js'
import type { NodeDisk } from './ports/node-disk.js'
import type { Staging } from './ports/snapshot.js'
import { MachineRestorer } from './record-codec.js'

export interface SnapshotInstallerParts {
  readonly raft: Pick<RaftNode, 'canRestore'>
  readonly disk: Pick<NodeDisk, 'install'>
  readonly checkpoints: Pick<Checkpointer, 'pause' | 'resume'>
  readonly clock: Clock
  readonly machine: () => Machine
  readonly isStopped: () => boolean
  /** Resolves when all of Raft's writes have finished and have been reported to it. */
  readonly finishWrites: () => Promise<void>
  /** Called when the snapshot is installed on disk, with the state machine built from it. */
  readonly onReplaced: (machine: Machine, start: LogStart) => void
  /**
   * Called when an installation ends. The callback must step Raft at once, because Raft's log does not match
   * the new state machine until then.
   */
  readonly onEnded: () => void
}

/** Replaces this node's log, checkpoint and state machine with a peer's snapshot. */
export class SnapshotInstaller {
  /**
   * While this is true, Raft is stepped only to finish its writes, so that no write of the old log lands in
   * the new one.
   */
  isInstalling = false
  readonly #parts: SnapshotInstallerParts

  constructor(parts: SnapshotInstallerParts) {
    this.#parts = parts
  }

  /**
   * Installs the snapshot. The new state machine is built first, while the node keeps running on the old one.
   */
  async install(staging: Staging): Promise<void> {
    const { raft, disk, checkpoints, isStopped, finishWrites, onReplaced, onEnded } = this.#parts
    const machine = await this.#restore(staging)
    await checkpoints.pause()
    this.isInstalling = true
    await finishWrites()
    const isWanted = machine !== undefined && !isStopped() && raft.canRestore(staging.start)
    if (isWanted) {
      await disk.install(staging)
      onReplaced(machine, staging.start)
    } else await staging.abandon()
    checkpoints.resume(isWanted ? staging.start : undefined)
    this.isInstalling = false
    onEnded()
  }

  /** Resolves with undefined if this node stops before the machine is built. */
  async #restore(staging: Staging): Promise<Machine | undefined> {
    const { hashSeed, workMax } = this.#parts.machine()
    const restorer = new MachineRestorer(hashSeed, workMax)
    await staging.load(restorer.take)
    return await restorer.finishInTurns(this.#parts.clock, this.#parts.isStopped)
  }
}
