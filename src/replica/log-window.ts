import type { FollowerProgress, LogIndex, LogStart, NodeId, RaftNode } from '../../raft/index.js'

/**
 * Normally this many checkpoint intervals of log are kept before a checkpoint, so that a restarted follower
 * needs no snapshot.
 */
const WINDOW_INTERVALS = 8
/**
 * Limits the log that is normally kept before a checkpoint, and also its growth between checkpoints. `bytes`
 * bounds the memory, and `entries` the startup time.
 */
export const LOG_BUDGET = { bytes: 16 * 1024 * 1024, entries: 50_000 } as const
/** At most this many checkpoint intervals of log are kept, even if followers need more. */
const WINDOW_INTERVALS_MAX = 64

export interface LogWindowParts {
  readonly raft: Pick<RaftNode, 'startAt' | 'compactionIndex'>
  /** The usual growth of the log between two checkpoints. */
  readonly intervalBytes: number
  /** Returns the followers that are receiving entries; none unless this node leads. */
  readonly followers: () => readonly FollowerProgress[]
  /**
   * Returns the index of the oldest snapshot that is being sent, or Infinity. Its receiver will need the log
   * after it.
   */
  readonly oldestSnapshot: () => LogIndex
}

interface FollowerMatch {
  readonly match: LogIndex
  /** The index of the checkpoint at which `match` was first seen. */
  readonly since: LogIndex
}

/**
 * Decides how much of the log is kept before a checkpoint: a fixed window, plus what followers still need if
 * they are making progress. With less, a follower on a slow link could need one snapshot after another.
 */
export class LogWindow {
  readonly #parts: LogWindowParts
  #seen: ReadonlyMap<NodeId, FollowerMatch> = new Map()

  constructor(parts: LogWindowParts) {
    this.#parts = parts
  }

  /** Returns the new start of the log after a checkpoint at `index`, or undefined to keep the whole log. */
  startFor(index: LogIndex): LogStart | undefined {
    const { raft, intervalBytes, oldestSnapshot } = this.#parts
    const leaving = (bytes: number): LogIndex => raft.compactionIndex(index, bytes)
    const windowBytes = Math.min(WINDOW_INTERVALS * intervalBytes, LOG_BUDGET.bytes)
    const window = Math.max(leaving(windowBytes), index - LOG_BUDGET.entries)
    this.#recordProgress(index)
    // Ignore followers that have made no progress for a whole window, for example because of a stalled disk.
    const matches = [...this.#seen.values()].filter(({ since }) => since > window).map(({ match }) => match)
    const unneeded = Math.min(window, oldestSnapshot(), ...matches)
    const last = Math.max(unneeded, leaving(WINDOW_INTERVALS_MAX * intervalBytes))
    return last === leaving(Number.POSITIVE_INFINITY) ? undefined : raft.startAt(last)
  }

  #recordProgress(index: LogIndex): void {
    const before = this.#seen
    const seen = this.#parts.followers().map(({ id, match }): [NodeId, FollowerMatch] => {
      const known = before.get(id)
      return [id, known?.match === match ? known : { match, since: index }]
    })
    this.#seen = new Map(seen)
  }
}
