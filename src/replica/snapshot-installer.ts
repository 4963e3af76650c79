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
  /** Resolves when Raft has no write in progress, and knows it. */
  readonly finishWrites: () => Promise<void>
  /** The disk has the snapshot, and this machine is built from it. */
  readonly onReplaced: (machine: Machine, start: LogStart) => void
  /** Raft must step at once, because its log does not belong to the machine until then. */
  readonly onEnded: () => void
}

/** Replaces the log, the checkpoint and the machine of this node by those of a peer. */
export class SnapshotInstaller {
  /** While this is set, Raft takes no step, except to finish its writes. So nothing of the old log is written over the new one. */
  isInstalling = false
  readonly #parts: SnapshotInstallerParts

  constructor(parts: SnapshotInstallerParts) {
    this.#parts = parts
  }

  /** The machine is built first, while this node continues with the old one. */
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
