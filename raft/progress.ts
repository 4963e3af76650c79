import type { LogIndex } from './types.js'

/**
 * What the leader knows about a follower's log. `match` is certain: the follower has acknowledged the log up
 * to there. `next` is an estimate: the first entry to send. `match` is always less than `next`.
 *
 *   probe      The leader doesn't know where the logs match. It sends one append at a time; `next` waits for the response.
 *   replicate  The logs match. Appends are pipelined: `next` advances without waiting for responses.
 *   snapshot   The follower needs entries that the leader has compacted. It gets heartbeats only, until the driver has sent
 *              it a checkpoint.
 */
export class Progress {
  #state: 'probe' | 'replicate' | 'snapshot' = 'probe'
  #probeSent = false
  #match: LogIndex = 0
  #next: LogIndex
  /**
   * The highest commit index sent to this follower. If that message was lost, heartbeats repeat the index.
   */
  sentCommit: LogIndex = 0
  /** The newest heartbeat round to which the follower has responded (§6.4). */
  round = 0
  /** The tick of the follower's last response. */
  lastResponseAt: number

  constructor(next: LogIndex, now: number) {
    this.#next = next
    this.lastResponseAt = now
  }

  get match(): LogIndex {
    return this.#match
  }

  get next(): LogIndex {
    return this.#next
  }

  get inSnapshot(): boolean {
    return this.#state === 'snapshot'
  }

  get canSend(): boolean {
    return this.#state !== 'snapshot' && !this.#probeSent
  }

  /**
   * The entries between this index and `next`, both exclusive, are in flight. While probing, none count as in
   * flight.
   */
  get inFlightAfter(): LogIndex {
    return this.#state === 'probe' ? this.#next - 1 : this.#match
  }

  /** Records that the entries up to `last` were sent. */
  sent(last: LogIndex): void {
    if (this.#state === 'replicate') this.#next = last + 1
    else this.#probeSent = true
  }

  onAccepted(index: LogIndex): void {
    this.#match = Math.max(this.#match, index)
    this.#next = this.#state === 'probe' ? this.#match + 1 : Math.max(this.#next, this.#match + 1)
    if (this.#state === 'probe') this.#state = 'replicate'
    this.#probeSent = false
  }

  /**
   * Handles the refusal of an append whose `prevIndex` was `refused`. `hint` is the highest index at which
   * the logs may match.
   *
   * Stale refusals are ignored. While replicating, a refusal at or before `match` is stale; while probing,
   * only the refusal of the current probe counts. If a probe is refused at `match` itself, the follower has
   * lost entries that it had acknowledged.
   */
  onRefused(refused: LogIndex, hint: LogIndex): void {
    if (this.#state === 'snapshot' || refused >= this.#next) return
    if (this.#state === 'probe' ? refused !== this.#next - 1 : refused <= this.#match) return
    if (refused <= this.#match) this.#match = 0
    this.#probeFrom(Math.max(this.#match + 1, Math.min(refused, hint + 1)))
    this.#probeSent = false
  }

  /**
   * The appends in flight may be lost. Their entries are sent again once the follower responds to a
   * heartbeat.
   */
  onDisconnected(): void {
    if (this.#state === 'snapshot') return
    this.#probeFrom(this.#match + 1)
    this.#probeSent = true
  }

  /** `start` is the index of the last entry that the leader has compacted. */
  needsSnapshot(start: LogIndex): boolean {
    return this.#next <= start
  }

  /**
   * Enters the snapshot state and returns true if the follower needs compacted entries. If a probe is
   * unanswered, it returns false and moves the probe to `start`, because the follower may have more than
   * assumed.
   */
  beginSnapshotIfNeeded(start: LogIndex): boolean {
    if (!this.needsSnapshot(start)) return false
    this.#next = start + 1
    if (!this.canSend) return false
    this.#state = 'snapshot'
    return true
  }

  /**
   * Returns to probing. If the follower has not acknowledged the snapshot, it gets no entries until it
   * responds to a heartbeat.
   */
  snapshotEnded(): void {
    if (this.#state !== 'snapshot') return
    this.#probeFrom(this.#next)
    this.#probeSent = this.#match + 1 < this.#next
  }

  #probeFrom(next: LogIndex): void {
    this.#state = 'probe'
    this.#next = next
    this.sentCommit = Math.min(this.sentCommit, this.#match)
  }
}
