import type { OutputBuffer } from './output-buffer.js'
import type { LogIndex, NodeId } from './types.js'

/** A read that waits at the leader. It comes from the leader's own driver or from a follower. */
export interface PendingRead {
  readonly from: NodeId
  readonly id: number
}

interface ReadRound {
  readonly number: number
  /** The commit index when the round began, which is the read index of all its reads. */
  readonly index: LogIndex
  readonly reads: readonly PendingRead[]
}

/**
 * ReadIndex at the leader (§6.4). Reads are confirmed in batches, each by a new round of heartbeats. Once a
 * majority has responded to that round or a later one, this node was still the leader after all reads of the
 * batch had arrived. One round is in flight at a time, so any number of reads costs one round trip per batch.
 */
export class ReadRounds {
  #waiting: PendingRead[] = []
  #inFlight: ReadRound | undefined
  #newest = 0

  constructor(readonly max: number) {}

  get newest(): number {
    return this.#newest
  }

  get isEmpty(): boolean {
    return this.#inFlight === undefined && this.#waiting.length === 0
  }

  /** Returns false if too many reads are pending. */
  add(read: PendingRead): boolean {
    if (this.#waiting.length + (this.#inFlight?.reads.length ?? 0) >= this.max) return false
    this.#waiting.push(read)
    return true
  }

  /** Begins a round for the waiting reads. Returns false if there are none, or a round is in flight. */
  begin(commitIndex: LogIndex): boolean {
    if (this.#inFlight !== undefined || this.#waiting.length === 0) return false
    this.#inFlight = { number: ++this.#newest, index: commitIndex, reads: this.#waiting }
    this.#waiting = []
    return true
  }

  /** Ends and returns the round in flight if a majority has responded to it or to a later one. */
  takeConfirmed(majorityRound: number): ReadRound | undefined {
    const round = this.#inFlight
    if (round === undefined || majorityRound < round.number) return undefined
    this.#inFlight = undefined
    return round
  }

  takeAll(): readonly PendingRead[] {
    const all = [...(this.#inFlight?.reads ?? []), ...this.#waiting]
    this.#inFlight = undefined
    this.#waiting = []
    return all
  }
}

/** The reads that a follower forwards to its leader. All reads of one step share one request. */
export class ForwardedReads {
  #batch: number[] = []
  /** The unanswered requests by id, oldest first. */
  readonly #requests = new Map<number, { readonly reads: readonly number[]; readonly sentAt: number }>()
  #pending = 0

  constructor(
    readonly max: number,
    readonly output: OutputBuffer,
  ) {}

  add(id: number): void {
    if (this.#pending < this.max) {
      this.#batch.push(id)
      this.#pending++
    } else this.output.resolveRead(id, undefined)
  }

  get hasBatch(): boolean {
    return this.#batch.length > 0
  }

  /** Records that the waiting reads were sent to the leader under this request id. */
  sent(request: number, now: number): void {
    this.#requests.set(request, { reads: this.#batch, sentAt: now })
    this.#batch = []
  }

  /** Ignores a request that was already resolved, or that belongs to an earlier process. */
  resolve(request: number, index: LogIndex | undefined): void {
    const pending = this.#requests.get(request)
    if (pending === undefined) return
    this.#requests.delete(request)
    this.#resolveAll(pending.reads, index)
  }

  /** Refuses the requests that were sent at or before this tick. */
  expire(tick: number): void {
    for (const [request, { sentAt }] of this.#requests) {
      if (sentAt > tick) return
      this.resolve(request, undefined)
    }
  }

  refuseAll(): void {
    for (const request of this.#requests.keys()) this.resolve(request, undefined)
    this.#resolveAll(this.#batch, undefined)
    this.#batch = []
  }

  #resolveAll(reads: readonly number[], index: LogIndex | undefined): void {
    for (const id of reads) this.output.resolveRead(id, index)
    this.#pending -= reads.length
  }
}
