import type { LogIndex, NodeId, Status } from '../../raft/index.js'
import type { Command } from '../machine/commands/command.js'
import type { AppliedEntry } from './applier.js'
import type { WrittenCheckpoint } from './checkpointer.js'
import type { Difference } from './divergence.js'

export interface ReplicaHandlers {
  /**
   * Called synchronously for each applied entry, in log order, except for no-ops, changes of members and
   * migrated entries.
   */
  readonly onApplied: (applied: AppliedEntry) => void
  /** Called when `appliedIndex` has grown, after all other handlers for those entries or that snapshot. */
  readonly onProgress: () => void
  /** Called when the status has changed in one of the fields that `isReportedChange` compares. */
  readonly onStatus: (status: Status) => void
  /** Called when `hasAppliedTerm` becomes true. It stays true until the term changes. */
  readonly onTermApplied: () => void
  /**
   * Called when a peer's snapshot or migrated entries have replaced the state machine. The skipped replies
   * and events are never reported.
   */
  readonly onRestored: () => void
  /** Called when a peer's digest differs from this node's, and no majority agrees with the peer. */
  readonly onDifference: (difference: Difference) => void
  /**
   * Called when a command was ignored, because it was reserved for the leader or concerned a node other than
   * its proposer.
   */
  readonly onForbidden: (origin: NodeId, op: Command['op']) => void
  /** Called after each step of Raft. The log up to `durable` is both committed and on this node's disk. */
  readonly onStepped: (durable: LogIndex) => void
  readonly onLogWritten: (tookMs: number) => void
  readonly onCheckpoint: (checkpoint: WrittenCheckpoint) => void
  /** Called after a broken invariant, a failed disk or a `DivergedError`. The replica has stopped. */
  readonly onFatal: (error: unknown) => void
}

export function isReportedChange(before: Status, after: Status): boolean {
  return (
    before.leader !== after.leader ||
    before.term !== after.term ||
    before.serving !== after.serving ||
    before.config !== after.config ||
    before.configCommitted !== after.configCommitted ||
    before.transferring !== after.transferring
  )
}
