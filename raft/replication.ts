import { isVoter, quorumValue } from './membership.js'
import type { NodeState } from './node-state.js'
import { Progress } from './progress.js'
import type { LogIndex, NodeId } from './types.js'

/**
 * Limits on the number of entries in one append, and in flight to one follower. Byte limits are not enough: a
 * tiny entry costs as much to write as 1 KiB, and too many would block the follower's event loop.
 */
const APPEND_ENTRIES_MAX = 1_024
const INFLIGHT_ENTRIES_MAX = 4_096

/** Replicates the leader's log to its followers (§3.5), to each at its own pace. */
export class Replication {
  readonly #node: NodeState
  readonly #followers = new Map<NodeId, Progress>()

  constructor(node: NodeState) {
    this.#node = node
  }

  get followers(): ReadonlyMap<NodeId, Progress> {
    return this.#followers
  }

  /** Adds the members that are not followers yet. The leader first assumes that their logs are complete. */
  addFollowers(members: readonly NodeId[]): void {
    const { log, now, config } = this.#node
    for (const id of members) {
      if (id !== config.id && !this.#followers.has(id))
        this.#followers.set(id, new Progress(log.lastIndex + 1, now))
    }
  }

  /** Each removed follower gets a last append with the commit index, so that it learns of its removal. */
  removeFollowersExcept(members: readonly NodeId[], round: number): void {
    for (const [id, progress] of this.#followers) {
      if (members.includes(id)) continue
      // A follower that needs a snapshot would refuse the append, and learn nothing from it.
      if (!progress.needsSnapshot(this.#node.log.start.index))
        this.#sendAppend(id, progress, progress.next - 1, round)
      this.#followers.delete(id)
    }
  }

  /** Returns the greatest value that a quorum has reached. `own` is the leader's value. */
  quorumValue(own: number, reachedBy: (progress: Progress) => number): number {
    const { config, configuration } = this.#node
    return quorumValue(configuration, (id) => (id === config.id ? own : reachedBy(this.#followers.get(id)!)))
  }

  /**
   * Sends each follower the entries that it lacks, or else a heartbeat if one is due, or else a newer commit
   * index.
   *
   * Learners get entries only once the leader's no-op is committed. Otherwise a learner's log could end in a
   * later term than any surviving voter's. It could not campaign, yet would refuse a candidate that needs its
   * vote after promoting it.
   */
  sendUpdates(heartbeatDue: boolean, round: number, noOpIndex: LogIndex): void {
    const { start, lastIndex, commitIndex } = this.#node.log
    for (const [peer, progress] of this.#followers) {
      if (progress.next <= lastIndex) {
        if (progress.beginSnapshotIfNeeded(start.index)) this.#node.output.sendSnapshot(peer)
        const mayGetEntries = commitIndex >= noOpIndex || isVoter(this.#node.configuration, peer)
        if (mayGetEntries && this.#sendEntries(peer, progress, round)) continue
      }
      if (heartbeatDue) this.#sendAppend(peer, progress, progress.next - 1, round)
      else if (progress.sentCommit < commitIndex) this.#sendCommit(peer, progress)
    }
  }

  #sendCommit(peer: NodeId, progress: Progress): void {
    const commit = Math.min(this.#node.log.commitIndex, progress.match)
    if (commit <= progress.sentCommit) return
    progress.sentCommit = commit
    this.#node.output.send(peer, { kind: 'commit', term: this.#node.term, commit })
  }

  #sendEntries(peer: NodeId, progress: Progress, round: number): boolean {
    const { log, config } = this.#node
    const { lastIndex } = log
    let sent = false
    for (let { next } = progress; next <= lastIndex && progress.canSend; next = progress.next) {
      const end = Math.min(log.batchEnd(next, config.appendBytesMax), next + APPEND_ENTRIES_MAX - 1)
      const { inFlightAfter } = progress
      if (next !== inFlightAfter + 1 && this.#exceedsLimits(inFlightAfter, end)) break
      this.#sendAppend(peer, progress, end, round)
      progress.sent(end)
      sent = true
    }
    return sent
  }

  #exceedsLimits(after: LogIndex, end: LogIndex): boolean {
    const { log, config } = this.#node
    return log.bytesBetween(after, end) > config.inflightBytesMax || end - after > INFLIGHT_ENTRIES_MAX
  }

  /** Sends the entries from `progress.next` to `end`. If there are none, the append is a heartbeat. */
  #sendAppend(peer: NodeId, progress: Progress, end: LogIndex, round: number): void {
    const { log, term, output } = this.#node
    const prevIndex = progress.next - 1
    const prevTerm = log.termAt(prevIndex)!
    const entries = log.slice(prevIndex + 1, end)
    const commit = log.commitIndex
    output.send(peer, { kind: 'append_entries', term, prevIndex, prevTerm, entries, commit, round })
    progress.sentCommit = Math.max(progress.sentCommit, Math.min(commit, end))
  }
}
