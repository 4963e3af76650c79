import type { FollowerProgress, LogIndex, LogStart, NodeId, RaftNode } from '../../raft/index.js'

/** This much of the log stays behind a checkpoint, in intervals: a follower that restarts needs no snapshot. */
const WINDOW_INTERVALS = 8
/**
 * The window never exceeds this, and the next checkpoint is due when the log after the last one reaches it. The bytes limit the packed
 * entries in memory. The count limits the time of a start.
 */
export const LOG_BUDGET = { bytes: 16 * 1024 * 1024, entries: 50_000 } as const
/** At most this much stays, even if followers that make progress, or receive a snapshot, will need more. */
const WINDOW_INTERVALS_MAX = 64

export interface LogWindowParts {
  readonly raft: Pick<RaftNode, 'startAt' | 'compactionIndex'>
  /** The usual growth of the log from the beginning of one checkpoint to that of the next. */
  readonly intervalBytes: number
  /** The followers that are being sent entries; none if this node does not lead. */
  readonly followers: () => readonly FollowerProgress[]
  /** A follower that is being sent a snapshot will need the log after this entry. Infinity: there is none. */
  readonly oldestSnapshot: () => LogIndex
}

interface FollowerMatch {
  readonly match: LogIndex
  /** The checkpoint at which `match` was seen for the first time. */
  readonly since: LogIndex
}

/**
 * How much of the log stays behind a checkpoint: a window, and what followers still need, as long as they make progress. If it were
 * less, a follower that receives a snapshot over a slow link would need another one, and another.
 */
export class LogWindow {
  readonly #parts: LogWindowParts
  /** The progress of each follower, as of the last checkpoint. */
  #seen: ReadonlyMap<NodeId, FollowerMatch> = new Map()

  constructor(parts: LogWindowParts) {
    this.#parts = parts
  }

  /** Where the log is to begin, now that there is a checkpoint at `index`; undefined: no change. */
  startFor(index: LogIndex): LogStart | undefined {
    const { raft, intervalBytes, oldestSnapshot } = this.#parts
    const leaving = (bytes: number): LogIndex => raft.compactionIndex(index, bytes)
    const windowBytes = Math.min(WINDOW_INTERVALS * intervalBytes, LOG_BUDGET.bytes)
    const window = Math.max(leaving(windowBytes), index - LOG_BUDGET.entries)
    this.#recordProgress(index)
    // A follower without progress for a whole window, for example because its disk has stalled, does not count.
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
