import type { LogIndex, NodeId, Status } from '../../raft/index.js'
import type { Command } from '../machine/commands/command.js'
import type { AppliedEntry } from './applier.js'
import type { WrittenCheckpoint } from './checkpointer.js'
import type { Difference } from './divergence.js'

/** What a replica reports to its node. */
export interface ReplicaHandlers {
  /** An entry has been applied to the machine. Called in log order, synchronously. */
  readonly onApplied: (applied: AppliedEntry) => void
  /** `appliedIndex` has grown. This follows all other calls for those entries, or for that snapshot. */
  readonly onProgress: () => void
  /** Leader, term, readiness to serve, the members or a transfer of leadership has changed. */
  readonly onStatus: (status: Status) => void
  /** `hasAppliedTerm` holds from now on, until the term changes. */
  readonly onTermApplied: () => void
  /** The machine has skipped entries, because a peer's snapshot was installed: expected replies and events may be among them. */
  readonly onRestored: () => void
  /** A peer's machine has another digest than this one, and no majority agrees with the peer. Operators should know. */
  readonly onDifference: (difference: Difference) => void
  /** A node proposed a command that only the leader may propose, or that is about another node. It was not performed. */
  readonly onForbidden: (origin: NodeId, op: Command['op']) => void
  /** Called after each step. All that is committed up to `durable` is on disk. */
  readonly onStepped: (durable: LogIndex) => void
  /** A write to the log is on disk, after this time. */
  readonly onLogWritten: (tookMs: number) => void
  /** A checkpoint is on disk. */
  readonly onCheckpoint: (checkpoint: WrittenCheckpoint) => void
  /** A broken invariant, a failed disk or a `DivergedError`. The replica has stopped. */
  readonly onFatal: (error: unknown) => void
}

/** Returns whether `onStatus` is to be called. */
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
